package room

import (
	"slices"
	"time"

	"rotunda"
)

// HistoryMax is how many changes of what a room says of itself are remembered. The log has them all, with their texts.
const HistoryMax = 32

// Revision is one change of a room's details.
type Revision struct {
	Seq     uint64         `json:"seq" doc:"The sequence number of the event that made the change." example:"9"`
	At      time.Time      `json:"at" doc:"The time of the event." example:"2026-11-23T12:04:00Z"`
	By      rotunda.UserID `json:"by,omitempty" doc:"The user who made the change." example:"g_7h2k9m4p"`
	Changed []string       `json:"changed" nullable:"false" doc:"The fields that changed." example:"[\"title\"]"` // never changed in place
	Title   string         `json:"title" doc:"The new title." example:"Tides"`
	Mode    Mode           `json:"mode" doc:"The new policy preset." example:"qa"`
}

// editEvent returns the event that changes the details from was to now. It leaves out the long fields that
// stay the same, because the moderation record keeps every edit.
func editEvent(was, now Details) Event {
	e := Event{Type: EventEdited, Details: &now}
	if now.Description != "" && now.Description == was.Description {
		e.Unchanged, now.Description = append(e.Unchanged, "description"), ""
	}
	if now.Rules != "" && now.Rules == was.Rules {
		e.Unchanged, now.Rules = append(e.Unchanged, "rules"), ""
	}
	if len(now.Tags) > 0 && slices.Equal(now.Tags, was.Tags) {
		e.Unchanged, now.Tags = append(e.Unchanged, "tags"), nil
	}
	if len(now.Askers) > 0 && slices.Equal(now.Askers, was.Askers) {
		e.Unchanged, now.Askers = append(e.Unchanged, "askers"), nil
	}
	return e
}

// detailsAfter returns the details in e, with the fields that it omits taken from s.
func (s *State) detailsAfter(e Event) *Details {
	if e.Details == nil || len(e.Unchanged) == 0 {
		return e.Details
	}
	d := *e.Details
	for _, field := range e.Unchanged {
		switch field {
		case "description":
			d.Description = s.Details.Description
		case "rules":
			d.Rules = s.Details.Rules
		case "tags":
			d.Tags = s.Details.Tags
		case "askers":
			d.Askers = s.Details.Askers
		}
	}
	return &d
}

func (s *State) applyEdited(e Event) {
	if e.Details == nil {
		return
	}
	changed := e.Details.changed(s.Details)
	if slices.Contains(changed, "rules") {
		s.RulesVersion++
	}
	s.Details = *e.Details
	s.Details.Policy = s.Details.Policy.filled()
	from := max(0, len(s.history)+1-HistoryMax)
	s.history = append(slices.Clone(s.history[from:]), Revision{
		Seq: e.Seq, At: e.At, By: e.By, Changed: changed, Title: s.Details.Title, Mode: s.Details.Mode,
	})
}

// changed names the fields in which d differs from o.
func (d Details) changed(o Details) []string {
	out := []string{}
	for _, f := range []struct {
		name string
		same bool
	}{
		{"title", d.Title == o.Title}, {"description", d.Description == o.Description}, {"rules", d.Rules == o.Rules},
		{"mode", d.Mode == o.Mode}, {"tags", slices.Equal(d.Tags, o.Tags)}, {"language", d.Language == o.Language},
		{"startsAt", d.StartsAt.Equal(o.StartsAt)}, {"askers", slices.Equal(d.Askers, o.Askers)}, {"policy", d.Policy == o.Policy},
	} {
		if !f.same {
			out = append(out, f.name)
		}
	}
	return out
}
