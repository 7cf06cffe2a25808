package room

import (
	"slices"
	"time"

	"rotunda"
)

// recoveriesMax is the maximum length of Recording.Recoveries. The most recent are kept.
const recoveriesMax = 32

// A Recovery marks a time before which speakers may have been live while no node recorded them. Only the recorded
// packets show whether audio is missing.
type Recovery struct {
	At       time.Time      `json:"at"`
	Since    time.Time      `json:"since"`    // when recording had last started
	Speakers []rotunda.SSRC `json:"speakers"` // those who were unmuted and had consented
	// Republished is set if a dropped microphone returned at the same node. Otherwise the room's home changed or restarted.
	Republished bool `json:"republished,omitempty"`
}

// trackRecoveries adds to Recording.Recoveries. It is called before e is applied.
func (s *State) trackRecoveries(e Event) {
	if !s.Recording.On || s.Phase != Live || e.Type != EventHomed && e.Type != EventPublished {
		return
	}
	r := Recovery{At: e.At, Since: s.Recording.Since, Republished: e.Type == EventPublished}
	for u, p := range s.stage {
		affected := p.Live
		if r.Republished {
			affected = u == e.User && !p.Live && p.Node == e.Node && s.voices[u].device == e.Device
		}
		if affected && !p.Muted && s.HasConsented(u) && s.Interprets(u) == "" {
			r.Speakers = append(r.Speakers, p.SSRC)
		}
	}
	if len(r.Speakers) > 0 {
		slices.Sort(r.Speakers)
		all := append(slices.Clone(s.Recording.Recoveries), r)
		s.Recording.Recoveries = all[max(0, len(all)-recoveriesMax):]
	}
}
