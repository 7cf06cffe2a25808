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
