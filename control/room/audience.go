package room

import "time"

// audienceMax is the maximum number of audience samples per room, which is enough for a chart.
const audienceMax = 120

// Heads is an audience sample: the listener count at one time. If the count reached a new peak since the previous
// sample, it is that peak instead, so the largest sample is the room's peak.
type Heads struct {
	At        time.Time `json:"at" doc:"When the sample was taken." example:"2026-11-23T12:20:00Z"`
	Listeners int       `json:"listeners" doc:"The number of listeners, or the new peak if there was one since the previous sample." example:"42"`
}

// Audience returns the samples taken while the room was live, oldest first. The caller must not modify the slice.
func (s *State) Audience() []Heads { return s.audience }

// peak returns the largest sample.
func (s *State) peak() (n int) {
	for _, sample := range s.audience {
		n = max(n, sample.Listeners)
	}
	return n
}

// sampleCount returns the Count of an event that carries a sample, or 0 if there is no sample to add. known reports
// whether listeners is the current count.
func (s *State) sampleCount(known bool, listeners, peak int) int {
	switch {
	case s.StartedAt.IsZero():
		return 0
	case peak > s.peak():
		return 1 + max(listeners, peak)
	case known && s.Phase == Live:
		return 1 + max(0, listeners)
	}
	return 0
}

// statistics holds the home's counts in an event.
type statistics struct {
	Count  int    `json:"count,omitempty"` // the number of listeners plus one; 0 if it is unknown
	Totals Totals `json:"totals,omitzero"`
}

// addStatistics adds the totals and the sample of an event. A sample that arrives after the end counts as the sample of the end.
func (s *State) addStatistics(e statistics, at time.Time) {
	s.totals = s.totals.merge(e.Totals)
	if e.Count <= 0 {
		return
	}
	sample := Heads{at, e.Count - 1}
	if s.Phase == Ended {
		sample.At = s.EndedAt
		last := len(s.audience) - 1
		if last >= 0 && s.audience[last].At.Equal(sample.At) {
			sample.Listeners, s.audience = max(sample.Listeners, s.audience[last].Listeners), s.audience[:last]
		}
	}
	s.addAudienceSample(sample)
}

// addAudienceSample adds a sample. If there are too many, it merges adjacent pairs and keeps the larger count of each,
// which preserves the peak.
func (s *State) addAudienceSample(h Heads) {
	if len(s.audience) < audienceMax {
		s.audience = append(s.audience[:len(s.audience):len(s.audience)], h)
		return
	}
	half := make([]Heads, 0, audienceMax)
	for i := 0; i+1 < len(s.audience); i += 2 {
		half = append(half, Heads{s.audience[i].At, max(s.audience[i].Listeners, s.audience[i+1].Listeners)})
	}
	s.audience = append(half, h)
}
