package control

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// storedText returns everything that the log stores for a room, as text.
func storedText(t *testing.T, log eventlog.Log, id rotunda.RoomID) string {
	t.Helper()
	synctest.Wait() // wait for compaction
	var all bytes.Buffer
	snapshots, err := log.Snapshots(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range snapshots {
		state, err := unpack(s.Data)
		if err != nil {
			t.Fatal(err)
		}
		b, err := state.Encode()
		if err != nil {
			t.Fatal(err)
		}
		all.Write(b)
	}
	segments, err := log.Segments(t.Context(), id, 0)
	if err != nil {
		t.Fatal(err)
	}
	at := eventlog.Position{}
	for _, s := range segments {
		for _, e := range s.Kept {
			all.Write(e.Data)
		}
		if at, err = s.End(id); err != nil {
			t.Fatal(err)
		}
	}
	entries, _, err := log.Read(t.Context(), id, at, eventlog.ReadMax)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		all.Write(e.Data)
	}
	return all.String()
}

// One node compacts a room a minute after it ends. The room's text expires first, and its moderation record later.
func TestRetention(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		keep := Retention{Keep: expiryEvery, Record: 3 * expiryEvery}
		nodes := []*node{startWith(t, Config{Log: log, Node: "n1", Retention: keep}), startWith(t, Config{Log: log, Node: "n2", Retention: keep})}
		id := nodes[0].create("Whispers")
		eve := room.Actor{User: "eve", Name: "Eve Example"}
		for i := range 100 {
			nodes[i%2].do(id, eve, room.Request{Note: fmt.Sprint("about tides ", i)})
			nodes[0].do(id, ada, room.Deny{User: "eve", Reason: "Later."})
		}
		nodes[0].do(id, ada, room.End{})
		before := len(storedText(t, log, id))
		time.Sleep(3 * time.Minute)
		left := storedText(t, log, id)
		if len(left) >= before || strings.Contains(left, "about tides") || !strings.Contains(left, "Later.") || !strings.Contains(left, "Whispers") {
			t.Errorf("%d of %d bytes are left: %.300s", len(left), before, left)
		}
		if events, err := nodes[1].Record(t.Context(), id, 0, 200); err != nil || len(events) != 102 {
			t.Errorf("the record has %d events, %v", len(events), err)
		}
		time.Sleep(keep.Keep + expiryEvery)
		if s := nodes[1].get(id); s.Details.Title != "" || s.Erased.At.IsZero() || !s.Erased.Record {
			t.Errorf("after expiry: got details %+v and erased %+v, want an erased room", s.Details, s.Erased)
		}
		if left := storedText(t, log, id); !strings.Contains(left, "Later.") {
			t.Errorf("the moderation record was erased before it expired: %.300s", left)
		}
		time.Sleep(keep.Record)
		for _, word := range []string{"Later.", "Whispers", "Eve", `"eve"`} {
			if left := storedText(t, log, id); strings.Contains(left, word) {
				t.Errorf("%q remains after the moderation record expired: %.300s", word, left)
			}
		}
		if r, err := eventlog.Verify(t.Context(), log, id); err != nil || r.Err != nil {
			t.Errorf("verify: %+v, %v", r, err)
		}
		if _, listed := nodes[0].Directory.Room(id); listed {
			t.Error("an erased room is listed")
		}
	})
}

// Without rooms.keep and rooms.keep_record everything is kept: an upgrade erases nothing.
func TestRoomsAreKept(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := start(t, log, "n1")
		id := n.create("Whispers")
		n.do(id, ada, room.End{})
		time.Sleep(4 * expiryEvery)
		if s := n.get(id); s.Details.Title != "Whispers" || !s.Erased.At.IsZero() {
			t.Errorf("a day later: got details %+v and erased %+v, want an unchanged room", s.Details, s.Erased)
		}
		if events, err := n.Record(t.Context(), id, 0, 200); err != nil || len(events) == 0 {
			t.Errorf("a day later the record has %d events, %v", len(events), err)
		}
	})
}

// Erasing a room, even a live one, immediately removes its text from every node and from the log.
func TestErase(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		here, there := start(t, log, "n1"), start(t, log, "n2")
		id := here.create("Whispers")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var last *room.State
		followErr := make(chan error, 1)
		go func() {
			followErr <- there.Follow(ctx, id, 0, func(c Change) error { last = c.State; return nil })
		}()
		here.do(id, room.Actor{User: "eve", Name: "Eve"}, room.Request{Note: "about tides"})
		if err := here.Erase(t.Context(), id, room.Actor{User: "eve"}); !errors.Is(err, room.ErrForbidden) {
			t.Errorf("eve erasing ada's room: got %v, want ErrForbidden", err)
		}
		if err := here.Erase(t.Context(), id, ada); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, n := range []*node{here, there} {
			if s, listed := n.Directory.Room(id); listed {
				t.Errorf("an erased room is listed: %+v\n%s", s, n.said)
			}
		}
		if last.Phase != room.Ended || last.Details.Title != "" || last.Waiting() != 0 {
			t.Errorf("a follower on another node sees %s %+v, want an ended, empty room", last.Phase, last.Details)
		}
		if left := storedText(t, log, id); strings.Contains(left, "Whispers") || strings.Contains(left, "tides") || strings.Contains(left, "Eve") {
			t.Errorf("the log still contains erased text: %s", left)
		}
		if err := there.Follow(t.Context(), id, 1, func(c Change) error {
			if c.Event.Body != nil || c.State.Details.Title != "" {
				t.Errorf("a resuming follower got event %+v, want an empty snapshot", c.Event)
			}
			return errEnough
		}); !errors.Is(err, errEnough) {
			t.Error(err)
		}
		cancel()
		<-followErr
		synctest.Wait()
		if said := here.said.String(); !strings.Contains(said, `msg="room erased" room=`+string(id)+" by="+string(ada.User)) {
			t.Errorf("the erasure was not logged: %s", said)
		}
	})
}

var errEnough = errors.New("enough")
