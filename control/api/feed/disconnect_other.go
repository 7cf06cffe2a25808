//go:build !linux

package feed

import (
	"errors"
	"syscall"
)

// disconnectWatcher is implemented only on Linux. On other systems, each connection has a goroutine that waits for it to close.
type disconnectWatcher struct{ closed chan struct{} }

func newDisconnectWatcher() (*disconnectWatcher, error) {
	return &disconnectWatcher{closed: make(chan struct{})}, nil
}

func (*disconnectWatcher) watch(syscall.Conn, func()) (forget func(), err error) {
	return nil, errors.ErrUnsupported
}

func (h *disconnectWatcher) run()   { <-h.closed }
func (h *disconnectWatcher) close() { close(h.closed) }
