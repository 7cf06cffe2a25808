package rooms

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/rooms/presence"
)

func TestPresenceView(t *testing.T) {
	ada := []presence.Person{{User: "ada", Name: "Ada"}}
	for _, c := range []struct {
		before, after presence.Summary
		names         map[rotunda.UserID]string
		want          string
		counts        bool
	}{
		{after: presence.Summary{Listeners: 3, Roster: ada}, want: `{"listeners":3,"roster":[{"user":"ada","name":"Ada"}]}`},
		{before: presence.Summary{Listeners: 3, Roster: ada}, after: presence.Summary{Listeners: 4, Joined: 1, Roster: ada}, want: `{"listeners":4,"joined":1}`, counts: true},
		{before: presence.Summary{Roster: ada}, after: presence.Summary{Roster: ada}, names: map[rotunda.UserID]string{"ada": "</Ada>"}, want: `{"names":{"ada":"\u003c/Ada\u003e"}}`},
		{after: presence.Summary{Reactions: map[string]int{"👏": 2, reactorKind("eve", "👏"): 1, reactorKind("bob", "👏"): 1}}, want: `{"reactions":{"👏":2},"reactedBy":{"👏":["bob","eve"]}}`},
		{after: presence.Summary{Reactions: map[string]int{"👏": 4, reactorKind("a", "👏"): 1, reactorKind("b", "👏"): 1, reactorKind("c", "👏"): 1, reactorKind("d", "👏"): 1}}, want: `{"reactions":{"👏":4}}`},
		{after: presence.Summary{Reactions: map[string]int{"👏": 1, poorKind(4000000000): 1, poorKind(7): 2, poorPrefix + "x": 1}}, want: `{"reactions":{"👏":1},"poorUplinks":[7,4000000000]}`},
		{before: presence.Summary{Reactions: map[string]int{poorKind(7): 1}}, want: `{"poorUplinks":[]}`},
		{},
	} {
		got, counts := newPresenceView(c.after, c.names, 0).diff(newPresenceView(c.before, nil, 0))
		if string(got) != c.want || counts != c.counts {
			t.Errorf("got %s, only counts = %t; want %s, %t", got, counts, c.want, c.counts)
		}
	}
	if got, _ := newPresenceView(presence.Summary{}, nil, 7).diff(newPresenceView(presence.Summary{}, nil, 6)); string(got) != `{"profiles":7}` {
		t.Errorf("after a profile change: got %s, want only the profiles field", got)
	}
	if got := string(newPresenceView(presence.Summary{Reactions: map[string]int{}, Roster: ada[:0]}, nil, 0).full()); got != `{"listeners":0,"joined":0,"reactions":{},"roster":[]}` {
		t.Errorf("full view of an empty room: got %s, want the first four fields", got)
	}
}

// While ten users a second join a large room, followers receive only a small update of the counts every two seconds.
// Reactions still reach them immediately.
func TestChangesSendOnlyDeltas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &server{id: "k3", refs: 1}
		r.present = newRoomPresence(r)
		rs := &Rooms{served: map[rotunda.RoomID]*server{"k3": r}}
		sum := presence.Summary{Listeners: 3000, Reactions: map[string]int{}, Roster: []presence.Person{{User: "ada", Name: "Ada"}}}
		ctx, cancel := context.WithCancel(t.Context())
		var sent []string
		var at []time.Duration
		began, done := time.Now(), make(chan error, 1)
		go func() {
			done <- rs.Changes(ctx, "k3", func(change json.RawMessage) error {
				sent, at = append(sent, string(change)), append(at, time.Since(began))
				return nil
			})
		}()
		for i := range 100 { // ten seconds
			if i == 55 {
				sum.Reactions = map[string]int{"👏": 1}
			}
			sum.Listeners++
			r.present.receive(sum.Encode())
			time.Sleep(100 * time.Millisecond)
		}
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		bytes, reaction := 0, time.Duration(0)
		for i, change := range sent[1:] {
			bytes += len(change)
			if reaction == 0 && len(change) > len(`{"listeners":3055}`) {
				reaction = at[i+1]
			}
		}
		if len(sent) != 6 || bytes > 150 || reaction != 5500*time.Millisecond {
			t.Errorf("got %d changes of %d bytes and the reaction after %v, want 6, at most 150 and 5.5s: %q", len(sent), bytes, reaction, sent)
		}
	})
}
