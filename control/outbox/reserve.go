package outbox

import (
	"errors"
	"os"
	"sync"
	"syscall"
)

const (
	// ReserveSize is the size of a full Reserve. A typical decision takes one block of 4 KiB.
	ReserveSize = 4 << 20
	// reserveMargin is released in addition to a decision's size, for its last block and its directory entry.
	reserveMargin = 16 << 10
)

// Reserve is a placeholder file that keeps disk space for offline decisions. It shrinks only when a write has failed, and
// only by what that write needs, so the program that filled the disk cannot take the rest. The outboxes of a node share one
// Reserve. It is safe for concurrent use, and a nil Reserve has no space.
type Reserve struct {
	path string
	mu   sync.Mutex // serializes changes to the file
}

// NewReserve returns a Reserve that uses the file at path. Outbox.Restore creates the file.
func NewReserve(path string) *Reserve { return &Reserve{path: path} }

// fill grows the reserve to ReserveSize.
func (r *Reserve) fill() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if info, err := os.Stat(r.path); err == nil && info.Size() == ReserveSize {
		return nil
	}
	f, err := os.OpenFile(r.path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(allocate(f, ReserveSize), f.Close())
}

// spend calls write, which stores size bytes. While the disk is full and the reserve lasts, it releases space and calls write
// again, because another program may take the space first.
func (r *Reserve) spend(size int, write func() error) error {
	for {
		err := write()
		full := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
		if !full || !r.release(int64(size)+reserveMargin) {
			return err
		}
	}
}

// release shrinks the reserve by up to n bytes, and reports whether it freed any.
func (r *Reserve) release(n int64) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	info, err := os.Stat(r.path)
	return err == nil && info.Size() > 0 && os.Truncate(r.path, max(0, info.Size()-n)) == nil
}
