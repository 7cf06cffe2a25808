package rooms

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/rooms/desired"
)

// If a user is muted and quickly unmuted again, the packets after the unmute do not count toward the measured time that
// the mute took to take effect.
func TestPacketsAfterUnmuteAreNotCounted(t *testing.T) {
	e := &enforcement{metrics: metrics.New("", "")}
	decided := time.Unix(1_700_000_000, 0)
	begin := func(ssrc uint32) {
		e.begin(&watch{user: rotunda.UserID(fmt.Sprint("user", ssrc)), ssrc: rotunda.SSRC(ssrc), decided: decided, until: decided.Add(enforceFor)})
	}
	begin(1)
	begin(2)
	e.voice(decided.Add(40*time.Millisecond), 1)
	e.voice(decided.Add(290*time.Millisecond), 1) // this node learns of the unmute late
	e.finish(decided.Add(300*time.Millisecond), "user1", decided.Add(280*time.Millisecond))
	e.voice(decided.Add(320*time.Millisecond), 1)
	e.voice(decided.Add(60*time.Millisecond), 2)
	e.settle(decided.Add(500 * time.Millisecond))
	if list := e.watches.Load(); list == nil || len(*list) != 1 {
		t.Fatal("the unmute of user1 also ended the measurement of user2")
	}
	e.settle(decided.Add(enforceFor))
	e.finish(decided.Add(enforceFor), "user2", decided) // no measurement is left to finish
	w := httptest.NewRecorder()
	e.metrics.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{"rotunda_enforcement_seconds_sum 0.1\n", "rotunda_enforcement_seconds_count 2\n"} {
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("/metrics lacks %s", want)
		}
	}
}

// If writing a decision to the log is too slow, a node receives the decision twice: as a log event and as an offline
// decision. The metrics count it once, whichever arrives first.
func TestDuplicateDecisionCountsOnce(t *testing.T) {
	at := time.Unix(1_700_000_000, 0)
	s := room.New("r")
	apply := func(s *room.State, e room.Event) *room.State {
		next := s.Clone()
		e.Seq = next.Seq + 1
		next.Apply(e)
		return next
	}
	s = apply(s, room.Event{At: at, Body: room.EventCreated{User: "ada", SSRC: 1, Node: "n1", Details: &room.Details{Title: "T"}}})
	s = apply(s, room.Event{At: at, Body: room.EventAccepted{User: "bob", SSRC: 2}})
	s = apply(s, room.Event{At: at, Body: room.EventUnmuted{User: "bob"}})
	for _, body := range []room.Body{room.EventMuted{User: "bob"}, room.EventRemoved{User: "bob"}} {
		event := room.Event{ID: "event", At: at, Body: body}
		kind := event.Type()
		offline := room.Event{ID: "fact", At: at.Add(150 * time.Millisecond), Fact: true, Body: body}
		for _, order := range [][2]room.Event{{event, offline}, {offline, event}} {
			first := control.Change{State: apply(s, order[0]), Event: order[0]}
			if got := restricted(s, first); len(got) != 1 || got[decision{order[0].ID, "bob"}] != order[0].At {
				t.Errorf("%s, first received as %s: got %v, want one decision", kind, order[0].ID, got)
			}
			second := control.Change{State: first.State, OfflineEvents: order[1:]}
			if got := restricted(first.State, second); len(got) != 0 {
				t.Errorf("%s, received as %s and then as %s: got %v, want no new decision", kind, order[0].ID, order[1].ID, got)
			}
			both := control.Change{State: first.State, OfflineEvents: order[:1], Event: order[1]}
			if got := restricted(s, both); len(got) != 1 || got[decision{order[0].ID, "bob"}] != order[0].At {
				t.Errorf("%s, received as %s and %s at once: got %v, want one decision", kind, order[0].ID, order[1].ID, got)
			}
		}
	}
}

func TestFormerSpeakersAreForgotten(t *testing.T) {
	t.Parallel()
	r := startNode(t).open("Call-in")
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := time.Now().Add(-formerSpeakerKeep)
	r.hadMic = map[rotunda.UserID]time.Time{"leaving": {}, "muted": limit.Add(-time.Minute), "old": limit.Add(-time.Minute), "recent": limit.Add(time.Minute)}
	r.silence(desired.Room{Speakers: []desired.Speaker{{User: "muted", Muted: true}}})
	if want := []rotunda.UserID{"leaving", "muted", "recent"}; !slices.Equal(r.silenced, want) || len(r.hadMic) != len(want) || r.hadMic["leaving"].IsZero() {
		t.Errorf("silenced %v of %v, want %v", r.silenced, r.hadMic, want)
	}
}
