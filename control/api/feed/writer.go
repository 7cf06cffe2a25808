package feed

import (
	"errors"
	"net/http"
	"os"
	"sync"
	"time"
)

const (
	// keepaliveEvery is how long a stream may be silent. Proxies close connections that are silent for a minute.
	keepaliveEvery = 15 * time.Second
	// writeMax is how long a client may take to accept a write. A slower client is disconnected.
	writeMax = 2 * time.Second
	// directWriteTimeout is how long a write to one slow reader may block the rest of its group.
	directWriteTimeout = 5 * time.Millisecond
	// backlogMax is how many bytes are buffered for a slow reader. A reader that falls further behind is disconnected and must resume.
	backlogMax = 256 << 10
)

// errBehind ends the stream of a reader that does not keep up.
var errBehind = errors.New("reader is too far behind")

var keepaliveComment = []byte(": keepalive\n\n")

// writer writes the events of one stream, in order. It has a goroutine and a buffer only while it has data that could not be written immediately.
type writer struct {
	pipe      pipe
	resumable bool   // a write that timed out can be resumed: true for TCP, false for TLS and HTTP responses
	leave     func() // ends the stream; does not block and is idempotent

	mu        sync.Mutex // guards the fields below, and is held during a direct write
	backlog   []byte
	flushing  bool      // a goroutine is writing to the pipe without holding mu
	flushed   sync.Cond // signals the end of flushing
	closed    bool
	keepalive *time.Timer // nil in a group, which sends the keepalives of all its readers
}

// newWriter returns a writer that calls leave when a write fails.
func newWriter(p pipe, resumable bool, leave func()) *writer {
	w := &writer{pipe: p, resumable: resumable, leave: leave}
	w.flushed.L = &w.mu
	return w
}

// newResponseWriter returns the writer of a stream that is in no group. It sends its own keepalives until it is closed.
func newResponseWriter(to http.ResponseWriter, leave func()) *writer {
	w := newWriter(newResponsePipe(to), false, leave)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keepalive = time.AfterFunc(keepaliveEvery, func() { _ = w.send(keepaliveComment) }) // a failed write ends the stream
	return w
}

// write sends b immediately if it can, and otherwise appends it to the backlog. It blocks for at most directWriteTimeout, and does not modify b.
func (w *writer) write(b []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return errBehind
	}
	if w.resumable && !w.flushing {
		n, err := w.pipe.write(b, directWriteTimeout)
		if err == nil {
			return nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return w.fail(err)
		}
		b = b[n:]
	}
	if len(w.backlog)+len(b) > backlogMax {
		return w.fail(errBehind)
	}
	w.backlog = append(w.backlog, b...)
	if !w.flushing {
		w.flushing = true
		go func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			_ = w.flush(nil) // a failed write ends the stream
		}()
	}
	return nil
}

// send is like write, but waits until the client has accepted b. A source that uses it proceeds at the client's pace, and needs no backlog.
func (w *writer) send(b []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.flushing {
		w.flushed.Wait()
	}
	if w.closed {
		return errBehind
	}
	w.flushing = true
	return w.flush(b)
}

// flush writes b and then the backlog, until that is empty. The caller holds w.mu, which flush releases during each write, and has set w.flushing.
func (w *writer) flush(b []byte) error {
	defer func() {
		w.flushing = false
		w.flushed.Broadcast()
	}()
	for ; len(b)+len(w.backlog) > 0; b = nil {
		if len(b) == 0 {
			b, w.backlog = w.backlog, nil
		}
		if err := w.writeUnlocked(b); err != nil {
			return w.fail(err)
		}
		if w.keepalive != nil {
			w.keepalive.Reset(keepaliveEvery)
		}
	}
	return nil
}

// writeUnlocked releases w.mu while it writes b to the pipe.
func (w *writer) writeUnlocked(b []byte) error {
	w.mu.Unlock()
	defer w.mu.Lock()
	_, err := w.pipe.write(b, writeMax)
	return err
}

// fail disconnects the client and returns err. The caller holds w.mu.
func (w *writer) fail(err error) error {
	w.closed, w.backlog = true, nil
	w.leave()
	return err
}

// close rejects further writes and waits until the backlog is written.
func (w *writer) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	for w.flushing {
		w.flushed.Wait()
	}
	if w.keepalive != nil {
		w.keepalive.Stop()
	}
}
