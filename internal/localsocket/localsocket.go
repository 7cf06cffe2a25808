// Package localsocket connects the processes of one machine, and identifies the user of each connection.
//
// On Linux it uses abstract Unix sockets. They need no writable directory, disappear with their process, and are reachable from the same
// network namespace as a loopback port. No TCP forwarder can pass on their credentials. Other systems are not supported.
package localsocket

import (
	"context"
	"net"
)

// Sockets opens local sockets. Its methods are safe for concurrent use.
type Sockets interface {
	// Listen opens a socket with a new name, which is the String of its Addr. It returns errors.ErrUnsupported if the system has none.
	Listen() (net.Listener, error)
	// Dial connects to a socket that Listen has opened, in any process.
	Dial(ctx context.Context, name string) (net.Conn, error)
	// Peer returns the user of an accepted connection, and reports whether that is root or this process's user.
	Peer(net.Conn) (uid int, privileged bool)
}

// System returns the sockets of the real machine.
func System() Sockets { return system{} }

type system struct{}
