package api

import (
	"errors"
	"os"
	"sync"
	"time"

	"rotunda/control/auth/token"
)

const (
	// takesWithin is how long all readers of a group wait for one that does not take what is written.
	takesWithin = 5 * time.Millisecond
	// backlogMax is how many bytes wait for such a reader. Who is further behind is cut, and resumes.
	backlogMax = 256 << 10
)

// reader is one of a group. Who takes at once what is written needs no goroutine and no buffer; who does not has both
// until everything is written.
type reader struct {
	who   token.Claims
	pipe  pipe
	tries bool   // a write that came too late can be gone on with: TCP, not TLS
	leave func() // ends the stream; returns at once and may be called again
	stay  string // what lets the reader into the locked room again, as they know it

	mu      sync.Mutex // guards writing and what follows
	backlog []byte
	behind  bool // a goroutine writes the backlog
	closed  bool
	writing sync.WaitGroup // that goroutine
}

// write sends b, now or as soon as the reader takes it. b is not changed.
func (r *reader) write(b []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return errBehind
	}
	if r.tries && !r.behind {
		n, err := r.pipe.write(b, takesWithin)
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

// fail ends the reader. The caller holds r.mu.
func (r *reader) fail(err error) error {
	r.closed, r.backlog = true, nil
	r.leave()
	return err
}

// catchUp writes the backlog until there is none.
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
			_ = r.fail(err) // who reads knows, or is gone
			r.mu.Unlock()
			return
		}
	}
}

// close lets nothing more be written, and waits until the reader has what is.
func (r *reader) close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.writing.Wait()
}
