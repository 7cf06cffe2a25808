// Package tasks runs what outlives the call that began it: rooms, sessions, mixers. All of it ends before Tasks.Run returns.
// Start may be called concurrently.
package tasks

import (
	"context"
	"errors"
	"sync"
)

// ErrStopping says that the node takes on nothing any more.
var ErrStopping = errors.New("the node is stopping")

// Tasks run in the background until Run ends.
type Tasks struct {
	tasks   chan task     // unbuffered; never closed
	stopped chan struct{} // closed when no more tasks are taken
}

// task calls done at its end, which may come after it has returned.
type task func(ctx context.Context, done func())

// New returns tasks that begin with Run.
func New() *Tasks {
	return &Tasks{tasks: make(chan task), stopped: make(chan struct{})}
}

// Run runs the tasks that Start is given, each in a goroutine of its own, until ctx ends; their context is ctx. It returns
// after the last of them.
func (b *Tasks) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	defer close(b.stopped)
	for {
		select {
		case <-ctx.Done():
			return nil
		case task := <-b.tasks:
			wg.Add(1)
			go task(ctx, wg.Done)
		}
	}
}

// Start has run called in the background and reports whether it will be. It waits only until Run has come around.
func (b *Tasks) Start(run func(context.Context)) bool {
	return b.Hold(func(ctx context.Context, done func()) {
		defer done()
		run(ctx)
	})
}

// Hold is Start for what needs no goroutine all the time: it ends when done is called.
func (b *Tasks) Hold(begin func(ctx context.Context, done func())) bool {
	select {
	case b.tasks <- begin:
		return true
	case <-b.stopped:
		return false
	}
}
