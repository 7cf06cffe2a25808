package eventlogtest

import (
	"context"
	"errors"
	"slices"
	"testing"

	"rotunda"
	"rotunda/control/eventlog"
)

// collectOrder runs Order from a revision until it has reported every room in want, and returns each room's latest sequence
// number.
func collectOrder(t *testing.T, log eventlog.Log, after uint64, want ...rotunda.RoomID) (upTo uint64, at map[rotunda.RoomID]uint64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	enough := errors.New("enough")
	at = map[rotunda.RoomID]uint64{}
	err := log.Order(ctx, after, func(now uint64, heads []eventlog.Head) error {
		if now < upTo {
			t.Errorf("revision %d after %d", now, upTo)
		}
		upTo = now
		for _, h := range heads {
			at[h.Room] = h.Position.Seq
		}
		for _, room := range want {
			if at[room] == 0 {
				return nil
			}
		}
		return enough
	})
	if !errors.Is(err, enough) {
		t.Fatalf("Order ended with %v after %v, want %v", err, at, want)
	}
	return upTo, at
}

func order(t *testing.T, log eventlog.Log) {
	a, b := Room(), Room()
	one := MustAppend(t, log, a, eventlog.Position{}, "a", "b")
	start, reported := collectOrder(t, log, eventlog.Newest)
	if len(reported) > 0 {
		t.Errorf("Order from Newest reported %v, want no heads", reported)
	}
	two := MustAppend(t, log, a, one, "c")
	MustAppend(t, log, b, eventlog.Position{}, "d")
	later, reported := collectOrder(t, log, start, a, b)
	if reported[a] != 3 || reported[b] != 1 || later <= start {
		t.Errorf("after revision %d: %v up to %d, want 3 and 1", start, reported, later)
	}
	if _, reported := collectOrder(t, log, later); reported[a] != 0 || reported[b] != 0 {
		t.Errorf("Order after revision %d reported earlier appends again: %v", later, reported)
	}
	MustAppend(t, log, a, two, "e")
	for _, w := range []struct {
		room          rotunda.RoomID
		revision, seq uint64
	}{{a, start, 2}, {a, later, 3}, {b, start, 0}, {b, later, 1}, {Room(), later, 0}} {
		wantAt(t, log, w.room, w.revision, w.seq, true)
	}
	if err := log.Order(t.Context(), later+1e9, func(uint64, []eventlog.Head) error { return nil }); !errors.Is(err, eventlog.ErrBroken) {
		t.Errorf("a revision that the log has not reached: %v, want ErrBroken", err)
	}
}

// orderLive checks that Order reports appends made while it runs.
func orderLive(t *testing.T, log eventlog.Log) {
	room := Room()
	var at eventlog.Position
	enough := errors.New("enough")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var seen []uint64
	err := log.Order(ctx, eventlog.Newest, func(_ uint64, heads []eventlog.Head) error {
		for _, h := range heads {
			if h.Room == room {
				seen = append(seen, h.Position.Seq)
			}
		}
		if len(seen) == 3 {
			return enough
		}
		if int(at.Seq) == len(seen) { // the previous append has been reported
			at = MustAppend(t, log, room, at, "more")
		}
		return nil
	})
	if !errors.Is(err, enough) || !slices.Equal(seen, []uint64{1, 2, 3}) {
		t.Errorf("Order reported %v and returned %v, want 1, 2, 3", seen, err)
	}
}

// orderCompacted checks At for a revision whose entries have since been compacted.
func orderCompacted(t *testing.T, log eventlog.Log) {
	room := Room()
	start, _ := collectOrder(t, log, eventlog.Newest)
	Compacted(t, log, room, 30, 20, 25)
	end, _ := collectOrder(t, log, start, room)
	wantAt(t, log, room, start, 20, false)
	wantAt(t, log, room, end, 30, true)
}

func wantAt(t *testing.T, log eventlog.Log, room rotunda.RoomID, revision, seq uint64, sure bool) {
	t.Helper()
	got, known, err := log.At(t.Context(), room, revision)
	if err != nil || got != seq || known != sure {
		t.Errorf("%s at revision %d: %d, sure %v, %v; want %d, %v", room, revision, got, known, err, seq, sure)
	}
}
