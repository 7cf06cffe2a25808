package rooms

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/node/rooms/presence"
)

// connecting is a media session that connects when its channel is closed.
type connecting struct {
	output
	up chan struct{}
}

func (c connecting) Connected() <-chan struct{} { return c.up }

func TestAUserWhoNeverConnectsIsNotListed(t *testing.T) {
	r := serverWithFollowers(0, 0)
	r.present.attend(live.Attendee{User: "bob", Name: "Bob"})
	session := connecting{up: make(chan struct{})}
	players := []*player{newPlayer("bob", "Bob", session, r.receivers.floor)}
	now := time.Now()
	want := func(when string, counted, listed int) {
		t.Helper()
		users, _ := r.present.unconnected.update(now, players)
		r.present.update(now, users, func(rotunda.UserID) bool { return false }, map[rotunda.UserID]bool{"bob": true}, time.Time{}, presence.Summary{})
		sample := r.present.roster(func(rotunda.UserID) bool { return false })
		list := slices.Collect(r.candidates(nil, r.listening()))
		if len(users) != counted || len(sample) != listed || len(list) != listed {
			t.Fatalf("%s: counted %d, in the sample %d, in the list %d; want %d, %d, %d", when, len(users), len(sample), len(list), counted, listed, listed)
		}
	}
	for range 3 { // occasional retries beside the HTTP stream
		want("an occasional retry", 0, 1)
		now = now.Add(unconnectedMax)
	}
	for end := now.Add(unconnectedMax); !now.After(end); now = now.Add(15 * time.Second) {
		want("the first minute of retries", 0, 1)
	}
	want("after a minute of retries", 0, 0)
	close(session.up)
	want("connected", 1, 1)
}
