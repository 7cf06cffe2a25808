package feed

import (
	"encoding/json"
	"strings"
	"testing"

	"rotunda/control"
	"rotunda/control/room"
)

// An encoded message contains the room's event, and has the field cut set if it would exceed the size limit.
func TestMessageSizeLimit(t *testing.T) {
	s := room.New("r")
	step := func(e room.Event) control.Change {
		before := s
		s = before.Clone()
		e.Seq = before.Seq + 1
		s.Apply(e)
		return control.Change{State: s, Event: e, Before: before}
	}
	details := &room.Details{Title: "Tides", Description: strings.Repeat("long ", 1000)}
	made := step(room.Event{Body: room.EventCreated{User: "ada", SSRC: 1, Node: "n1", External: "lesson-42", Details: details}})
	for _, c := range []control.Change{made, {State: s}} {
		for _, max := range []int{0, 20_000, 1000} {
			b, err := Message(c, max)
			var m map[string]any
			if err != nil || json.Unmarshal(b, &m) != nil || max > 0 && len(b) > max {
				t.Fatalf("got %d bytes, want valid JSON of at most %d: %v", len(b), max, err)
			}
			if cut := m["cut"] == true; cut != (max == 1000) || m["room"] != "r" || m["externalId"] != "lesson-42" || m["seq"] != 1.0 || !cut && !strings.Contains(string(b), "Tides") {
				t.Errorf("limit of %d bytes: unexpected message %.200s", max, b)
			}
		}
	}
}
