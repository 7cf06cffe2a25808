package control

import (
	"bytes"
	"encoding/json"
	"slices"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// knownTypes are the events that this version can apply.
var knownTypes = room.EventTypes()

// decode reads an event. What does not parse was written by a newer version and is passed on as an event of unknown type.
//
// understood reports whether this version knows every field and event type in the entry. During a rolling upgrade, a
// node skips the parts that it does not know. It must not make a snapshot of the resulting state, because newer nodes
// would load that incomplete snapshot.
func decode(entry eventlog.Entry) (e room.Event, understood bool) {
	d := json.NewDecoder(bytes.NewReader(entry.Data))
	d.DisallowUnknownFields()
	understood = d.Decode(&e) == nil && slices.Contains(knownTypes, e.Type)
	if !understood {
		e = room.Event{}
		if err := json.Unmarshal(entry.Data, &e); err != nil || e.Type == "" {
			e = room.Event{Type: "unknown"}
		}
	}
	e.Seq, e.ID = entry.Seq, entry.ID
	return e, understood
}
