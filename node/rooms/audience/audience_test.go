package audience

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// fakeServer is a Server whose sessions come from a function.
type fakeServer func() Sessions

func (f fakeServer) Sessions() Sessions         { return f() }
func (fakeServer) Answer([]byte) ([]byte, bool) { return nil, false }
func (fakeServer) Retain() func()               { return func() {} }

// roomWithFollowers returns a live room with n followers of its events, numbered from first. It has no mesh.
func roomWithFollowers(first, n int) *Room {
	cfg := &Config{Node: "us-1", Profile: func(rotunda.UserID) (people.Profile, bool) { return people.Profile{}, false }}
	r, state := New("r", cfg, fakeServer(func() Sessions { return Sessions{} })), room.New("r")
	state.Phase, state.Home, state.Host = room.Live, cfg.Node, "ada"
	r.SetState(state)
	for i := first; i < first+n; i++ {
		r.Attend(live.Attendee{User: rotunda.UserID(fmt.Sprintf("g_%08x", uint32(i)*2654435761)), Name: fmt.Sprint("Guest ", i)})
	}
	return r
}

// playing returns a connected player for each user.
func playing(users ...rotunda.UserID) (s Sessions) {
	for _, u := range users {
		s.Players = append(s.Players, Player{User: u, Holder: presence.Named{User: u}, Connected: true})
	}
	return s
}

// The room is locked and a follower arrives while a report copies the sessions. The report must apply the lock to that follower.
func TestLockDuringReport(t *testing.T) {
	r := roomWithFollowers(0, 0)
	r.server = fakeServer(func() Sessions {
		locked := r.state.Load().Clone()
		locked.Apply(room.Event{Seq: locked.Seq + 1, At: time.Now().Add(-time.Second), Body: room.EventLocked{}})
		r.SetState(locked)
		r.Attend(live.Attendee{User: "eve"})
		return playing("bob")
	})
	r.report(time.Now())
	if bob, eve := r.stays["bob"].inside, r.stays["eve"].inside; !bob || eve {
		t.Errorf("inside: the listener %t, the late follower %t; want only the listener", bob, eve)
	}
}

// A report reads the sessions only after a change, or after recomputeEvery. It does not lose a change that happens meanwhile.
func TestReportFollowsChanges(t *testing.T) {
	r, now, reads := roomWithFollowers(0, 0), time.Now(), 0
	r.server = fakeServer(func() Sessions {
		if reads++; reads == 1 {
			r.SessionsChanged()
		}
		return Sessions{}
	})
	for i, want := range []int{1, 2, 2} {
		if r.report(now); reads != want {
			t.Fatalf("after report %d: %d reads, want %d", i+1, reads, want)
		}
	}
	if r.report(now.Add(recomputeEvery)); reads != 3 {
		t.Errorf("after recomputeEvery: %d reads, want 3", reads)
	}
}

// A late UpdateRoot must not publish the presence stream, because nothing would close it.
func TestClosedRoomStaysOutOfTheTree(t *testing.T) {
	r := roomWithFollowers(0, 0)
	r.Close()
	r.UpdateRoot()
	if root, sub := r.tree.current(); root != "" || sub != nil {
		t.Errorf("the closed room joined the tree of %q", root)
	}
}
