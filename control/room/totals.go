package room

import "rotunda"

// Totals counts the distinct users of a room across all nodes. The counts are exact below 250, and estimates from there on.
type Totals struct {
	Attended int `json:"attended,omitempty"`
	Reacted  int `json:"reacted,omitempty"`

	Waits Waits `json:"waits,omitzero"`
}

// Waits counts the listeners who found their node full and waited in line, on all nodes.
type Waits struct {
	Waited  int     `json:"waited" doc:"The number of listeners who had to wait for a place. Each user counts once. It is an estimate from 250 users on." example:"40"`
	GaveUp  int     `json:"gaveUp" doc:"The number of those who left before they got a place." example:"3"`
	Longest Seconds `json:"longestSeconds" doc:"The longest wait, in seconds." example:"95"`
}

func (w Waits) merge(other Waits) Waits {
	return Waits{max(w.Waited, other.Waited), max(w.GaveUp, other.GaveUp), max(w.Longest, other.Longest)}
}

// Stats describes a room's audience so far.
type Stats struct {
	Peak int
	ViewTotals
	Waits Waits
}

// Stats returns the statistics in the log, updated with those of a node that serves the room. The arguments may be zero.
func (s *State) Stats(peak int, totals Totals) Stats {
	totals = s.totals.merge(totals)
	f := Stats{Peak: max(s.peak(), peak), ViewTotals: ViewTotals{Reacted: totals.Reacted}, Waits: totals.Waits}
	for _, voice := range s.voices {
		if voice.talk.Spoke > 0 {
			f.Spoke++
		}
	}
	f.Attended = max(totals.Attended, f.Spoke, f.Reacted, f.Peak)
	return f
}

// LacksStats reports whether the home should send a report even if it has no talk time. That is the case if the log lacks
// some waits, or if the room has ended with samples that are all lower than peak.
func (s *State) LacksStats(peak int, totals Totals) bool {
	return s.Phase == Ended && peak > s.peak() || s.totals.Waits.merge(totals.Waits) != s.totals.Waits
}

// ViewTotals is the host's summary of an ended room.
type ViewTotals struct {
	Attended int `json:"attended" doc:"The number of distinct users who listened or were on stage, without bots that only listened. From 250 on, it is an estimate with a standard error of about 6%. Listeners without a token count only as far as the peak listener count shows them." example:"84"`
	Spoke    int `json:"spoke" doc:"The number of users who were heard for at least a second." example:"6"`
	Reacted  int `json:"reacted" doc:"The number of distinct users who reacted. From 250 on, it is an estimate." example:"31"`
}

// merge returns the larger of each count. Every report covers the whole room so far, but may come from a node that has
// not received the latest counts.
func (t Totals) merge(other Totals) Totals {
	return Totals{max(t.Attended, other.Attended), max(t.Reacted, other.Reacted), t.Waits.merge(other.Waits)}
}

// viewTotals returns nil if no node has reported totals, which is the case for rooms that older versions served.
func (s *State) viewTotals() *ViewTotals {
	if s.totals.Attended == 0 {
		return nil
	}
	v := s.Stats(0, Totals{}).ViewTotals
	return &v
}

// viewWaits returns nil unless the room has ended, a listener has waited, and u may see it.
func (s *State) viewWaits(u rotunda.UserID) *Waits {
	if w := s.totals.Waits; s.Phase == Ended && w.Waited > 0 && (u == s.AppointedHost() || u == ManagerReader || s.Moderates(u)) {
		return &w
	}
	return nil
}
