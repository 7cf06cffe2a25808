package localsocket

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Supported reports whether System works on this system.
const Supported = true

const prefix = "@rotunda/"

// Listen chooses a random name, because any user may bind an abstract name that is free.
func (system) Listen() (net.Listener, error) { return net.Listen("unix", prefix+rand.Text()) }

func (system) Dial(ctx context.Context, name string) (net.Conn, error) {
	if !strings.HasPrefix(name, prefix) { // the name comes from a server, which must not direct root to another program's socket
		return nil, fmt.Errorf("%q is not the socket of a node", name)
	}
	return new(net.Dialer).DialContext(ctx, "unix", name)
}

func (system) Peer(conn net.Conn) (uid int, privileged bool) {
	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		return 0, false
	}
	_ = raw.Control(func(fd uintptr) { // a closed connection is not privileged
		if peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			uid = int(peer.Uid)
			privileged = uid == 0 || uid == os.Geteuid() && (!ambiguous(uid) || maySignalPeer(int(fd)))
		}
	})
	return uid, privileged
}

// ambiguous reports whether the kernel also gives uid to all users that this process's user namespace does not map.
func ambiguous(uid int) bool {
	overflow, _ := os.ReadFile("/proc/sys/kernel/overflowuid") // the default applies without it
	mapping, _ := os.ReadFile("/proc/self/uid_map")
	return strconv.Itoa(uid) == cmp.Or(strings.TrimSpace(string(overflow)), "65534") &&
		!slices.Equal(strings.Fields(string(mapping)), []string{"0", "0", "4294967295"})
}

// maySignalPeer reports whether this process may signal the peer of a socket. For that the kernel compares the users before any mapping.
// It needs Linux 6.5, and sends no signal.
func maySignalPeer(socket int) bool {
	process, err := unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_PEERPIDFD)
	if err != nil {
		return false
	}
	defer unix.Close(process)
	return unix.PidfdSendSignal(process, 0, nil, 0) == nil
}
