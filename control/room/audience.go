package room

import "time"

// audienceMax is the maximum number of audience samples per room, which is enough for a chart.
const audienceMax = 120

// Heads is an audience sample: the listener count at one time.
type Heads struct {
	At        time.Time `json:"at" doc:"When the sample was taken." example:"2026-11-23T12:20:00Z"`
	Listeners int       `json:"listeners" doc:"The number of listeners." example:"42"`
}

// Audience returns the samples taken while the room was live, oldest first. The caller must not modify the slice.
func (s *State) Audience() []Heads { return s.audience }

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
