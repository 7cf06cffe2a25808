//go:build !linux

package link

// cutSegmentSize returns 0 and oob, because quic-go uses segmentation offload only on Linux.
func cutSegmentSize(oob []byte) (size int, rest []byte) { return 0, oob }
