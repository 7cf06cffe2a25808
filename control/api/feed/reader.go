package feed

import (
	"errors"
	"os"
	"sync"
	"time"
)

const (
	// directWriteTimeout is how long a write to one slow reader may block the rest of its group.
	directWriteTimeout = 5 * time.Millisecond
	// backlogMax is how many bytes are buffered for a slow reader. A reader that falls further behind is disconnected and must resume.
	backlogMax = 256 << 10
)

// reader is one client in a group. It has a goroutine and a buffer only while it has data that could not be written immediately.
type reader struct {
	*seat
	pipe      pipe
	resumable bool   // a write that timed out can be resumed: true for TCP, false for TLS
	leave     func() // ends the stream; does not block and is idempotent
	lastPass  string // the last pass sent to the client for rejoining a locked room

	mu      sync.Mutex // guards the fields below, and is held while writing
	backlog []byte
	behind  bool // a goroutine is writing the backlog
	closed  bool
	writing sync.WaitGroup // tracks the goroutine that writes the backlog
}

// write sends b immediately if it can, and otherwise appends it to the backlog. It does not modify b.
func (r *reader) write(b []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return errBehind
	}
	if r.resumable && !r.behind {
		n, err := r.pipe.write(b, directWriteTimeout)
		if err == nil {
			return nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return r.fail(err)
		}
		b = b[n:]
	}
	if len(r.backlog)+len(b) > backlogMax {
		return r.fail(errBehind)
	}
	r.backlog = append(r.backlog, b...)
	if !r.behind {
		r.behind = true
		r.writing.Go(r.catchUp)
	}
	return nil
}

// fail disconnects the reader and returns err. The caller holds r.mu.
func (r *reader) fail(err error) error {
	r.closed, r.backlog = true, nil
	r.leave()
	return err
}

// catchUp writes the backlog until it is empty.
func (r *reader) catchUp() {
	for {
		r.mu.Lock()
		b := r.backlog
		r.backlog = nil
		if len(b) == 0 {
			r.behind = false
			r.mu.Unlock()
			return
		}
		r.mu.Unlock()
		if _, err := r.pipe.write(b, writeMax); err != nil {
			r.mu.Lock()
			_ = r.fail(err) // the client is disconnected, so the error needs no further handling
			r.mu.Unlock()
			return
		}
	}
}

// close rejects further writes and waits until the backlog is written.
func (r *reader) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.writing.Wait()
}
