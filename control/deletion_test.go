package control

import (
	"bytes"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
)

// oneDeletion is the Deletions of a mesh in which only host1 can be deleted.
type oneDeletion struct{ at atomic.Pointer[time.Time] }

func (d *oneDeletion) Forgotten(u rotunda.UserID) (at, latest time.Time) {
	return d.ForgottenSince(time.Time{})[u], d.ForgottenSince(time.Time{})["host1"]
}

func (d *oneDeletion) ForgottenSince(since time.Time) map[rotunda.UserID]time.Time {
	if at := d.at.Load(); at != nil && at.After(since) {
		return map[rotunda.UserID]time.Time{"host1": *at}
	}
	return nil
}

func TestDeletionReachesTheArchive(t *testing.T) {
	bubble(t, func(t *testing.T, log *faulty) {
		deletions, kept := new(oneDeletion), Retention{Replays: room.Retention{Period: 30 * 24 * time.Hour}}
		n := startWith(t, Config{Log: log, Node: "n1", Retention: kept, Deletions: deletions}, func(m *maintenance) { m.endedListedMax = 0 })
		synctest.Wait()
		n.endRooms(rand.New(rand.NewPCG(1, 1)), 20)
		id, _, err := n.Create(t.Context(), room.Actor{User: "host1", Name: "Lovelace"}, room.Create{Title: "Tides", Record: true})
		check(t, err)
		n.do(id, room.Actor{User: "host1"}, room.End{})
		n.do(id, room.Actor{System: true}, room.MarkRecordingReady{})
		n.do(id, room.Actor{User: "host1"}, room.EditRecording{Access: new(room.AccessPublic)})
		found := func() int {
			ids, _ := n.allPages(lobby.Request{Query: lobby.NewQuery("", "lovelace", "").At(time.Now(), kept.Replays), Phase: room.Ended, Limit: 10}, func() {})
			return len(ids)
		}
		time.Sleep(finalizeAfter + 2*retainEvery + 2*idleMax)
		if len(n.Directory.Rooms()) > 0 || n.followers.peek(id) != nil || found() != 1 {
			t.Fatalf("want the room only in the archive; %d rooms are listed, and a search finds %d", len(n.Directory.Rooms()), found())
		}

		deletions.at.Store(new(time.Now()))
		time.Sleep(2 * deletionsEvery)
		if published, _ := n.Directory.PublishedBy(t.Context(), "host1"); found() > 0 || len(published) > 0 {
			t.Errorf("a search finds %d rooms, and %d replays are published", found(), len(published))
		}
		time.Sleep(finalizeAfter + 2*retainEvery)
		if bytes.Contains(archiveRows(t, log), []byte("Lovelace")) {
			t.Error("the archive still has the name")
		}
	})
}
