//go:build !linux

package api

import (
	"errors"
	"syscall"
)

// hangups is implemented only on Linux. On other systems, each connection has a goroutine that waits for it to close.
type hangups struct{ closed chan struct{} }

func newHangups() (*hangups, error) { return &hangups{closed: make(chan struct{})}, nil }

func (*hangups) watch(syscall.Conn, func()) (forget func(), err error) {
	return nil, errors.ErrUnsupported
}

func (h *hangups) run()   { <-h.closed }
func (h *hangups) close() { close(h.closed) }
