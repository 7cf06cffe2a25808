package packet

const paddingFlag, vbrFlag = 0x40, 0x80 // flags in the frame count byte

func hasPadding(b []byte) bool { return b[0]&3 == 3 && b[1]&paddingFlag != 0 }

// Pad appends the valid packet b to dst, padded to a length of at least minLen bytes. Decoders ignore padding (RFC 6716
// §3.2.5). A packet that already has padding is appended unchanged.
func Pad(dst, b []byte, minLen int) []byte {
	if len(b) >= minLen || hasPadding(b) {
		return append(dst, b...)
	}
	count, rest := byte(0), b[1:]
	switch b[0] & 3 {
	case 0:
		count = 1
	case 1:
		count = 2
	case 2:
		count = 2 | vbrFlag
	case 3:
		count, rest = b[1], b[2:]
	}
	dst = append(dst, b[0]|3, count|paddingFlag)
	n := max(0, minLen-3-len(rest))
	zeros := n
	for ; n >= 255; n -= 255 { // each length byte of 255 adds itself and 254 bytes of padding
		dst = append(dst, 255)
		zeros--
	}
	dst = append(append(dst, byte(n)), rest...)
	for range zeros {
		dst = append(dst, 0)
	}
	return dst
}

// Grow appends the packet b to dst, extended by n*255 bytes of padding. b may already have padding.
func Grow(dst, b []byte, n int) []byte {
	if !hasPadding(b) {
		return Pad(dst, b, len(b)+255*n)
	}
	dst = append(dst, b[:2]...)
	for range n {
		dst = append(dst, 255)
	}
	return append(append(dst, b[2:]...), make([]byte, 254*n)...)
}
