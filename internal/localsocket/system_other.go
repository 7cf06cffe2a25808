//go:build !linux

package localsocket

import (
	"context"
	"errors"
	"net"
)

// Supported reports whether System works on this system.
const Supported = false

func (system) Listen() (net.Listener, error)                  { return nil, errors.ErrUnsupported }
func (system) Dial(context.Context, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
func (system) Peer(net.Conn) (int, bool)                      { return 0, false }
