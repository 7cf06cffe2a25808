package feed

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
)

// disconnectWatcher detects when peers close their connections. One goroutine watches all connections.
type disconnectWatcher struct {
	file *os.File // an epoll set, which the runtime polls like a socket
	raw  syscall.RawConn

	mu   sync.Mutex // guards gone
	gone map[int32]func()
	last int32
}

func newDisconnectWatcher() (*disconnectWatcher, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if err := syscall.SetNonblock(fd, true); err != nil { // os.NewFile only polls non-blocking descriptors
		_ = syscall.Close(fd)
		return nil, fmt.Errorf("epoll: %w", err)
	}
	file := os.NewFile(uintptr(fd), "hangups")
	raw, err := file.SyscallConn()
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("epoll: %w", err)
	}
	return &disconnectWatcher{file: file, raw: raw, gone: map[int32]func(){}}, nil
}

// watch arranges for gone to be called once when the peer closes the connection or becomes unreachable. The returned
// function forget cancels the watch, and must be called before the connection is closed.
func (h *disconnectWatcher) watch(c syscall.Conn, gone func()) (forget func(), err error) {
	conn, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	for h.last++; h.gone[h.last] != nil; h.last++ { // skip IDs that are still in use after a wraparound
	}
	id := h.last
	h.gone[id] = gone
	h.mu.Unlock()
	forget = func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.gone, id)
	}
	var reached, added error
	err = h.raw.Control(func(set uintptr) { // file.Fd would switch to blocking mode
		reached = conn.Control(func(fd uintptr) {
			added = syscall.EpollCtl(int(set), syscall.EPOLL_CTL_ADD, int(fd), &syscall.EpollEvent{Events: syscall.EPOLLRDHUP | epollOneShot, Fd: id})
		})
	})
	if err = errors.Join(err, reached, added); err != nil {
		forget()
		return nil, fmt.Errorf("epoll: %w", err)
	}
	return forget, nil
}

// epollOneShot is the EPOLLONESHOT flag of epoll_ctl(2).
const epollOneShot = 1 << 30

// run calls the callbacks of disconnected connections until close is called.
func (h *disconnectWatcher) run() {
	var events [64]syscall.EpollEvent
	for {
		n := 0
		err := h.raw.Read(func(fd uintptr) bool {
			n, _ = syscall.EpollWait(int(fd), events[:], 0)
			return n > 0
		})
		if err != nil {
			return // the watcher was closed
		}
		for _, e := range events[:n] {
			h.mu.Lock()
			gone := h.gone[e.Fd]
			delete(h.gone, e.Fd)
			h.mu.Unlock()
			if gone != nil {
				gone()
			}
		}
	}
}

func (h *disconnectWatcher) close() { _ = h.file.Close() }
