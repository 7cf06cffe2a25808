package rooms

import (
	"encoding/json"
	"time"

	"rotunda"
	"rotunda/node/rooms/presence"
)

// countsEvery is the least time between two changes that hold counts alone. In a large room they change all the time.
const countsEvery = 2 * time.Second

// The fields that followers are told, in order. The first countFields are counts.
var (
	shownFields = [...]string{"listeners", "joined", "reactions", "roster", "names", "profiles", "reactedBy"}
	countFields = 2
)

// shown is what followers of a room's events are told about its people: each field as JSON, made once for all followers.
type shown [len(shownFields)]string

// show makes it from a sum, the current names where the log has older ones, and the profiles' number.
func show(sum presence.Summary, names map[rotunda.UserID]string, profiles uint32) (s shown) {
	if names == nil {
		names = map[rotunda.UserID]string{}
	}
	reactions, by := reactors(sum.Reactions)
	for i, field := range []any{sum.Listeners, sum.Joined, reactions, sum.Roster, names, profiles, by} {
		b, err := json.Marshal(field)
		if err != nil {
			panic(err) // texts and numbers always encode
		}
		s[i] = string(b)
	}
	return s
}

// since returns a JSON object of the fields that differ from before, or nil. counts reports whether they are counts alone.
func (s shown) since(before shown) (change json.RawMessage, counts bool) {
	for i, field := range s {
		if field == before[i] {
			continue
		}
		change = append(change, ",\""+shownFields[i]+"\":"+field...)
		counts = i < countFields
	}
	if change == nil {
		return nil, false
	}
	change[0] = '{'
	return append(change, '}'), counts
}

// whole returns a JSON object of all fields. It leaves out the last three if they are empty.
func (s shown) whole() json.RawMessage {
	var without shown
	for i, none := range map[int]string{4: "{}", 5: "0", 6: "{}"} {
		if s[i] == none {
			without[i] = none
		}
	}
	b, _ := s.since(without)
	return b
}
