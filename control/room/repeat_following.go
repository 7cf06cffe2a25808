package room

import "time"

// Following returns the start times of up to n later occurrences that start after t. It returns none if there is no
// schedule, or if this version does not support the rule.
func (r Repeat) Following(t time.Time, n int) (starts []time.Time) {
	for range n {
		var err error
		if r, t, err = r.next(t); err != nil {
			break
		}
		starts = append(starts, t)
	}
	return starts
}
