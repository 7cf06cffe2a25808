package control

import (
	"math/rand/v2"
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
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, Retention: Retention{Replays: room.Retention{Period: kept}}})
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
			if _, listed := n.Directory.Room(deleted); listed || len(n.Directory.Rooms()) != step.rooms {
				t.Errorf("after %v the directory has %+v, want %d recorded rooms", step.after, n.Directory.Rooms(), step.rooms)
			}
		}
	})
}

// A kept replay stays in the archive, and counts towards its owner's storage there.
func TestKeptReplaysStayInTheArchive(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		var skew atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		retention := Retention{Record: 1000 * lobby.EndedFor, Replays: room.Retention{Period: lobby.EndedFor}}
		n := startWith(t, Config{Log: log, Node: "n1", Now: now, Retention: retention})
		synctest.Wait()
		id := n.create("Kept")
		for _, cmd := range []room.Command{room.Record{}, room.End{}, room.EditRecording{Access: new(room.AccessPublic)}, room.KeepRecording{Bytes: 7}} {
			n.do(id, ada, cmd)
		}
		n.do(id, room.Actor{System: true}, room.MarkRecordingReady{})
		time.Sleep(time.Second)
		n.endRooms(rand.New(rand.NewPCG(1, 1)), listedInTests)
		time.Sleep(finalizeAfter + 2*retainEvery)
		skew.Store(int64(53 * lobby.EndedFor))
		time.Sleep(2 * retainEvery)
		_, listed := n.Directory.Room(id)
		_, found := n.Directory.Find(t.Context(), id)
		if used, err := n.Directory.KeptBytes(t.Context(), "ada", "", false); listed || !found || used != 7 || err != nil {
			t.Errorf("a year later: in the directory: %v, found: %v, %d bytes, %v; want 7 bytes in the archive", listed, found, used, err)
		}
	})
}
