package sockets

import (
	"net"
	"net/netip"
	"os"
	"testing"
)

func TestOwnerOf(t *testing.T) {
	if !Supported {
		t.Skip("not on this system")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	local, remote := c.LocalAddr().(*net.TCPAddr).AddrPort(), c.RemoteAddr().(*net.TCPAddr).AddrPort()
	other := netip.MustParseAddrPort("127.0.0.1:1")
	if got := OwnerOf(local, other, []int{os.Getpid()}); got != 0 {
		t.Errorf("ownerOf = %d for the same local port and another server, want 0", got)
	}
	if got := OwnerOf(local, remote, []int{0, 1, os.Getpid()}); got != os.Getpid() {
		t.Errorf("ownerOf = %d, want %d", got, os.Getpid())
	}
	if got := OwnerOf(local, remote, []int{0, os.Getppid()}); got == os.Getpid() {
		t.Errorf("found process %d, which was not asked about", got)
	}
	if got := OwnerOf(other, remote, []int{os.Getpid()}); got != 0 {
		t.Errorf("a socket that is not there belongs to %d", got)
	}
}
