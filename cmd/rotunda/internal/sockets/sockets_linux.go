package sockets

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Supported says that OwnerOf works here.
const Supported = true

// OwnerOf returns the process among pids that owns the IPv4 TCP connection from local to remote, or 0.
// Both addresses are needed, because connections to different servers can share a local port.
func OwnerOf(local, remote netip.AddrPort, pids []int) int {
	// The kernel lists sockets a page at a time, and can skip one while others are being closed.
	for range 5 {
		if inode := socketInode("tcp", local, remote); inode != "" {
			return holderOf(inode, pids)
		}
	}
	return 0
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
		if pid := holderOf(socketInode(name.table, name.at, noPeer), pids); pid != 0 {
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

// socketInode returns the inode of the socket with the given addresses in a table under /proc/net, or "" if there is
// none. The remote address of a listening socket is all zeros.
func socketInode(table string, local, remote netip.AddrPort) string {
	f, err := os.Open("/proc/net/" + table)
	if err != nil {
		return ""
	}
	defer f.Close()
	from, to := tcpName(local), tcpName(remote)
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if columns := strings.Fields(lines.Text()); len(columns) > 9 && columns[1] == from && columns[2] == to {
			return columns[9]
		}
	}
	return ""
}
