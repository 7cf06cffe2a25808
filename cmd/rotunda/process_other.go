//go:build !linux

package main

import "net/netip"

// processesAreKnown says that ownerOf does not work here: the control log's own traffic is not delayed.
const processesAreKnown = false

func ownerOf(_, _ netip.AddrPort, _ []int) int { return 0 }

func listenerOf(netip.AddrPort) int { return 0 }
