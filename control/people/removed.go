package people

import (
	"time"

	"rotunda"
)

// ForgottenSince returns the users who were deleted after since, with the times.
func (s *Store) ForgottenSince(since time.Time) map[rotunda.UserID]time.Time {
	deleted := map[rotunda.UserID]time.Time{}
	s.stream.View(func(st *State) {
		if st.LastForgotten.After(since) {
			for u, at := range st.Forgotten {
				if at.After(since) {
					deleted[u] = at
				}
			}
		}
	})
	return deleted
}

// Removed returns the users who were deleted or banned after since, with the time of the later event.
func (s *Store) Removed(since time.Time) map[rotunda.UserID]time.Time {
	removed := s.ForgottenSince(since)
	s.stream.View(func(st *State) {
		for u, b := range st.Banned {
			if b.At.After(since) && b.At.After(removed[u]) {
				removed[u] = b.At
			}
		}
	})
	return removed
}
