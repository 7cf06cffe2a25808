package feed

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control"
	"rotunda/control/api/apitest"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

func TestBroadcastPausesOnlyWhileAudioIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := false
		g := &group{server: New(Config{AudioLate: func() bool { return late }}), readers: map[*reader]struct{}{}}
		for range 40 * writeBatch {
			g.readers[&reader{}] = struct{}{}
		}
		for _, c := range []struct {
			late        bool
			write, want time.Duration // the time for one reader, and for all pauses
		}{
			{false, 10 * time.Microsecond, 0},
			{true, 0, 0}, // most readers receive nothing when a hand is raised
			{true, 10 * time.Microsecond, latePause * (40*writeBatch - 1) * 10 * time.Microsecond},
			{true, time.Millisecond, 40 * latePauseMax},
		} {
			late = c.late
			began := time.Now()
			for range g.each {
				time.Sleep(c.write)
			}
			if paused := time.Since(began) - time.Duration(len(g.readers))*c.write; paused != c.want {
				t.Errorf("late audio: %v; with %v for each reader, the broadcast paused for %v, want %v", c.late, c.write, paused, c.want)
			}
		}
	})
}

func TestGroupEndsWithItsLastReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(eventlog.Memory)
		c, _ := apitest.Start(t, control.Config{Log: eventlog.RoomsOnly(log), Node: "n1"}, log)
		id, _, err := c.Create(t.Context(), room.Actor{User: "ada", Name: "Ada"}, room.Create{Title: "Tides", Node: "n1"})
		if err != nil {
			t.Fatal(err)
		}
		a := New(Config{Control: c})
		first, second := a.groups.acquire(t.Context(), a, id), a.groups.acquire(t.Context(), a, id)
		for i, g := range []*group{first, second} {
			a.groups.release(g)
			if synctest.Wait(); len(a.groups.byRoom) != 1-i || first.stopped != (i == 1) {
				t.Errorf("after %d of 2 readers left: %d groups, stopped: %t", i+1, len(a.groups.byRoom), first.stopped)
			}
		}
	})
}
