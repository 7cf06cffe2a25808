package room

import (
	"iter"
	"maps"

	"rotunda"
)

// Totals counts the distinct users of a room across all nodes. The counts are exact below 250, and estimates from there on.
type Totals struct {
	Attended int `json:"attended,omitempty"`
	Reacted  int `json:"reacted,omitempty"`
	OnStage  int `json:"onStage,omitempty"` // those of Attended who have been on stage

	Listened Seconds `json:"listened,omitempty"` // the total time of all listeners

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

	Listeners int // the distinct users who have never been on stage, and at least Peak
	Listened  Seconds
}

// Stats returns the statistics in the log, updated with those of a node that serves the room. The arguments may be zero.
func (s *State) Stats(peak int, totals Totals) Stats {
	totals = s.totals.merge(totals)
	f := Stats{Peak: max(s.peak(), peak), Reacted: totals.Reacted, Waits: totals.Waits, Listened: totals.Listened}
	for _, voice := range s.voices {
		if voice.talk.Spoke > 0 {
			f.Spoke++
		}
	}
	f.Attended = max(totals.Attended, f.Spoke, f.Reacted, f.Peak)
	f.Listeners = max(totals.Attended-max(totals.OnStage, f.Spoke), f.Peak)
	return f
}

// Listened returns the total time of all listeners, as far as the log has it.
func (s *State) Listened() Seconds { return s.totals.Listened }

// EverOnStage yields the users who are or were on stage.
func (s *State) EverOnStage() iter.Seq[rotunda.UserID] { return maps.Keys(s.voices) }

// listenedSlack is the difference in listening time that is not worth a report after the end.
const listenedSlack Seconds = 30

// LacksStats reports whether the home should send a report even if it has no talk time. That is the case if the log lacks
// some waits, or if the room has ended with samples that are all lower than peak, or with too little listening time.
func (s *State) LacksStats(peak int, totals Totals) bool {
	lower := peak > s.peak() || totals.Listened > s.totals.Listened+listenedSlack
	return s.Phase == Ended && lower || s.totals.Waits.merge(totals.Waits) != s.totals.Waits
}

// ViewTotals is the host's summary of an ended room.
type ViewTotals struct {
	Attended int `json:"attended" doc:"The number of distinct users who listened or were on stage, without bots that only listened. From 250 on, it is an estimate with a standard error of about 6%. Listeners without a token are distinguished by address." example:"84"`
	Spoke    int `json:"spoke" doc:"The number of users who were heard for at least a second." example:"6"`
	Reacted  int `json:"reacted" doc:"The number of distinct users who reacted. From 250 on, it is an estimate." example:"31"`
}

// merge returns the larger of each count. Every report covers the whole room so far, but may come from a node that has
// not received the latest counts.
func (t Totals) merge(other Totals) Totals {
	return Totals{
		Attended: max(t.Attended, other.Attended), Reacted: max(t.Reacted, other.Reacted), OnStage: max(t.OnStage, other.OnStage),
		Listened: max(t.Listened, other.Listened), Waits: t.Waits.merge(other.Waits),
	}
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
