package feed

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/apitest"
	"rotunda/control/room"
)

// Sharing is what makes a change cheap: the second reader gets the first one's bytes.
func TestChangesAreEncodedOnce(t *testing.T) {
	s := room.New("r")
	change := func(e room.Event) control.Change {
		before := s
		s = before.Clone()
		e.Seq = before.Seq + 1
		s.Apply(e)
		return control.Change{State: s, Event: e, Before: before}
	}
	made := change(room.Event{Body: room.EventCreated{User: "ada", SSRC: 1, Node: "n1", Details: &room.Details{Title: "x"}}})
	fs := &feeds{byRoom: map[rotunda.RoomID]*feed{}}
	f := fs.use("r")
	if other := fs.use("r"); other != f {
		t.Fatal("two feeds of one room")
	}
	one, _, err := f.message(made, "")
	if err != nil {
		t.Fatal(err)
	}
	two, _, _ := f.message(made, "")
	if &one[0] != &two[0] {
		t.Error("encoded twice")
	}
	early := change(room.Event{Body: room.EventMuted{User: "ada"}})
	for range 2 * sharedMax {
		if _, behind, err := f.message(change(room.Event{Body: room.EventUnmuted{User: "ada"}}), ""); behind || err != nil {
			t.Fatalf("the foremost reader: %v %v", behind, err)
		}
	}
	if len(f.messages) > sharedMax {
		t.Errorf("%d messages kept, want at most %d", len(f.messages), sharedMax)
	}
	if _, behind, _ := f.message(early, ""); !behind {
		t.Error("a reader 512 changes behind is not cut")
	}
	fs.leave("r", f)
	fs.leave("r", f)
	if len(fs.byRoom) != 0 {
		t.Error("a feed without readers is kept")
	}
}

// Readers are at different places: a change that is asked for late is still the step between its own two states.
func TestChangesOutOfOrder(t *testing.T) {
	s := room.New("r")
	var changes []control.Change
	for _, e := range []room.Event{
		{Body: room.EventCreated{User: "ada", SSRC: 1, Node: "n1", Details: &room.Details{Title: "x"}}},
		{Body: room.EventUnmuted{User: "ada"}}, {Body: room.EventMuted{User: "ada"}}, {Body: room.EventEnded{}},
	} {
		before := s
		s = before.Clone()
		e.Seq = before.Seq + 1
		s.Apply(e)
		changes = append(changes, control.Change{State: s, Event: e, Before: before})
	}
	f := (&feeds{byRoom: map[rotunda.RoomID]*feed{}}).use("r")
	for _, i := range []int{3, 1, 2, 0} {
		b, _, err := f.message(changes[i], "")
		if err != nil {
			t.Fatal(err)
		}
		_, data := decode(t, b)
		before, err := tree(changes[i].Before.View())
		if err != nil {
			t.Fatal(err)
		}
		after, err := tree(changes[i].State.View())
		if err != nil {
			t.Fatal(err)
		}
		if got, want := apitest.WithoutNull(apitest.MergePatch(before, data["patch"])), apitest.WithoutNull(any(after)); !reflect.DeepEqual(got, want) {
			t.Errorf("change %d leads to %v, want %v", i, got, want)
		}
	}
}

