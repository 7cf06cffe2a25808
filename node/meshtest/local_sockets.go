package meshtest

import (
	"context"
	"net"

	"rotunda/internal/network"
)

// localSockets implements localsocket.Sockets with loopback ports, and treats every peer as root.
type localSockets struct{ network network.Network }

func (s localSockets) Listen() (net.Listener, error) { return s.network.Listen("127.0.0.1:0") }

func (s localSockets) Dial(ctx context.Context, name string) (net.Conn, error) {
	return s.network.Dial(ctx, name, network.DialOptions{})
}

func (localSockets) Peer(net.Conn) (uid int, privileged bool) { return 0, true }
