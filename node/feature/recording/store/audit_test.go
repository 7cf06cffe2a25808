package store

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// editRoom changes what the log tells a store about the room.
func editRoom(s *Store, edit func(*Room)) {
	read := s.cfg.Room
	s.cfg.Room = func(ctx context.Context, id rotunda.RoomID) (Room, error) {
		r, err := read(ctx, id)
		edit(&r)
		return r, err
	}
}

func TestDamageOnEveryHolderIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		damaged map[rotunda.NodeID]rotunda.SSRC
		state   string
		lost    int
	}{
		"one holder":       {map[rotunda.NodeID]rotunda.SSRC{"a": 1}, "ok", 0},
		"different places": {map[rotunda.NodeID]rotunda.SSRC{"a": 1, "b": 2}, "ok", 0},
		"the same place":   {map[rotunda.NodeID]rotunda.SSRC{"a": 1, "b": 1}, "damaged", 1},
	} {
		t.Run(name, func(t *testing.T) {
			m := newCluster(t, "a", "b")
			m.speak(1, "a", "b")
			m.speak(2, "a", "b")
			m.log.ended = true
			m.maintain()
			for node, ssrc := range c.damaged {
				d := m.stores[node].disk
				segments, err := d.scanSpeaker(testRoom, ssrc)
				must(t, errors.Join(err, damages["corrupted"](d.path(testRoom, segments[0].segmentInfo))))
				d.scrub(time.Now().Add(time.Hour), testRoom)
			}
			m.maintain()
			m.maintain()
			a := m.stores["a"]
			if a.Lost() != c.lost || m.stores["b"].Lost() != c.lost || m.state() != c.state {
				t.Fatalf("%d and %d recordings are lost in the state %s, want %d and %s", a.Lost(), m.stores["b"].Lost(), m.state(), c.lost, c.state)
			}
			editRoom(a, func(r *Room) { r.Cuts = room.Cuts{{From: began.Add(-time.Second), Until: began.Add(time.Second)}} })
			if a.Audit(t.Context(), time.Now(), nil); a.Lost() != 0 {
				t.Error("the problem remains after the gap was cut")
			}
		})
	}
}

// Recordings of earlier releases have no runs, so only their measured length shows the loss.
func TestMissingDirectoryIsReported(t *testing.T) {
	c := newCluster(t, "a")
	spoken := c.speak(1, "a")
	c.log.ended = true
	dir, now := c.stores["a"].cfg.Dir, time.Now()
	must(t, os.Rename(dir, dir+"-unmounted"))
	a := c.start("a")
	editRoom(a, func(r *Room) { r.HadAudio = true })
	a.Audit(t.Context(), now, []rotunda.RoomID{testRoom})
	if _, err := a.File(t.Context(), testRoom, ""); !errors.Is(err, ErrUnavailable) || a.Lost() != 1 || c.state() != "unavailable" {
		t.Errorf("File returns %v, %d recordings are lost, and the state is %s", err, a.Lost(), c.state())
	}
	must(t, errors.Join(os.RemoveAll(dir), os.Rename(dir+"-unmounted", dir)))
	if a.Audit(t.Context(), now.Add(reauditEvery), []rotunda.RoomID{testRoom}); a.Lost() != 0 {
		t.Error("the problem remains after the directory has returned")
	}
	c.expect("a", true, spoken)
}
