package audience

import (
	"slices"
	"testing"
	"time"

	"rotunda/control/live"
)

func TestAUserWhoNeverConnectsIsNotListed(t *testing.T) {
	r := roomWithFollowers(0, 0)
	r.Attend(live.Attendee{User: "bob", Name: "Bob"})
	sessions := playing("bob")
	sessions.Players[0].Connected = false
	now := time.Now()
	want := func(when string, counted, listed int) {
		t.Helper()
		own, _ := r.summarize(now, sessions)
		list := slices.Collect(r.candidates(r.state.Load(), r.listening()))
		if own.Listeners != counted || len(own.Roster) != counted || len(list) != listed {
			t.Fatalf("%s: counted %d, in the sample %d, in the list %d; want %d, %d, %d", when, own.Listeners, len(own.Roster), len(list), counted, counted, listed)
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
	sessions.Players[0].Connected = true
	want("connected", 1, 1)
}
