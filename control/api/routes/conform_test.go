package routes

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// documented reports whether the OpenAPI document lists the given stream event.
func documented(event string) bool {
	doc, err := committedDocument()
	if err != nil {
		return false
	}
	events := at(doc, "paths", "/v1/rooms/{room}/events", "get", "responses", "200", "content", "text/event-stream", "schema", "items", "oneOf").([]any)
	return slices.ContainsFunc(events, func(e any) bool { return slices.Contains(at(e, "properties", "event", "enum").([]any), any(event)) })
}

// Every kind of room conforms to the OpenAPI document. The ask helper validates each response.
func TestAllRoomKindsConformToDocument(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	for _, mode := range []room.Mode{room.Discussion, room.Questions, room.Lecture, room.Rotating} {
		for _, requests := range []room.Asking{room.Everyone, room.Listed, room.Invited, room.Closed} {
			n.want(201, "POST", "/v1/rooms", ada, fmt.Sprintf(`{"title":"x","mode":%q,"policy":{"requests":%q}}`, mode, requests))
		}
	}
	n.want(200, "GET", "/v1/rooms", "", "")
	for _, e := range append(room.EventTypes(), "snapshot", "presence", "reason", "move", "stay", "token", room.EventWithheld) {
		if !documented(string(e)) {
			t.Errorf("the event %s is not in the document", e)
		}
	}
}

// Fields of type uint32 must not be declared as int32 in the OpenAPI document, or generated clients could not decode
// large values.
func TestIntegersFitTheirFormats(t *testing.T) {
	doc, err := committedDocument()
	if err != nil {
		t.Fatal(err)
	}
	for schema, members := range map[string][]string{"Participant": {"ssrc"}, "RosterEntry": {"ssrc"}, "Room": {"epoch"}, "EdgeEntry": {"listeners"}} {
		for _, name := range members {
			s := at(doc, "components", "schemas", schema, "properties", name)
			if faults := conforms(doc, s, float64(math.MaxUint32), name); s == nil || len(faults) > 0 {
				t.Errorf("%s: %v %v", schema, s, faults)
			}
		}
	}
}
