package feed

import (
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api/apitest"
	"rotunda/control/api/ranking"
	"rotunda/control/auth/token"
	"rotunda/control/live"
)

// recordedStream is a pipe that records what is written to it.
type recordedStream struct{ events []string }

func (r *recordedStream) write(b []byte, _ time.Duration) (int, error) {
	r.events = append(r.events, string(b))
	return len(b), nil
}

func TestEvacuator(t *testing.T) {
	self, lost := apitest.Member("self", "ap-south", rotunda.Alive, 0, 0), apitest.Member("lost", "us-east", rotunda.Dead, 0.09, 0)
	a := New(Config{Self: self, Across: func(nth int, _ rotunda.RoomID, to []rotunda.Member) []ranking.EdgeEntry {
		return ranking.Across(self, to, nth)
	}})
	a.SetLimits(1, 1, 3)
	feeds := map[rotunda.UserID]*recordedStream{}
	for user, id := range map[rotunda.UserID]rotunda.RoomID{"host": "cut", "listener": "cut", "other": "local"} {
		s, err := a.seats.take(string(user), token.Claims{User: user}, 0, nil, func() {})
		if err != nil {
			t.Fatal(err)
		}
		feeds[user] = &recordedStream{}
		a.seats.seatAt(s, newWriter(feeds[user], true, nil), id)
	}
	e, began := a.NewEvacuator(), time.Unix(2e9, 0)
	for _, step := range []struct {
		at              time.Duration
		host, listeners bool   // whether they are asked to move
		want            string // user>node for each event
	}{
		{0, true, false, "host>lost"},
		{time.Second, false, true, "listener>lost"},
		{5 * time.Second, false, true, ""},
		{6 * time.Second, false, true, "listener>lost"},
		{10 * time.Second, false, false, "host>self"},
		{16 * time.Second, false, false, "listener>self"},
		{time.Minute, false, false, ""},
	} {
		d := live.Departure{To: []rotunda.Member{lost}, Listeners: step.listeners, Stage: map[rotunda.UserID]bool{"host": step.host}}
		e.Due(began.Add(step.at), map[rotunda.RoomID]live.Departure{"cut": d}).Send(t.Context(), 0)
		var got []string
		for user, feed := range feeds {
			for _, event := range feed.events {
				_, node, _ := strings.Cut(event, `"node":"`)
				node, _, _ = strings.Cut(node, `"`)
				got = append(got, string(user)+">"+node)
			}
			feed.events = nil
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("after %v: %v, want %q", step.at, got, step.want)
		}
	}
}

func TestNoMoveEventWithoutNodes(t *testing.T) {
	if b := encodeMoveTo([]ranking.EdgeEntry{}); b != nil {
		t.Errorf("got %q, want no event", b)
	}
}
