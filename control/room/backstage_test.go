package room

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// scene is a room and a clock, for tests that give commands directly.
type scene struct {
	*State
	t   *testing.T
	now time.Time
}

func newScene(t *testing.T, c Create) *scene {
	s := &scene{State: New("room"), t: t, now: time.Date(2026, 11, 23, 20, 0, 0, 0, time.UTC)}
	c.Title, c.Node = "Tides", "n1"
	s.do("ada", c, "created")
	return s
}

// do applies a command, and checks the types of its events.
func (s *scene) do(actor string, cmd Command, want ...EventType) {
	s.t.Helper()
	events, err := s.Decide(s.now, who(actor), cmd)
	var got []EventType
	for _, e := range events {
		s.Apply(e)
		got = append(got, e.Type())
	}
	if err = errors.Join(err, s.CheckInvariants()); err != nil || !slices.Equal(got, want) {
		s.t.Fatalf("%s %#v = %v, %v; want %v", actor, cmd, got, err, want)
	}
}

// refuses checks that a command fails with want.
func (s *scene) refuses(actor string, cmd Command, want error) {
	s.t.Helper()
	if _, err := s.Decide(s.now, who(actor), cmd); !errors.Is(err, want) {
		s.t.Errorf("%s %#v: error %v, want %v", actor, cmd, err, want)
	}
}

// newBackstage returns a scheduled room whose host ada and speaker bob are backstage.
func newBackstage(t *testing.T) *scene {
	s := newScene(t, Create{StartsAt: new(time.Date(2026, 11, 24, 20, 0, 0, 0, time.UTC))})
	s.do("ada", OpenLink{linkKey}, "link_opened")
	s.do("bob", TakeLink{linkKey}, "invited")
	s.refuses("bob", OpenBackstage{}, ErrForbidden)
	s.do("bob", Accept{}, "accepted")
	s.refuses("bob", Publish{Node: "n3"}, ErrNotLive)
	s.do("bob", OpenBackstage{}, "backstage_opened")
	s.do("ada", OpenBackstage{})
	s.do("ada", Publish{Node: "n2"}, "published")
	s.do("bob", Publish{Node: "n3"}, "published")
	s.do("bob", Unmute{User: "bob"}, "unmuted")
	return s
}

func TestBackstageGoesLive(t *testing.T) {
	s := newBackstage(t)
	if !s.CanHear("bob") || s.CanHear("cyd") || s.CanHear("") || s.Summary().State != Scheduled || s.View().Backstage == nil {
		t.Errorf("backstage: %+v", s.View())
	}
	s.refuses("cyd", Publish{Node: "n1"}, ErrForbidden)
	if _, err := s.Restrict(s.now, who("bob"), Publish{Node: "n1"}); !errors.Is(err, ErrGrants) {
		t.Errorf("reconnecting backstage without the log: %v, want %v", err, ErrGrants)
	}
	s.do("bob", Publish{Node: "n1"}, "published")
	if got := s.MicEpoch("bob"); got != 4 {
		t.Errorf("the second backstage session has epoch %d, want 4, because each skips one", got)
	}
	checkSnapshot(t, s.State)

	s.do("ada", Start{}, "started", "homed")
	if bob, _ := s.Participant("bob"); !bob.Live || bob.Epoch != 4 || !s.Audible("bob") || s.Home != "n2" || s.View().Backstage != nil || !s.CanHear("") {
		t.Errorf("after the start: %+v", s.View())
	}
	s.refuses("ada", OpenBackstage{}, ErrConflict)
}

func TestAbandonedBackstageCloses(t *testing.T) {
	s := newBackstage(t)
	s.now = s.now.Add(time.Hour)
	s.do("ada", OpenBackstage{}, "backstage_opened")
	if s.now = s.now.Add(BackstageMax); !s.Deadline().Equal(s.now) {
		t.Fatalf("deadline %v, want %v", s.Deadline(), s.now)
	}
	s.do("node", Tick{}, "backstage_closed", "gone", "gone")
	if bob, _ := s.Participant("bob"); bob.Live || bob.Here() || s.CanHear("bob") || s.Phase != Scheduled || s.Host != "ada" || s.View().Participants["bob"].Away != nil {
		t.Errorf("after the timeout: %+v", s.View())
	}
	s.do("ada", OpenBackstage{}, "backstage_opened")
	s.refuses("bob", CloseBackstage{}, ErrForbidden)
	s.do("ada", CloseBackstage{}, "backstage_closed")
}
