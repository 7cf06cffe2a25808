package room

// Totals counts the distinct users of a room across all nodes. The counts are exact below 250, and estimates from there on.
type Totals struct {
	Attended int `json:"attended,omitempty"`
	Reacted  int `json:"reacted,omitempty"`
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
	return Totals{max(t.Attended, other.Attended), max(t.Reacted, other.Reacted)}
}

// viewTotals returns nil if no node has reported totals, which is the case for rooms that older versions served.
func (s *State) viewTotals() *ViewTotals {
	if s.totals.Attended == 0 {
		return nil
	}
	v := &ViewTotals{Reacted: s.totals.Reacted}
	for _, voice := range s.voices {
		if voice.talk.Spoke > 0 {
			v.Spoke++
		}
	}
	v.Attended = max(s.totals.Attended, v.Spoke, v.Reacted, s.peak())
	return v
}
