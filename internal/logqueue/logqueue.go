// Package logqueue keeps a slow reader of the log output from blocking a node.
//
// Invariant: Write never waits for the output, and lines are written in order or counted as dropped. A Writer is safe for concurrent use.
package logqueue

import (
	"io"
	"sync"
	"time"
)

// queueMax is the number of bytes that may wait, besides those being written. It holds about 5,000 lines.
const queueMax = 1 << 20

// Writer queues log lines for an output. It has a goroutine only while lines are waiting.
type Writer struct {
	out io.Writer

	mu      sync.Mutex // guards the rest
	queue   []byte
	idle    chan struct{} // closed when the queue has been written; nil if no goroutine is writing
	dropped uint64
}

// New returns a Writer for out.
func New(out io.Writer) *Writer { return &Writer{out: out} }

// Write queues one line, or drops it if the queue is full. It never fails.
func (w *Writer) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue)+len(line) > queueMax {
		w.dropped++
		return len(line), nil
	}
	if w.queue = append(w.queue, line...); w.idle == nil {
		w.idle = make(chan struct{})
		go w.drain()
	}
	return len(line), nil
}

func (w *Writer) drain() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) > 0 {
		lines := w.queue
		w.queue = nil
		w.mu.Unlock()
		_, _ = w.out.Write(lines) // there is nowhere to report the error
		w.mu.Lock()
	}
	close(w.idle)
	w.idle = nil
}

// Dropped returns the number of lines dropped so far.
func (w *Writer) Dropped() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.dropped
}

// Flush waits until the queued lines have been written, or until the timeout has passed.
func (w *Writer) Flush(timeout time.Duration) {
	w.mu.Lock()
	idle := w.idle
	w.mu.Unlock()
	if idle != nil {
		select {
		case <-idle:
		case <-time.After(timeout):
		}
	}
}
