package rtc

import "sync"

// group is the goroutines that read from one peer. pion reports tracks from its own goroutines, even while the peer closes.
// After wait has begun, start does nothing. The zero value is empty.
type group struct {
	mu      sync.Mutex // guards waiting, and Go against Wait
	waiting bool
	running sync.WaitGroup
}

func (g *group) start(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.waiting {
		g.running.Go(f)
	}
}

// wait returns when everything started has ended.
func (g *group) wait() {
	g.mu.Lock()
	g.waiting = true
	g.mu.Unlock()
	g.running.Wait()
}
