package link

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// cutSegmentSize returns the size in the control message UDP_SEGMENT, or 0 if oob has none, and the other control messages.
func cutSegmentSize(oob []byte) (size int, rest []byte) {
	for next := oob; len(next) >= unix.SizeofCmsghdr; {
		header, body, after, err := unix.ParseOneSocketControlMessage(next)
		if err != nil {
			break
		}
		if header.Level == unix.IPPROTO_UDP && header.Type == unix.UDP_SEGMENT && len(body) >= 2 {
			before := oob[:len(oob)-len(next)]
			if len(before) == 0 {
				return int(binary.NativeEndian.Uint16(body)), after
			}
			return int(binary.NativeEndian.Uint16(body)), append(before[:len(before):len(before)], after...)
		}
		next = after
	}
	return 0, oob
}
