package meshtest

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// deadlineSlack is how much a room's deadline may differ from its time in a mesh without faults.
const deadlineSlack = 3 * time.Second

// openQuietRoom starts a room without audio, whose host keeps dropping out. A speaker must stand in after the room's hold, and not earlier.
func (s *story) openQuietRoom(g *group) (end func()) {
	host, heir := s.users["absent"].At(s.anyServer(s.random).Node()), s.users["heir"].At(s.anyServer(s.random).Node())
	id := host.CreateRoom()
	heir.JoinStage(id, host)
	s.printLog(id)
	watch := func(ctx context.Context, u *User, at *storyServer, length time.Duration) {
		ctx, cancel := context.WithTimeout(ctx, length)
		defer cancel()
		_ = u.At(at.Node()).Watch(ctx, id, api.Events{Changed: func(room.View) (bool, error) { return true, nil }}) // faults end feeds
	}
	g.start(func(ctx context.Context, r *rand.Rand) {
		for wait.Sleep(ctx, 100*time.Millisecond) {
			watch(ctx, heir, s.anyServer(r), time.Minute)
		}
	})
	g.start(func(ctx context.Context, r *rand.Rand) {
		for ok := true; ok; ok = wait.Sleep(ctx, between(r, 10*time.Second, 45*time.Second)) {
			watch(ctx, host, s.anyServer(r), between(r, 2*time.Second, 10*time.Second))
		}
	})
	g.start(func(ctx context.Context, _ *rand.Rand) { s.checkHold(ctx, id, host.User) })
	return func() { s.endRoom(id, host, heir) }
}

// checkHold reads a room's log as it grows, and times the host's absences with a clock that is right.
func (s *story) checkHold(ctx context.Context, id rotunda.RoomID, host rotunda.UserID) {
	state, log := room.New(id), s.Log()
	var position eventlog.Position
	var away time.Time // when the log recorded the absence of the host; zero while the host is present or replaced
	for wait.Sleep(ctx, PollEvery) {
		entries, end, err := log.Read(context.WithoutCancel(ctx), id, position, 1000)
		if position = end; err != nil {
			s.t.Errorf("read the quiet room: %v", err)
			return
		}
		hold := state.Details.Policy.HostHold.Duration()
		for _, entry := range entries {
			var e room.Event
			if err := json.Unmarshal(entry.Data, &e); err != nil {
				s.t.Errorf("entry %d of the quiet room: %v", entry.Seq, err)
				return
			}
			state.Apply(e)
			p, _ := state.Participant(host)
			switch waiting := state.Host == host && state.HeldSince.IsZero(); {
			case !waiting && !away.IsZero() && time.Since(away) < hold-deadlineSlack && !s.mayHaveLostTime(away):
				s.t.Errorf("%s: the host of the quiet room lost it after %v, want %v", clock(time.Now()), time.Since(away), hold)
				return
			case !waiting || p.Away.IsZero():
				away = time.Time{}
			case away.IsZero():
				away = time.Now()
			}
		}
		if !away.IsZero() && time.Since(away) > hold+deadlineSlack && !s.isDisturbed(away, unreachable|logDown) {
			s.t.Errorf("%s: the host of the quiet room has no stand-in after %v, want %v", clock(time.Now()), time.Since(away), hold)
			return
		}
	}
}

// mayHaveLostTime reports whether a node may have started or rejoined since from while a clock was wrong. A monotonic clock does not
// outlast a process, so such a node can only trust the time of day.
func (s *story) mayHaveLostTime(from time.Time) bool {
	return s.isDisturbed(from, clockWrong) && s.isDisturbed(from, unreachable)
}
