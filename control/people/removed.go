package people

import (
	"time"

	"rotunda"
)

// Removed returns the users who deleted their profile or were banned after since, with the time of the later event.
func (s *Store) Removed(since time.Time) map[rotunda.UserID]time.Time {
	removed := map[rotunda.UserID]time.Time{}
	s.stream.View(func(st *State) {
		if st.LastForgotten.After(since) {
			for u, at := range st.Forgotten {
				if at.After(since) {
					removed[u] = at
				}
			}
		}
		for u, b := range st.Banned {
			if b.At.After(since) && b.At.After(removed[u]) {
				removed[u] = b.At
			}
		}
	})
	return removed
}