func TestEventNamesCannotBreakTheStream(t *testing.T) {
	if got, want := string(encodeEvent("a\ndata: x", 7, []byte("{}"))), "event: change\nid: 7\ndata: {}\n\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := string(encodeEvent("muted_all", 7, []byte("{}"))), "event: muted_all\nid: 7\ndata: {}\n\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func BenchmarkChange(b *testing.B) {
	s := room.New("r")
	s.Apply(room.Event{Seq: 1, Body: room.EventCreated{User: "u0", SSRC: 1, Node: "n1", Details: &room.Details{Title: "x"}}})
	for i := 1; i < 20; i++ {
		role := room.EventRole{User: rotunda.UserID(fmt.Sprint("u", i)), Name: "Somebody", Role: rotunda.Speaker, SSRC: rotunda.SSRC(i + 1)}
		s.Apply(room.Event{Seq: s.Seq + 1, Body: role})
	}
	f := (&feeds{byRoom: map[rotunda.RoomID]*feed{}}).use("r")
	b.ReportAllocs()
	for b.Loop() {
		e := room.Event{Seq: s.Seq + 1, Body: room.EventMuted{User: "u3"}}
		if s.Seq%2 == 0 {
			e.Body = room.EventUnmuted{User: "u3"}
		}
		next := s.Clone()
		next.Apply(e)
		if _, _, err := f.message(control.Change{State: next, Event: e, Before: s}, ""); err != nil {
			b.Fatal(err)
		}
		s = next
	}
}

// After any change to a long speaker queue, applying the patches gives each client the correct view of the queue, in
// both brief and full mode.
func TestPatchesReproduceQueue(t *testing.T) {
	readers := []rotunda.UserID{"", "ada", "u0", "u3", "u190", "late"}
	for _, brief := range []bool{false, true} {
		f := newFeed(brief)
		s := room.New("r")
		views := map[rotunda.UserID]any{}
		messages := 0
		deliver := func(c control.Change) {
			t.Helper()
			for _, u := range readers {
				b, _, err := f.message(c, u)
				if err != nil {
					t.Fatal(err)
				}
				if len(b) == 0 {
					continue
				}
				messages++
				name, data := decode(t, b)
				if name == "snapshot" {
					views[u] = any(data)
				} else {
					views[u] = apitest.MergePatch(views[u], data["patch"])
				}
			}
		}
		do := func(e room.Event) {
			t.Helper()
			before := s
			s = before.Clone()
			e.Seq, e.At = before.Seq+1, time.Unix(int64(before.Seq), 0).UTC()
			s.Apply(e)
			deliver(control.Change{State: s, Event: e, Before: before})
		}
		check := func(when string) {
			t.Helper()
			for _, u := range readers {
				want, err := tree(s.ViewAs(room.Reader{User: u, Brief: brief}))
				if err != nil {
					t.Fatal(err)
				}
				got := views[u].(map[string]any)
				for _, v := range []map[string]any{want, got} {
					if v["requests"] == nil {
						v["requests"] = map[string]any{}
					}
					if brief { // changes to only these fields are not sent as patches; the queue event carries them
						delete(v, "seq")
						delete(v, "queue")
						delete(v, "place")
					}
				}
				if !reflect.DeepEqual(apitest.WithoutNull(got), apitest.WithoutNull(any(want))) {
					t.Errorf("%s, brief %v: the view of %q differs: got %d requests, want %d", when, brief, u, len(got["requests"].(map[string]any)), len(want["requests"].(map[string]any)))
				}
			}
		}
		s.Apply(room.Event{Seq: 1, Body: room.EventCreated{User: "ada", SSRC: 1, Node: "n1", Details: &room.Details{Title: "x"}}})
		deliver(control.Change{State: s})
		for i := range 210 {
			do(room.Event{Body: room.EventRequested{User: rotunda.UserID(fmt.Sprint("u", i)), Name: "Somebody"}})
		}
		if check("after 210 requests"); brief && messages > 3*len(readers)+listedInBrief {
			t.Errorf("too many messages for 210 requests: %d to %d readers", messages, len(readers))
		}
		do(room.Event{Body: room.EventWithdrawn{User: "u200"}})
		do(room.Event{Body: room.EventWithdrawn{User: "u0"}})
		do(room.Event{Body: room.EventApproved{User: "u1", SSRC: 2}})
		check("after withdrawals and an approval")
		do(room.Event{Body: room.EventRole{User: "u1", Role: rotunda.Cohost}})
		do(room.Event{By: "ada", Body: room.EventDenied{User: "u190", Reason: "Later."}})
		do(room.Event{By: "ada", Body: room.EventRemoved{User: "u3"}})
		check("after a denial and a removal")
		do(room.Event{Body: room.EventDeniedAll{Count: s.Waiting()}})
		check("with an empty queue")
		do(room.Event{Body: room.EventRequested{User: "late", Name: "Late"}})
		check("after a new request")
	}
}

// listedInBrief is how many requests a host sees in brief mode.
const listedInBrief = 100

// decode returns the name and the data of an encoded event.
func decode(t *testing.T, b []byte) (name string, data map[string]any) {
	t.Helper()
	lines := strings.Split(strings.TrimSuffix(string(b), "\n\n"), "\n")
	return strings.TrimPrefix(lines[0], "event: "), parse(t, strings.TrimPrefix(lines[len(lines)-1], "data: "))
}
