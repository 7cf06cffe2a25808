package audience

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/node/rooms/presence"
)

// A busy room with bad audio and all reactions still reports its questions.
func TestBusyRoomReportsEverything(t *testing.T) {
	parts := [][]byte{presence.Summary{Questions: 5}.Encode()}
	for i, emoji := range live.Reactions {
		part := presence.Summary{
			Listeners: 1000, Reactions: map[string]int{emoji: 50}, Counts: map[string]int{fmt.Sprint("cause ", i): 3},
			PoorUplinks: []rotunda.SSRC{rotunda.SSRC(4e9 + i), rotunda.SSRC(3e9 + i)}, Reactors: []presence.Reactor{{User: "eve", Emoji: emoji}},
		}
		for j := range presence.RosterMax {
			part.Roster = append(part.Roster, presence.Person{User: rotunda.UserID(fmt.Sprintf("g_%020d", i*100+j)), Name: "A listener"})
		}
		parts = append(parts, part.Encode())
	}
	sum, err := presence.Decode(MergeAggregates(parts))
	if err != nil || sum.Questions != 5 || len(sum.Reactions) != 8 || len(sum.Counts) != 8 || len(sum.PoorUplinks) != 16 || len(sum.ReactedBy()) != 8 {
		t.Errorf("got %+v, %v; want 5 questions, 8 reactions with their user, 8 counts and 16 poor uplinks", sum, err)
	}
	if view := string(newPresenceView(sum, nil, 0).full()); !strings.Contains(view, `"questions":5,`) {
		t.Errorf("clients receive %s, want 5 questions", view)
	}
}

func TestPresenceView(t *testing.T) {
	ada := []presence.Person{{User: "ada", Name: "Ada"}}
	applause := func(users ...rotunda.UserID) presence.Summary {
		s := presence.Summary{Reactions: map[string]int{"👏": len(users)}}
		for _, u := range users {
			s.Reactors = append(s.Reactors, presence.Reactor{User: u, Emoji: "👏"})
		}
		return s
	}
	for _, c := range []struct {
		before, after presence.Summary
		names         map[rotunda.UserID]string
		want          string
		counts        bool
	}{
		{after: presence.Summary{Listeners: 3, Roster: ada}, want: `{"listeners":3,"roster":[{"user":"ada","name":"Ada"}]}`},
		{before: presence.Summary{Listeners: 3, Roster: ada}, after: presence.Summary{Listeners: 4, Joined: 1, Roster: ada}, want: `{"listeners":4,"joined":1}`, counts: true},
		{before: presence.Summary{Roster: ada}, after: presence.Summary{Roster: ada}, names: map[rotunda.UserID]string{"ada": "</Ada>"}, want: `{"names":{"ada":"\u003c/Ada\u003e"}}`},
		{after: applause("eve", "bob"), want: `{"reactions":{"👏":2},"reactedBy":{"👏":["bob","eve"]}}`},
		{after: applause("a", "b", "c", "d"), want: `{"reactions":{"👏":4}}`},
		{after: presence.Summary{PoorUplinks: []rotunda.SSRC{7, 4000000000}, Counts: map[string]int{"x": 1}}, want: `{"poorUplinks":[7,4000000000]}`},
		{before: presence.Summary{PoorUplinks: []rotunda.SSRC{7}}, want: `{"poorUplinks":[]}`},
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
		r := roomWithFollowers(0, 0)
		sum := presence.Summary{Listeners: 3000, Reactions: map[string]int{}, Roster: []presence.Person{{User: "ada", Name: "Ada"}}}
		ctx, cancel := context.WithCancel(t.Context())
		var sent []string
		var at []time.Duration
		began, done := time.Now(), make(chan error, 1)
		go func() {
			done <- r.Changes(ctx, func(change json.RawMessage) error {
				sent, at = append(sent, string(change)), append(at, time.Since(began))
				return nil
			})
		}()
		for i := range 100 { // ten seconds
			if i == 55 {
				sum.Reactions = map[string]int{"👏": 1}
			}
			sum.Listeners++
			r.receive(sum.Encode())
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
