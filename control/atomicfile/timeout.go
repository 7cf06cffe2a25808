package atomicfile

import (
	"errors"
	"sync/atomic"
	"time"
)

// ErrStalled means that a disk operation has not finished in time. It may still finish later.
var ErrStalled = errors.New("the disk does not respond")

// A limit is waited out in steps, so that the time in which a busy process does not run is not blamed on the disk.
const steps = 50

// Timeout bounds the wait for disk operations, which cannot be interrupted. The zero value is ready to use.
type Timeout struct {
	overdue atomic.Int64 // the operations that are still running after their limit
}

// Do runs op and returns its error, or ErrStalled after limit. While an earlier operation is overdue, Do fails without calling
// op, so that a stalled disk does not use up the process's threads.
func (t *Timeout) Do(limit time.Duration, op func() error) error {
	if t.overdue.Load() > 0 {
		return ErrStalled
	}
	result, abandoned := make(chan error), make(chan struct{})
	go func() {
		select {
		case result <- op():
		case <-abandoned:
			t.overdue.Add(-1)
		}
	}()
	for range steps {
		select {
		case err := <-result:
			return err
		case <-time.After(limit / steps):
		}
	}
	t.overdue.Add(1)
	close(abandoned)
	return ErrStalled
}
