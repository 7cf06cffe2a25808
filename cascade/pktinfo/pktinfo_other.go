//go:build !linux

package pktinfo

import (
	"net"
	"net/netip"
)

// Enable reports false, because this platform is not supported.
func Enable(*net.UDPConn) bool { return false }

// Destination returns the zero address.
func Destination([]byte) netip.Addr { return netip.Addr{} }

// Source returns nil.
func Source(netip.Addr) []byte { return nil }
