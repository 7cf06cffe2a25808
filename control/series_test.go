package control

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// createWeekly creates a weekly room that starts in an hour.
func (n *node) createWeekly(cmd room.Create) rotunda.RoomID {
	n.t.Helper()
	cmd.Title, cmd.StartsAt = "Tides", new(time.Now().Add(time.Hour))
	cmd.Repeat = room.SetRepeat{Rule: room.Weekly, TimeZone: "UTC", Seed: "secret"}
	id, _, err := n.Create(n.t.Context(), ada, cmd)
	if err != nil {
		n.t.Fatal(err)
	}
	synctest.Wait()
	return id
}

// wantSuccessor checks that the directory has exactly two rooms, and that the ended room first links to the other.
func (n *node) wantSuccessor(first rotunda.RoomID) {
	n.t.Helper()
	s := n.get(first)
	next, err := n.CurrentOccurrence(n.t.Context(), s)
	if rooms := n.Directory.Rooms(); err != nil || next == nil || len(rooms) != 2 || s.AwaitsNext() {
		n.t.Fatalf("next = %v, %v; rooms: %+v", next, err, rooms)
	}
	if got := next.Details.StartsAt.Sub(s.Details.StartsAt); got != 7*24*time.Hour || next.ID.Private() != first.Private() || next.ID.Fenced() != first.Fenced() {
		n.t.Errorf("%s follows %s after %v", next.ID, first, got)
	}
}

// TestNextOccurrenceIsCreatedOnce stops the node that ended an occurrence at each of its two later writes.
func TestNextOccurrenceIsCreatedOnce(t *testing.T) {
	for _, restricted := range []bool{false, true} {
		for _, fault := range []struct {
			write int32 // 1 ends the room, 2 creates the next one, 3 links to it
			kept  bool
		}{{4, false}, {2, false}, {2, true}, {3, false}, {3, true}} {
			t.Run(fmt.Sprintf("restricted=%v/%+v", restricted, fault), func(t *testing.T) {
				bubble(t, func(t *testing.T, log *faulty) {
					keys, keyLog := regionKeys{}, new(eventlog.Memory)
					run := func(name rotunda.NodeID) *node {
						return startWith(t, Config{Log: log, Node: name, Region: "eu", Fence: keys.ring(t, keyLog, "eu")})
					}
					var cmd room.Create
					if restricted {
						cmd.Fence, cmd.Admission.Visibility = rotunda.Fence{"eu"}, new(room.Private)
					}
					dying, others := run("n1"), []*node{run("n2"), run("n3")}
					id := dying.createWeekly(cmd)
					var writes atomic.Int32
					log.onAppend(func(ctx context.Context, id rotunda.RoomID, b eventlog.Batch) (bool, error) {
						n := writes.Add(1)
						if n == fault.write && fault.kept {
							_, _ = log.Log.Append(ctx, id, b) // a failure shows as a missing room
						}
						if n >= fault.write {
							<-ctx.Done()
						}
						return n >= fault.write, eventlog.ErrUnknown
					})
					dying.do(id, ada, room.End{})
					synctest.Wait()
					if fault.write == 4 {
						dying.wantSuccessor(id) // without a fault, no time passes
					}
					dying.stop()
					log.onAppend(nil)
					time.Sleep(2 * seriesEvery)
					for _, n := range others {
						n.wantSuccessor(id)
					}
				})
			})
		}
	}
}

// An older node that ends an occurrence writes a summary without the schedule and without the field cancelled.
func TestSeriesSurvivesAnOlderNode(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := start(t, log, "n1")
		id := n.createWeekly(room.Create{})
		event, _ := json.Marshal(room.Event{Seq: 3, At: time.Now(), By: "ada", Body: room.EventEnded{}})
		summary, _ := json.Marshal(room.Summary{State: room.Ended, Host: "ada", EndedAt: new(time.Now())})
		b := eventlog.Batch{After: headOf(t, log, id), Records: []eventlog.Record{{ID: "older", Data: event}}, Summary: summary}
		if _, err := log.Append(t.Context(), id, b); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if s, _ := n.Directory.Room(id); !s.Cancelled {
			t.Errorf("summary = %+v, want a cancelled room", s)
		}
		time.Sleep(finalizeAfter + 2*retainEvery)
		n.wantSuccessor(id)
	})
}

func TestSeriesOfAGoneUserStops(t *testing.T) {
	for _, live := range []bool{false, true} {
		bubble(t, func(t *testing.T, log *faulty) {
			var gone atomic.Bool
			n := startWith(t, Config{Log: log, Node: "n1", UserGone: func(u rotunda.UserID, _ time.Time) bool { return u == "ada" && gone.Load() }})
			id := n.createWeekly(room.Create{})
			gone.Store(true)
			if live {
				n.do(id, ada, room.Start{})
				n.do(id, ada, room.End{})
			}
			time.Sleep(2 * seriesEvery)
			if s := n.get(id); s.Phase != room.Ended || s.Cancelled() == live || s.Series.Active() || len(n.Directory.Rooms()) != 1 {
				t.Errorf("live = %v: rooms = %+v", live, n.Directory.Rooms())
			}
		})
	}
}

func TestOldLinkFindsTheCurrentOccurrence(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		n := start(t, log, "n1")
		first := n.createWeekly(room.Create{})
		current := first
		for range 10 {
			n.do(current, ada, room.End{})
			synctest.Wait()
			current = n.get(current).Series.Next
		}
		time.Sleep(finalizeAfter + 2*retainEvery) // the ended rooms are compacted
		late := start(t, log, "n2")
		synctest.Wait()
		if next, err := late.CurrentOccurrence(t.Context(), late.get(first)); err != nil || next == nil || next.ID != current {
			t.Errorf("CurrentOccurrence = %v, %v; want %s", next, err, current)
		}
	})
}
