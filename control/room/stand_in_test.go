package room

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/seed"
)

// withStandIn returns a recorded, recurring room of ada in which bob, who had the given role, has become the host.
func withStandIn(t *testing.T, role rotunda.Role) *seriesTest {
	st := newSeriesTest(t, "a", Weekly, Create{})
	st.do(who("ada"), Start{})
	st.do(who("ada"), Record{})
	st.do(who("ada"), Lock{})
	st.do(who("ada"), Remove{User: "eve", Everywhere: true})
	st.appoint("ada", role, "bob")
	st.appoint("ada", rotunda.Speaker, "cyd")
	st.appoint("ada", rotunda.Cohost, "dan")
	node := Actor{System: true}
	for _, u := range []rotunda.UserID{"ada", "bob"} {
		st.do(node, Present{User: u, Node: "n1"})
	}
	st.do(node, Absent{User: "ada", Node: "n1"})
	st.now = st.now.Add(time.Minute)
	st.do(node, Tick{})
	st.wantHost("bob", "ada")
	return st
}

func (st *seriesTest) wantHost(host, owner rotunda.UserID) {
	st.Helper()
	if st.s.Host != host || st.s.Owner() != owner {
		st.Fatalf("the host is %s and the owner %s, want %s and %s", st.s.Host, st.s.Owner(), host, owner)
	}
}

// legacy describes what would remain of the room if it ended now.
func (st *seriesTest) legacy() string {
	events, _ := st.s.Decide(st.now, Actor{System: true}, End{})
	s := fold(st.s.Clone(), events)
	_, next, _, _ := s.NextOccurrence(st.now, nil)
	d, in := s.Details, next.inherited
	return fmt.Sprint(s.Host, s.Erased, s.Recording.Owner, s.Recording.Edit, s.Recording.DeletedAt, s.Admission, s.bars(), s.bans(), s.Chapters(), s.Series.Repeat,
		len(s.Polls.All), d.Title, d.Description, d.Rules, d.Tags, d.Language, next.Mode, in.policy, in.bans, in.cohosts, in.captions, in.interpretation)
}

func TestStandInLeavesNothingBehind(t *testing.T) {
	d, accepted := dice(rand.New(rand.NewPCG(seed.Random(t), 0)).IntN), map[string]bool{}
	for range 100 {
		st := withStandIn(t, rotunda.Speaker)
		want := st.legacy()
		for range 100 {
			_, cmd := d.command(st.s)
			st.now = st.now.Add(time.Second)
			events, err := st.s.Decide(st.now, who(oneOf(d, "bob", "bob", "cyd")), cmd)
			if err != nil || len(events) == 0 {
				continue
			}
			st.s, accepted[cmd.Name()] = fold(st.s, events), true
			if got := st.legacy(); got != want {
				t.Fatalf("after %#v, the room leaves\n%s, want\n%s", cmd, got, want)
			}
		}
	}
	for _, name := range []string{"remove", "edit", "role"} {
		if !accepted[name] {
			t.Errorf("a stand-in could never give the command %s", name)
		}
	}
}

func TestStandInTextEndsWithTheRoom(t *testing.T) {
	for role, lasts := range map[rotunda.Role]bool{rotunda.Speaker: false, rotunda.Cohost: true} {
		st := withStandIn(t, role)
		if err := st.s.CheckCaptioner("bob"); (err == nil) != lasts || st.s.CheckCaptioner("dan") != nil {
			t.Errorf("captions by a former %s: %v", role, err)
		}
		st.do(who("dan"), ShowQuestion{Question{ID: "a", Text: "Chosen by a co-host"}})
		st.do(who("bob"), AnswerQuestion{Question{ID: "b", Text: "Answered by Bob"}})
		st.do(who("bob"), ShowQuestion{Question{ID: "c", Text: "Shown by Bob"}})
		st.do(who("bob"), OpenPoll{Text: "Opened by Bob", Options: []string{"Yes", "No"}})
		st.do(Actor{System: true}, Present{User: "ada", Node: "n1"})
		checkSnapshot(t, st.s)
		st.do(who("ada"), ShowQuestion{Question{ID: "d", Text: "Chosen by the owner"}})
		st.do(who("ada"), AnswerQuestion{Question{ID: "d", Text: "Chosen by the owner"}})
		st.do(who("ada"), End{})
		left := fmt.Sprint(st.s.Chapters(), st.s.Polls.All)
		if n := strings.Count(left, "by Bob"); lasts && n != 3 || !lasts && n != 0 || strings.Count(left, "Chosen") != 2 {
			t.Errorf("a former %s leaves %s", role, left)
		}
	}
}

