package membership

import (
	"context"
	"testing"
	"testing/synctest"
)

// A control node with data opens its log when a duplicate is unlikely. One without data waits for the whole search.
func TestControlNodeWaitsForTheDuplicateSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Uniqueness{unique: make(chan struct{}), cleared: make(chan struct{})}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		opened := make(chan bool, 2)
		for _, empty := range []bool{false, true} {
			go func() { _ = n.Await(ctx, empty); opened <- empty }()
		}
		for _, step := range []chan struct{}{n.cleared, n.unique} {
			if synctest.Wait(); len(opened) > 0 {
				t.Fatalf("the log opened early (empty = %v)", <-opened)
			}
			close(step)
			if empty := <-opened; empty != (step == n.unique) {
				t.Fatalf("the wrong node opened its log (empty = %v)", empty)
			}
		}
	})
}
