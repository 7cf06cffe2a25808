package control

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// A recorded room stays in the directory until its recording expires, whoever may play it.
func TestRecordedRoomsStayInTheDirectory(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		const kept = 30 * 24 * time.Hour
		var skew atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, Retention: Retention{Replays: kept}})
		synctest.Wait()
		public, link, deleted := n.create("Public"), n.create("Link"), n.create("Deleted")
		for _, id := range []rotunda.RoomID{public, link, deleted} {
			n.do(id, ada, room.Record{})
			n.do(id, ada, room.End{})
		}
		n.do(public, ada, room.EditRecording{Access: new(room.AccessPublic)})
		n.do(deleted, ada, room.DeleteRecording{})
		for _, step := range []struct {
			after time.Duration
			rooms int
		}{{lobby.EndedFor + retireSpread, 2}, {kept, 0}} {
			skew.Store(int64(step.after))
			time.Sleep(2 * tidyEvery)
			if _, listed := n.Room(deleted); listed || len(n.Rooms()) != step.rooms {
				t.Errorf("after %v the directory has %+v, want %d recorded rooms", step.after, n.Rooms(), step.rooms)
			}
		}
	})
}
