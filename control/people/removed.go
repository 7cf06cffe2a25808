package people

import (
	"time"

	"rotunda"
)

// Removed returns the users who deleted their profile or were banned after since, with the time of the later event.
func (s *Store) Removed(since time.Time) map[rotunda.UserID]time.Time {
	s.mu.RLock()
	defer s.mu.RUnlock()
	removed := map[rotunda.UserID]time.Time{}
	if s.state.LastForgotten.After(since) {
		for u, at := range s.state.Forgotten {
			if at.After(since) {
				removed[u] = at
			}
		}
	}
	for u, b := range s.state.Banned {
		if b.At.After(since) && b.At.After(removed[u]) {
			removed[u] = b.At
		}
	}
	return removed
}
