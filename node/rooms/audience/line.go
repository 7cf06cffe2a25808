package audience

import "time"

// Waiting describes the listeners who wait for a place in a room on this node.
type Waiting struct {
	Now     int           // listeners in line
	Began   int           // waits that have begun since the last call
	Left    int           // listeners who have given up since the last call
	Longest time.Duration // the longest wait among those in line and those that have ended since the last call
}

// SetWaiting records the state of this node's line.
func (a *Room) SetWaiting(w Waiting) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if w.Now != a.inLine {
		a.inLine = w.Now
		a.dirty.Store(true)
	}
}
