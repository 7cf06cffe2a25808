package rooms

import (
	"slices"
	"time"

	"rotunda"
)

// limitedSpeakers returns the sorted speakers whom this node has recently limited, in the program or on stage.
func (r *server) limitedSpeakers(now time.Time) []rotunda.SSRC {
	r.mu.Lock()
	defer r.mu.Unlock()
	speakers := r.stage.ceiling.Limited(now)
	if r.home != nil {
		speakers = append(speakers, r.home.pulls.ceiling.Limited(now)...)
	}
	slices.Sort(speakers)
	return slices.Compact(speakers)
}
