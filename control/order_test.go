package control

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// told formats the sequence numbers that Changes delivers, with the prefix S for snapshots.
func (n *node) told(id rotunda.RoomID, after, upTo uint64) string {
	n.t.Helper()
	var out []string
	err := n.Changes(n.t.Context(), id, after, upTo, func(c Change) error {
		mark := ""
		if c.Event.Type == "" {
			mark = "S"
		} else if c.Before.Seq != c.State.Seq-1 || c.Event.Seq != c.State.Seq {
			n.t.Errorf("event %d leads from %d to %d", c.Event.Seq, c.Before.Seq, c.State.Seq)
		}
		out = append(out, fmt.Sprint(mark, c.State.Seq))
		return nil
	})
	if err != nil {
		n.t.Errorf("changes after %d: %v", after, err)
	}
	return strings.Join(out, " ")
}

// ask raises and lowers a hand the given number of times.
func (n *node) ask(id rotunda.RoomID, times int) {
	for range times {
		n.do(id, bob, room.Request{})
		n.do(id, bob, room.Withdraw{})
	}
	synctest.Wait() // wait for compaction
}

// heldInTests replaces heldFor, because simulating five days is slow.
const heldInTests = 2 * time.Hour

func TestPendingDeliveriesDelayCompaction(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var knows atomic.Uint64
		wanted := func(_ context.Context, _ rotunda.RoomID, upTo uint64) bool { return knows.Load() < upTo }
		n := startWith(t, Config{Log: log, Node: "n1", Wanted: wanted})
		id := n.create("Talk")
		knows.Store(3)
		n.ask(id, 100)
		var all []string
		for seq := 4; seq <= 201; seq++ {
			all = append(all, fmt.Sprint(seq))
		}
		if got := n.told(id, 3, 201); got != strings.Join(all, " ") {
			t.Errorf("after 3: %.300s", got)
		}
		knows.Store(201)
		time.Sleep(heldAgain)
		n.ask(id, 100)
		if got := n.told(id, 3, 401); got != "S401" {
			t.Errorf("after 3, folded: %.300s", got)
		}
		if got := n.told(id, 399, 401); got != "400 401" {
			t.Errorf("after 399: %.300s", got)
		}

		knows.Store(400)
		n.do(id, ada, room.End{})
		time.Sleep(heldInTests / 2)
		if got := n.told(id, 400, 402); got != "401 402" {
			t.Errorf("after 400 of a room that is over: %s", got)
		}
		time.Sleep(heldInTests) // the delay expires
		if got := n.told(id, 400, 402); got != "S402" {
			t.Errorf("after 400, folded for good: %s", got)
		}
	})
}

// Loading a room reads all uncompacted events, so the delay of compaction is bounded.
func TestCompactionDelayIsBounded(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := startWith(t, Config{Log: log, Node: "n1", Wanted: func(context.Context, rotunda.RoomID, uint64) bool { return true }})
		id := n.create("Talk")
		for range 2 * 10 {
			n.ask(id, foldedEvery)
			time.Sleep(heldAgain)
		}
		snapshots, err := log.Snapshots(t.Context(), id)
		if err != nil || len(snapshots) != 2 {
			t.Fatalf("%d snapshots, %v", len(snapshots), err)
		}
		if s := n.get(id); s.Seq-snapshots[0].At.Seq > 12*foldedEvery+2*foldedEvery {
			t.Errorf("%d events since the last snapshot", s.Seq-snapshots[0].At.Seq)
		}
		if got := n.told(id, 3, 2001); got != "S2001" {
			t.Errorf("after 3: %.100s", got)
		}
	})
}

func TestErasureIgnoresPendingDeliveries(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := startWith(t, Config{Log: log, Node: "n1", Wanted: func(context.Context, rotunda.RoomID, uint64) bool { return true }})
		id := n.create("Whispers")
		n.do(id, ada, room.End{})
		if err := n.Erase(t.Context(), id, ada); err != nil {
			t.Fatal(err)
		}
		if left := words(t, log, id); strings.Contains(left, "Whispers") {
			t.Errorf("the log still has %.300s", left)
		}
		if got := n.told(id, 0, 3); got != "S3" {
			t.Errorf("an erased room: %s", got)
		}
	})
}
