package room

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rotunda"
)

// Users join and leave a show's team while they give random commands. The room stays valid, only the team changes what the show owns, and
// a user who has left keeps no role and no link.
func TestRandomCommandsInAShow(t *testing.T) {
	show, departures := rotunda.NewShowID(strings.Repeat("a", 26)), 0
	for seed := range uint64(40) {
		d := dice(rand.New(rand.NewPCG(seed, 0)).IntN)
		s, team := &story{state: New("room"), now: time.Unix(1_700_000_000, 0)}, map[rotunda.UserID]bool{"founder": true}
		create := Create{Title: "Tides", Node: "n1", Show: show, ShowName: "Tide Tables", Record: true}
		if seed%2 == 0 {
			create.StartsAt, create.Repeat = new(s.now.Add(time.Hour)), SetRepeat{Rule: Weekly, TimeZone: "UTC", Seed: "seed"}
		}
		s.decide(Actor{User: "founder"}, create)
		for range 200 {
			s.now = s.now.Add(time.Second)
			a, cmd := d.command(s.state)
			if team[a.User] && !a.System {
				a.Show = show
			}
			s.observe = func(_ *State, e Event) {
				if (e.Is[EventErased]() || e.Is[EventRecordDropped]() || e.Is[EventRecordEdited]()) && e.By != "" && !team[e.By] {
					t.Fatalf("seed %d: %s is not on the team, and has caused %s", seed, e.By, e.Type())
				}
			}
			s.decide(a, cmd)
			if u := oneOf(d, d.user(), s.state.Host); d(8) == 0 && u.Valid() == nil {
				if team[u] = !team[u]; !team[u] && s.state.Phase != Ended {
					departures++
					got := s.decide(Actor{System: true}, LeaveShow{User: u, Left: s.now, Heir: AssignedHost{"heir" + u, "Heir"}})
					if s.state.Phase != Ended && (s.state.Role(u).OnStage() || !s.state.lapsed(u)) {
						t.Fatalf("seed %d: %s has left the team, and is still %s after %q", seed, u, s.state.Role(u), got)
					}
				}
			}
			if err := s.state.CheckInvariants(); err != nil || s.state.Owner() != show || s.state.Role(show).OnStage() {
				t.Fatalf("seed %d: after %#v, the owner is %s and the show's role %s: %v", seed, cmd, s.state.Owner(), s.state.Role(show), err)
			}
		}
	}
	if departures < 40 {
		t.Errorf("only %d users have left an open room", departures)
	}
}
