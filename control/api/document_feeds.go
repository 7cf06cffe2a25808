package api

import (
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"rotunda/control/api/feed"
	"rotunda/control/api/ranking"
	"rotunda/control/live"
	"rotunda/control/room"
)

const streamDescription = "The event stream. It stays open until the client disconnects."

// RoomEvents documents the response of ServeRoomFeed, and AllRoomsEvents that of ServeAllRooms.
var (
	RoomEvents     = Content{Description: streamDescription, events: roomEventsSchema}
	AllRoomsEvents = Content{Description: streamDescription, events: allRoomsEventsSchema}
)

// roomEventsSchema describes a room's event stream, including every event name.
func roomEventsSchema(schemas huma.Registry) *huma.Schema {
	of := func(t reflect.Type, name string) *huma.Schema { return schemas.Schema(t, true, name) }
	event := func(title, about string, data *huma.Schema, id bool, names ...any) *huma.Schema {
		s := &huma.Schema{Title: title, Description: about, Type: huma.TypeObject, Required: []string{"event", "data"}, Properties: map[string]*huma.Schema{
			"event": {Type: huma.TypeString, Enum: names, Description: "The event's name."}, "data": data,
		}}
		if id {
			s.Properties["id"] = &huma.Schema{Type: huma.TypeInteger, Format: "int64", Description: "The room's sequence number."}
		}
		return s
	}
	object := func(about string) *huma.Schema { return &huma.Schema{Type: huma.TypeObject, Description: about} }
	changes := []any{string(room.EventWithheld), "change"}
	for _, t := range room.EventTypes() {
		changes = append(changes, string(t))
	}
	items := []*huma.Schema{
		event("Snapshot", "The room's full state. Sent first, and whenever the client has missed too many events.",
			of(reflect.TypeFor[live.View](), "Room"), true, "snapshot"),
		event("Change", "A change to the room. Apply the patch even if the event name is change or is unknown: such events come from newer nodes.",
			of(reflect.TypeFor[feed.ChangeBody](), "Change"), true, changes...),
		event("Reason", "The reason for an action taken against this user while the control log was unavailable.",
			of(reflect.TypeFor[feed.ToldBody](), "Reason"), false, "reason"),
		event("Presence", "Listener counts, the roster and reactions.", object(
			"{listeners, joined, reactions, roster, names, profiles, reactedBy, poorUplinks, limited, loud}. The last six are omitted when empty. "+
				"roster is a sample of the users who count as listeners. A scheduled room also has waiting, unless it is 0: "+
				"the number of users who follow it with a token and are neither on stage nor bots. "+
				"questions is the number of approved questions that are not answered yet. It is omitted if it is 0, and while the room is locked or not live. "+
				"inLine is the number of listeners who are waiting for a place on a full node. It is omitted if it is 0. "+
				"hls is the estimated number of those listeners who hear HLS segments. It is omitted if it is 0. "+
				"reactedBy lists the users who sent each emoji, if there are only a few. "+
				"poorUplinks lists the ssrc of each speaker whose connection is poor, "+
				"loud that of each speaker who should lower their volume, "+
				"and limited that of each speaker who has sent a blast in the last 3 s."), false, "presence"),
		event("PresenceChange", "Changes in presence, sent with brief=true. The first event is complete.",
			object("A subset of {listeners, joined, waiting, questions, inLine, hls, reactions, roster, names, profiles, reactedBy, poorUplinks, limited, loud}."),
			false, "presence_change"),
		event("Queue", "The length of the speaker queue, sent with brief=true.", of(reflect.TypeFor[feed.WaitBody](), "WaitBody"), false, "queue"),
		event("Move", "This node is draining. Reconnect to another node.", of(reflect.TypeFor[ranking.EdgesBody](), "EdgesBody"), false, "move"),
		event("Leaving", "This node is shutting down and may restart. Reconnect to it or to another node without waiting for further events.", object("{}."), false, "leaving"),
		event("Token", "A new token that replaces the client's expiring one.", object("{token}."), false, "token"),
		event("Stay", "A pass that lets the client rejoin the locked room at another node.", object("{pass}."), false, "stay"),
	}
	return &huma.Schema{
		Type: huma.TypeArray, Description: "Each object represents one event in the stream (HTML standard §9.2).",
		Items: &huma.Schema{OneOf: items},
	}
}

func allRoomsEventsSchema(schemas huma.Registry) *huma.Schema {
	whole := schemas.Schema(reflect.TypeFor[feed.AllRoomsSnapshot](), true, "")
	change := schemas.Schema(reflect.TypeFor[feed.AllRoomsChange](), true, "")
	return &huma.Schema{
		Type: huma.TypeArray, Description: "The data of each event. The SSE event name equals the type field.",
		Items: &huma.Schema{OneOf: []*huma.Schema{change, whole}},
	}
}
