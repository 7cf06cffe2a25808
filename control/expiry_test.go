package control

import (
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/control/atomicfile"
	"rotunda/control/expiry"
	"rotunda/control/room"
)

// A leap of the clock neither erases an ended room, nor unlists it, nor cancels a scheduled one.
func TestLeapDestroysNoRoom(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var leap atomic.Int64
		now, keep := func() time.Time { return time.Now().Add(time.Duration(leap.Load())) }, Retention{Keep: 30 * expiry.Grace}
		clock := expiry.Open(expiry.Config{
			Wall: now, Retention: keep, File: filepath.Join(t.TempDir(), "clock.json"), Disk: new(atomicfile.Disk), Logger: slog.New(slog.DiscardHandler),
		})
		time.Sleep(expiry.Grace)
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, Retention: keep, Expiry: clock})
		ended := n.create("Ended")
		n.do(ended, ada, room.End{})
		scheduled, _, err := n.Create(t.Context(), ada, room.Create{Title: "Scheduled", Node: "n1", StartsAt: new(time.Now().Add(expiry.Grace))})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(finalizeAfter / 2)
		if got := n.WouldExpire(t.Context(), Retention{Keep: time.Second}); got != (expiry.Loss{Rooms: 1}) {
			t.Errorf("before the room is compacted, a shorter period would expire %+v, want one room", got)
		}
		time.Sleep(2 * finalizeAfter)
		if got := n.WouldExpire(t.Context(), Retention{Keep: time.Minute}); got != (expiry.Loss{Rooms: 1}) {
			t.Errorf("a shorter period would expire %+v, want one room", got)
		}
		if got := n.WouldExpire(t.Context(), Retention{}); !got.None() {
			t.Errorf("an unlimited period would expire %v", got)
		}
		leap.Store(int64(60 * expiry.Grace))
		time.Sleep(2*visitEvery + tidyEvery)
		leap.Store(0)
		if _, listed := n.Directory.Room(ended); !listed || !n.get(ended).Erased.At.IsZero() || n.get(scheduled).Phase != room.Scheduled {
			t.Errorf("the ended room is listed: %v, and erased at %v; the scheduled room is %v", listed, n.get(ended).Erased.At, n.get(scheduled).Phase)
		}
	})
}

// A room that ends while the clock is far behind keeps its retention period.
func TestBackwardJumpShortensNoPeriod(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var jump atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(jump.Load())) }
		keep := Retention{Keep: 30 * expiry.Grace, Replays: room.Retention{Period: 30 * expiry.Grace}}
		clock := expiry.Open(expiry.Config{
			Wall: now, Retention: keep, File: filepath.Join(t.TempDir(), "clock.json"), Disk: new(atomicfile.Disk), Logger: slog.New(slog.DiscardHandler),
		})
		opened := time.Now()
		time.Sleep(expiry.Grace)
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, Retention: keep, Expiry: clock})
		id := n.create("Tides")
		jump.Store(int64(-60 * expiry.Grace))
		n.do(id, ada, room.End{})
		if got := clock.Stamp(now()); !got.Equal(opened) {
			t.Errorf("a replay would be unpublished at %v, want the clock's stored reading, %v", got, opened)
		}
		jump.Store(0)
		if _, due := clock.Horizon().Erasure(n.get(id)); due || n.get(id).RecordingExpired(now(), keep.Replays) {
			t.Errorf("the room or its recording has expired; its period starts at %v", n.get(id).RetainedFrom())
		}
	})
}

// A node acts on no deadline before it has compared its clock with the other nodes.
func TestNoDeadlineByAnUnknownClock(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var ahead atomic.Int64
		var known atomic.Bool
		now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, ClockKnown: known.Load})
		id, _, err := n.Create(t.Context(), ada, room.Create{Title: "Scheduled", Node: "n1", StartsAt: new(time.Now().Add(time.Hour))})
		if err != nil {
			t.Fatal(err)
		}
		ahead.Store(int64(2 * room.UnstartedMax))
		for _, want := range []room.Phase{room.Scheduled, room.Ended} {
			n.get(id) // the node follows the room for a while
			time.Sleep(dueLate + dueSpread + dueAgain)
			if got := n.get(id).Phase; got != want {
				t.Errorf("with a known clock (%t), the room is %v, want %v", known.Load(), got, want)
			}
			known.Store(true)
		}
	})
}

// The only node's time of day steps while the room waits for its host. The hold neither shrinks nor grows.
func TestDeadlineOutlastsAStepOfTheClock(t *testing.T) {
	for _, step := range []time.Duration{time.Minute, -time.Minute, 2 * time.Hour, -2 * time.Hour} {
		bubble(t, func(t *testing.T, log *faulty) {
			var offset atomic.Int64
			n := startWith(t, Config{Log: log, Node: "n1", Now: func() time.Time { return time.Now().Round(0).Add(time.Duration(offset.Load())) }})
			id, _, err := n.Create(t.Context(), ada, room.Create{Title: "Live", Node: "n1"})
			for _, cmd := range []room.Command{room.Present{User: ada.User, Node: "n1"}, room.Absent{User: ada.User, Node: "n1"}} {
				if err == nil {
					_, err = n.Do(t.Context(), id, room.Actor{System: true}, cmd)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			away, hold := time.Now(), n.get(id).Details.Policy.HostHold.Duration()
			time.Sleep(time.Second)
			offset.Store(int64(step))
			for n.get(id).HeldSince.IsZero() && time.Since(away) < 2*hold {
				time.Sleep(dueEvery)
			}
			if took := time.Since(away); took < hold || took > hold+time.Second {
				t.Errorf("with a step of %v, the room waited %v for its host, want %v", step, took, hold)
			}
		})
	}
}

// A node that loads a room after the clocks have stepped cannot tell how long the host has been gone.
func TestLateFollowerLeavesADeadlineAlone(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var offset atomic.Int64
		now := func() time.Time { return time.Now().Round(0).Add(time.Duration(offset.Load())) }
		home, late := startWith(t, Config{Log: log, Node: "n1", Now: now}), startWith(t, Config{Log: log, Node: "n2", Now: now})
		id, _, err := home.Create(t.Context(), ada, room.Create{Title: "Live", Node: "n1"})
		for _, cmd := range []room.Command{room.Present{User: ada.User, Node: "n1"}, room.Absent{User: ada.User, Node: "n1"}} {
			if err == nil {
				_, err = home.Do(t.Context(), id, room.Actor{System: true}, cmd)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		offset.Store(int64(time.Minute))
		late.get(id)
		time.Sleep(2 * (dueLate + dueSpread))
		if held := late.get(id).HeldSince; !held.IsZero() {
			t.Errorf("the room gave up on its host at %v, before the hold had passed", held)
		}
	})
}
