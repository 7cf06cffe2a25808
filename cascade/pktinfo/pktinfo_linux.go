package pktinfo

import (
	"net"
	"net/netip"
	"syscall"
	"unsafe"
)

// localOffset is the position of ipi_spec_dst in struct in_pktinfo. In struct in6_pktinfo the address comes first.
const localOffset = 4

// Enable makes conn receive each datagram's destination address. It reports false if the kernel refuses, or if conn is
// bound to a single address and so always replies from that address.
func Enable(conn *net.UDPConn) bool {
	local, ok := conn.LocalAddr().(*net.UDPAddr)
	raw, err := conn.SyscallConn()
	if !ok || !local.IP.IsUnspecified() || err != nil {
		return false
	}
	level, option := syscall.IPPROTO_IPV6, syscall.IPV6_RECVPKTINFO // covers IPv4 too, with mapped addresses
	if local.IP.To4() != nil {
		level, option = syscall.IPPROTO_IP, syscall.IP_PKTINFO
	}
	var refused error
	err = raw.Control(func(fd uintptr) { refused = syscall.SetsockoptInt(int(fd), level, option, 1) })
	return err == nil && refused == nil
}

// Destination returns the local address in a received control message, or the zero address if there is none. It does
// not allocate.
func Destination(control []byte) netip.Addr {
	if len(control) < syscall.CmsgLen(0) {
		return netip.Addr{}
	}
	var h syscall.Cmsghdr
	data := control[copy(bytesOf(&h), control):]
	switch {
	case h.Level == syscall.IPPROTO_IP && h.Type == syscall.IP_PKTINFO && len(data) >= syscall.SizeofInet4Pktinfo:
		return netip.AddrFrom4([4]byte(data[localOffset:]))
	case h.Level == syscall.IPPROTO_IPV6 && h.Type == syscall.IPV6_PKTINFO && len(data) >= syscall.SizeofInet6Pktinfo:
		return netip.AddrFrom16([16]byte(data)).Unmap()
	}
	return netip.Addr{}
}

// Source returns the control message that sends a datagram from a local address, or nil for the zero address. The
// message has no trailing padding, so the kernel copies it to its stack instead of allocating.
func Source(local netip.Addr) []byte {
	if !local.IsValid() {
		return nil
	}
	h := syscall.Cmsghdr{Level: syscall.IPPROTO_IPV6, Type: syscall.IPV6_PKTINFO}
	size, offset := syscall.SizeofInet6Pktinfo, 0
	if local = local.Unmap(); local.Is4() {
		h = syscall.Cmsghdr{Level: syscall.IPPROTO_IP, Type: syscall.IP_PKTINFO}
		size, offset = syscall.SizeofInet4Pktinfo, localOffset
	}
	h.SetLen(syscall.CmsgLen(size))
	control := make([]byte, syscall.CmsgLen(size))
	copy(control, bytesOf(&h))
	copy(control[syscall.CmsgLen(0)+offset:], local.AsSlice())
	return control
}

func bytesOf(h *syscall.Cmsghdr) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(h)), syscall.SizeofCmsghdr)
}
