package access_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

type fixture struct {
	*testing.T
	control  *control.Control
	registry *access.Registry
	state    *room.State
}

func newFixture(t *testing.T) *fixture {
	log := new(eventlog.Memory)
	c, users := apitest.Start(t, control.Config{Log: eventlog.RoomsOnly(log), Node: "n1"}, log)
	_, s, err := c.Create(t.Context(), room.Actor{User: "ada"}, room.Create{Title: "Tides"})
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{t, c, apitest.Access(t, c, users), s}
}

func (f *fixture) do(cmd room.Command) *room.State {
	f.Helper()
	s, err := f.control.Do(f.Context(), f.state.ID, room.Actor{User: "ada"}, cmd)
	if err != nil {
		f.Fatal(err)
	}
	synctest.Wait()
	return s
}

// open opens a lease for Bob in the state s. lost receives the reason for which it ends.
func (f *fixture) open(s *room.State, until time.Time) (lease *access.Lease, lost *error) {
	f.Helper()
	lease, err := f.registry.Open(s, access.Request{Transport: access.WHEP, Claims: token.Claims{User: "bob"}, Until: until})
	if err != nil {
		return nil, &err
	}
	f.Cleanup(lease.Close)
	synctest.Wait()
	lease.Bind(func(loss access.Loss) { err = loss.Err })
	return lease, &err
}

// A removal ends the access that was admitted before it, even if the registry learns of it only from a snapshot, or before
// the access is registered. It does not end later access.
func TestRemovalEndsEarlierAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.do(room.Remove{User: "bob"})
		after := f.do(room.Refresh{})
		_, inSnapshot := f.open(f.state, time.Time{})
		_, returned := f.open(after, time.Time{})
		_, overtaken := f.open(f.state, time.Time{})
		f.do(room.Refresh{})
		if !errors.Is(*inSnapshot, access.ErrRemoved) || !errors.Is(*overtaken, access.ErrRemoved) || *returned != nil {
			t.Errorf("the leases from before the removal ended with %v and %v, and the later one with %v", *inSnapshot, *overtaken, *returned)
		}
		time.Sleep(time.Millisecond)
		if f.do(room.Remove{User: "bob"}); !errors.Is(*returned, access.ErrRemoved) || f.registry.Holds(f.state.ID, "bob") {
			t.Errorf("after a second removal, the lease ended with %v, want ErrRemoved and no lease left", *returned)
		}
	})
}

func TestLeaseExpiresOrIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		until := time.Now().Add(time.Minute)
		_, expired := f.open(f.state, until)
		lease, closed := f.open(f.state, until)
		lease.Close()
		time.Sleep(time.Minute - 1)
		if synctest.Wait(); !f.registry.Holds(f.state.ID, "bob") {
			t.Error("the lease ended early")
		}
		time.Sleep(time.Nanosecond)
		if synctest.Wait(); !errors.Is(*expired, token.ErrExpired) || *closed != nil {
			t.Errorf("the open lease ended with %v and the closed one with %v, want ErrExpired and nothing", *expired, *closed)
		}
	})
}

func TestRemovedKeyEndsItsLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		_, lost := f.open(f.state, time.Time{})
		for _, want := range []error{nil, access.ErrKeyRemoved} {
			f.registry.SetTrust(func(token.Claims) bool { return want == nil })
			if synctest.Wait(); !errors.Is(*lost, want) {
				t.Errorf("the lease ended with %v, want %v", *lost, want)
			}
		}
	})
}

// A removal ends only the access of its user, and not that of the room's back end.
func TestWhoIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for claims, want := range map[token.Claims]error{
			{User: "bob"}: access.ErrRemoved, {User: "cyd"}: nil, {}: nil, {User: "bob", Room: f.state.ID, Manage: true}: nil,
		} {
			time.Sleep(time.Millisecond)
			lease, err := f.registry.Open(f.do(room.Refresh{}), access.Request{Transport: access.Captions, Claims: claims})
			if err != nil {
				t.Fatal(err)
			}
			if err := lease.Lost(control.Change{State: f.do(room.Remove{User: "bob"})}); !errors.Is(err, want) {
				t.Errorf("%+v: Lost = %v, want %v", claims, err, want)
			}
			lease.Close()
		}
	})
}
