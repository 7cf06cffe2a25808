//go:build !linux

package sockets

import "net/netip"

// Supported reports whether this package works on this system.
const Supported = false

// OwnerOf returns 0.
func OwnerOf(_, _ netip.AddrPort, _ []int) int { return 0 }

// ListenerOf returns 0.
func ListenerOf(netip.AddrPort) int { return 0 }
