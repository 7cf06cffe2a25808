package control

import (
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// decode reads an event.
//
// understood reports whether this version knows every field and event type in the entry. During a rolling upgrade, a
// node skips the parts that it does not know. It must not make a snapshot of the resulting state, because newer nodes
// would load that incomplete snapshot.
func decode(entry eventlog.Entry) (e room.Event, understood bool) {
	e, understood = room.DecodeEvent(entry.Data)
	e.Seq, e.ID = entry.Seq, entry.ID
	return e, understood
}
