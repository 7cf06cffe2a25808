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

// changesText formats the sequence numbers that Changes delivers, with the prefix S for snapshots.
func (n *node) changesText(id rotunda.RoomID, after, upTo uint64) string {
	n.t.Helper()
	var out []string
	err := n.Changes(n.t.Context(), id, after, upTo, func(c Change) error {
		mark := ""
		if c.Event.Body == nil {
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

// toggleHand raises and lowers a hand the given number of times.
func (n *node) toggleHand(id rotunda.RoomID, times int) {
	for range times {
		n.do(id, bob, room.Request{})
		n.do(id, bob, room.Withdraw{})
	}
	synctest.Wait() // wait for compaction
}

// testCompactionDelayMax replaces compactionDelayMax, because simulating five days is slow.
const testCompactionDelayMax = 2 * time.Hour

func TestPendingDeliveriesDelayCompaction(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var delivered atomic.Uint64
		wanted := func(_ context.Context, _ rotunda.RoomID, upTo uint64) bool { return delivered.Load() < upTo }
		n := startWith(t, Config{Log: log, Node: "n1", DeliveryPending: wanted})
		id := n.create("Talk")
		delivered.Store(3)
		n.toggleHand(id, 100)
		var all []string
		for seq := 4; seq <= 201; seq++ {
			all = append(all, fmt.Sprint(seq))
		}
		if got := n.changesText(id, 3, 201); got != strings.Join(all, " ") {
			t.Errorf("changes after 3: %.300s", got)
		}
		delivered.Store(201)
		time.Sleep(compactionRetry)
		n.toggleHand(id, 100)
		if got := n.changesText(id, 3, 401); got != "S401" {
			t.Errorf("changes after 3, once compacted: %.300s", got)
		}
		if got := n.changesText(id, 399, 401); got != "400 401" {
			t.Errorf("changes after 399: %.300s", got)
		}

		delivered.Store(400)
		n.do(id, ada, room.End{})
		time.Sleep(testCompactionDelayMax / 2)
		if got := n.changesText(id, 400, 402); got != "401 402" {
			t.Errorf("changes after 400 in an ended room: %s", got)
		}
		time.Sleep(testCompactionDelayMax) // the delay expires
		if got := n.changesText(id, 400, 402); got != "S402" {
			t.Errorf("changes after 400, after the final compaction: %s", got)
		}
	})
}

// Loading a room reads all uncompacted events, so the delay of compaction is bounded.
func TestCompactionDelayIsBounded(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := startWith(t, Config{Log: log, Node: "n1", DeliveryPending: func(context.Context, rotunda.RoomID, uint64) bool { return true }})
		id := n.create("Talk")
		for range 2 * 10 {
			n.toggleHand(id, compactedEvery)
			time.Sleep(compactionRetry)
		}
		snapshots, err := log.Snapshots(t.Context(), id)
		if err != nil || len(snapshots) != 2 {
			t.Fatalf("%d snapshots, %v", len(snapshots), err)
		}
		if s := n.get(id); s.Seq-snapshots[0].At.Seq > 12*compactedEvery+2*compactedEvery {
			t.Errorf("%d events since the last snapshot", s.Seq-snapshots[0].At.Seq)
		}
		if got := n.changesText(id, 3, 2001); got != "S2001" {
			t.Errorf("changes after 3: %.100s", got)
		}
	})
}

func TestErasureIgnoresPendingDeliveries(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := startWith(t, Config{Log: log, Node: "n1", DeliveryPending: func(context.Context, rotunda.RoomID, uint64) bool { return true }})
		id := n.create("Whispers")
		n.do(id, ada, room.End{})
		if err := n.Erase(t.Context(), id, ada); err != nil {
			t.Fatal(err)
		}
		if left := storedText(t, log, id); strings.Contains(left, "Whispers") {
			t.Errorf("the log still has %.300s", left)
		}
		if got := n.changesText(id, 0, 3); got != "S3" {
			t.Errorf("changes of an erased room: %s", got)
		}
	})
}
