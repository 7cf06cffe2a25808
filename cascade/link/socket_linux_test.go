package link

import (
	"encoding/binary"
	"net"
	"slices"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func controlMessage(level, typ int32, body []byte) []byte {
	b := make([]byte, unix.CmsgSpace(len(body)))
	h := (*unix.Cmsghdr)(unsafe.Pointer(&b[0]))
	h.Level, h.Type = level, typ
	h.SetLen(unix.CmsgLen(len(body)))
	copy(b[unix.CmsgSpace(0):], body)
	return b
}

// With segmentation offload, quic-go writes several packets at once. Each gets its own header.
func TestSocketSplitsSegments(t *testing.T) {
	oob := slices.Concat(
		controlMessage(unix.IPPROTO_IP, unix.IP_TTL, binary.NativeEndian.AppendUint32(nil, 9)),
		controlMessage(unix.IPPROTO_UDP, unix.UDP_SEGMENT, binary.NativeEndian.AppendUint16(nil, 1200)),
		controlMessage(unix.IPPROTO_IP, unix.IP_TOS, []byte{2}),
	)
	wantProtected(t, func(from *udpSocket, packets [][]byte, to *net.UDPAddr) {
		if _, _, err := from.WriteMsgUDP(slices.Concat(packets...), oob, to); err != nil {
			t.Fatal(err)
		}
	})
}
