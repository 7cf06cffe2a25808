package control

import (
	"bytes"
	"encoding/json"
	"slices"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// knownTypes are the events that this version's Apply knows what to do with. A test compares them with package room.
var knownTypes = []room.EventType{
	room.EventCreated, room.EventStarted, room.EventEnded, room.EventErased, room.EventEdited, room.EventSeries, room.EventRefreshed, room.EventLocked,
	room.EventUnlocked, room.EventAdmission, room.EventRequested, room.EventWithdrawn, room.EventApproved, room.EventDenied, room.EventDeniedAll,
	room.EventLinkOpened, room.EventLinkClosed, room.EventInvited, room.EventAccepted, room.EventDeclined, room.EventRole, room.EventClaimed, room.EventSucceeded,
	room.EventMuted, room.EventUnmuted, room.EventMutedAll, room.EventWarned, room.EventRemoved, room.EventSettled, room.EventUnbanned,
	room.EventReported, room.EventPublished, room.EventUnpublished, room.EventHomed, room.EventStandby, room.EventPresent,
	room.EventAbsent, room.EventGone, room.EventHeld, room.EventSpoke, room.EventBotConnected, room.EventBotDisconnected, room.EventPinProposed, room.EventPinned,
	room.EventPinMoved, room.EventUnpinned, room.EventRecording, room.EventRecordingStopped, room.EventRecordDropped, room.EventRecordEdited, room.EventRecordKept, room.EventRecordReady, room.EventRecordMeasured, room.EventRecordAgreed, room.EventRecordRefused, room.EventRecordKey,
	room.EventAttendanceReady, room.EventCaptions, room.EventBackstageOpened, room.EventBackstageClosed,
	room.EventHandoffRequested, room.EventHandoffAccepted, room.EventHandoffDeclined, room.EventHandoffsBlocked, room.EventHandedOff,
	room.EventLanguageAdded, room.EventLanguageRemoved, room.EventInterpreterAssigned, room.EventInterpreterRemoved,
	room.EventRotationStarted, room.EventRotationStopped, room.EventTurn,
	room.EventTurnWarned, room.EventTurnExtended, room.EventTurnEnded,
}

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
