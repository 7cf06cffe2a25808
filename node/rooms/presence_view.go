package rooms

import (
	"encoding/json"
	"time"

	"rotunda"
	"rotunda/node/rooms/presence"
)

// countsEvery is the minimum interval between updates that contain only counts, which change constantly in a large
// room.
const countsEvery = 2 * time.Second

// The fields that followers receive, in order. The first countFields are counts.
var (
	viewFields  = [...]string{"listeners", "joined", "reactions", "roster", "names", "profiles", "reactedBy"}
	countFields = 2
)

// presenceView is what followers of a room's events receive about its users. Each field is encoded as JSON once for all
// followers.
type presenceView [len(viewFields)]string

// newPresenceView builds the view from an aggregate, the names that are newer than the log's, and the hash of the
// profiles.
func newPresenceView(sum presence.Summary, names map[rotunda.UserID]string, profiles uint32) (s presenceView) {
	if names == nil {
		names = map[rotunda.UserID]string{}
	}
	reactions, by := reactors(sum.Reactions)
	for i, field := range []any{sum.Listeners, sum.Joined, reactions, sum.Roster, names, profiles, by} {
		b, err := json.Marshal(field)
		if err != nil {
			panic(err) // strings and numbers always encode
		}
		s[i] = string(b)
	}
	return s
}

// since returns a JSON object of the fields that differ from before, or nil. counts reports whether only counts differ.
func (s presenceView) since(before presenceView) (change json.RawMessage, counts bool) {
	for i, field := range s {
		if field == before[i] {
			continue
		}
		change = append(change, ",\""+viewFields[i]+"\":"+field...)
		counts = i < countFields
	}
	if change == nil {
		return nil, false
	}
	change[0] = '{'
	return append(change, '}'), counts
}

// whole returns a JSON object of all fields. It leaves out the last three if they are empty.
func (s presenceView) whole() json.RawMessage {
	var without presenceView
	for i, none := range map[int]string{4: "{}", 5: "0", 6: "{}"} {
		if s[i] == none {
			without[i] = none
		}
	}
	b, _ := s.since(without)
	return b
}
