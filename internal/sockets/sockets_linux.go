package sockets

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Supported reports whether this package works on this system.
const Supported = true

// OwnerOf returns the process among pids that owns the TCP connection from local to remote, or 0.
// Both addresses are needed, because connections to different servers can share a local port.
func OwnerOf(local, remote netip.AddrPort, pids []int) int {
	return holderOf(connection(local, remote), pids)
}

// connection returns the inode of the socket with the given addresses, or "". An IPv4 connection may use an IPv6 socket.
func connection(local, remote netip.AddrPort) string {
	as6 := func(a netip.AddrPort) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr().As16()), a.Port())
	}
	as4 := func(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }
	// The kernel lists sockets a page at a time, and can skip one while others are being closed.
	for range 5 {
		if local.Addr().Unmap().Is4() {
			if s := find("tcp", as4(local), as4(remote)); s != "" {
				return s
			}
		}
		if s := find("tcp6", as6(local), as6(remote)); s != "" {
			return s
		}
	}
	return ""
}

// ListenerOf returns which process of this machine serves that TCP address, 0 where none does or it cannot be seen.
func ListenerOf(at netip.AddrPort) int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return 0
	}
	var pids []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	any4, any6 := netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port()), netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())
	mapped := netip.AddrPortFrom(netip.AddrFrom16(at.Addr().As16()), at.Port())
	for _, name := range []struct {
		table string
		at    netip.AddrPort
	}{{"tcp", at}, {"tcp", any4}, {"tcp6", mapped}, {"tcp6", any6}} {
		noPeer := netip.AddrPortFrom(any6.Addr(), 0)
		if name.at.Addr().Is4() {
			noPeer = netip.AddrPortFrom(any4.Addr(), 0)
		}
		if pid := holderOf(find(name.table, name.at, noPeer), pids); pid != 0 {
			return pid
		}
	}
	return 0
}

// holderOf returns which of the processes has the socket, 0 for none.
func holderOf(inode string, pids []int) int {
	if inode == "" || inode == "0" {
		return 0
	}
	want := "socket:[" + inode + "]"
	for _, pid := range pids {
		folder := fmt.Sprintf("/proc/%d/fd", pid)
		entries, err := os.ReadDir(folder)
		if err != nil {
			continue // ended
		}
		for _, e := range entries {
			if target, err := os.Readlink(filepath.Join(folder, e.Name())); err == nil && target == want {
				return pid
			}
		}
	}
	return 0
}

// tcpName writes an address as the kernel's tables do: words of 32 bits in the machine's order.
func tcpName(a netip.AddrPort) string {
	b := a.Addr().AsSlice()
	var name strings.Builder
	for ; len(b) >= 4; b = b[4:] {
		fmt.Fprintf(&name, "%08X", binary.NativeEndian.Uint32(b))
	}
	fmt.Fprintf(&name, ":%04X", a.Port())
	return name.String()
}

// find returns the inode of the socket with the given addresses in a table under /proc/net. The remote address of a listening socket is all zeros.
func find(table string, local, remote netip.AddrPort) string {
	f, err := os.Open("/proc/self/net/" + table)
	if err != nil {
		return ""
	}
	defer f.Close()
	addresses := []byte(": " + tcpName(local) + " " + tcpName(remote) + " ")
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if !bytes.Contains(lines.Bytes(), addresses) {
			continue
		}
		if columns := strings.Fields(lines.Text()); len(columns) > 9 {
			return columns[9]
		}
	}
	return ""
}