func TestStandInKeepsTheRightsOfTheEarlierRole(t *testing.T) {
	forCohosts := []Command{Edit{Title: new("Mine")}, SetAdmission{Visibility: new(Unlisted)}, Unlock{}, Unban{User: "eve"}, SetCaptionKey{linkKey}}
	forOwners := []Command{
		RecordSeries{On: true},
		Erase{}, Record{}, SetRepeat{}, EditRecording{Access: new(AccessPublic)}, Remove{User: "cyd", Everywhere: true}, Remove{User: "ada"},
		SetRole{User: "ada", Role: rotunda.Listener}, SetRole{User: "cyd", Role: rotunda.Cohost}, SetRole{User: "dan", Role: rotunda.Speaker},
	}
	for _, role := range []rotunda.Role{rotunda.Speaker, rotunda.Cohost} {
		st := withStandIn(t, role)
		for i, cmd := range append(forCohosts, forOwners...) {
			if _, err := st.s.Decide(st.now, who("bob"), cmd); errors.Is(err, ErrForbidden) != (role == rotunda.Speaker || i >= len(forCohosts)) {
				t.Errorf("%#v by a former %s: %v", cmd, role, err)
			}
		}
	}
}

func TestStandInEnds(t *testing.T) {
	returns := func(st *seriesTest) { st.do(Actor{System: true}, Present{User: "ada", Node: "n1"}) }
	for name, end := range map[string]func(*seriesTest){
		"the owner returns": returns,
		"the room ends":     func(st *seriesTest) { st.do(who("bob"), End{}) },
		"the room ends without the log": func(st *seriesTest) {
			events, _ := st.s.Restrict(st.now, Manager(), End{})
			events[0].ID = "x"
			st.s = st.s.Overlay(events)
		},
		"the stand-in passes the role on": func(st *seriesTest) {
			st.appoint("bob", rotunda.Host, "cyd")
			st.wantHost("cyd", "ada")
			returns(st)
		},
		"the owner returns from the audience": func(st *seriesTest) {
			st.appoint("ada", rotunda.Listener, "ada")
			if err := st.s.Admitted("ada", time.Time{}); err != nil {
				t.Errorf("the owner is shut out: %v", err)
			}
			st.do(who("ada"), SetRole{User: "ada", Role: rotunda.Host})
		},
		"the room ends with the owner in the audience": func(st *seriesTest) {
			st.appoint("ada", rotunda.Listener, "ada")
			st.do(who("bob"), End{})
		},
		"the owner returns late": func(st *seriesTest) {
			st.now = st.now.Add(time.Hour)
			returns(st)
			st.wantHost("bob", "ada")
			st.appoint("ada", rotunda.Host, "ada")
		},
	} {
		for _, role := range []rotunda.Role{rotunda.Speaker, rotunda.Cohost} {
			st := withStandIn(t, role)
			end(st)
			if st.wantHost("ada", "ada"); st.s.Role("bob") != role {
				t.Errorf("%s: the former %s is now %s", name, role, st.s.Role("bob"))
			}
		}
	}
	for _, by := range []Actor{who("ada"), Manager()} {
		st := withStandIn(t, rotunda.Speaker)
		st.do(by, SetRole{User: "bob", Role: rotunda.Host})
		returns(st)
		st.wantHost("bob", "bob")
		st.do(who("bob"), Erase{})
	}
}
