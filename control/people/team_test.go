package people

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

var (
	teamUsers = []rotunda.UserID{"ada", "bob", "cy", "dee"}
	teamShows = []rotunda.UserID{rotunda.NewShowID(strings.Repeat("a", 26)), rotunda.NewShowID(strings.Repeat("b", 26))}
)

// randomTeamFact returns a fact that a Store could write after s. The result ok is false if it would refuse the change.
func randomTeamFact(t *rapid.T, s *State, now time.Time) (f Fact, ok bool) {
	u, show := rapid.SampledFrom(teamUsers).Draw(t, "user"), rapid.SampledFrom(teamShows).Draw(t, "show")
	switch kind := rapid.SampledFrom([]FactType{FactMember, FactMember, FactMember, FactBanned, FactUnbanned, FactForgotten}).Draw(t, "kind"); kind {
	case FactMember:
		role := rapid.SampledFrom([]TeamRole{"", TeamHost, TeamOwner}).Draw(t, "role")
		f, err := s.decideMember(u, show, u, string(u), role, now)
		_, banned := s.Banned[u]
		f.Type = kind
		return f, err == nil && s.Forgotten[show].IsZero() && (!banned || s.actsFor(u, show, TeamHost))
	default:
		return Fact{Type: kind, At: now, By: u, User: u}, true
	}
}

func copyOfState(t *rapid.T, s *State) *State {
	data, err := logstate.EncodeJSON(s)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := decodeState(data)
	if err != nil {
		t.Fatal(err)
	}
	return decoded
}

func rolesOf(s *State) map[[2]rotunda.UserID]TeamRole {
	roles := map[[2]rotunda.UserID]TeamRole{}
	for _, u := range teamUsers {
		for _, show := range s.showsOf(u) {
			roles[[2]rotunda.UserID{show, u}] = s.Teams[show].Members[u].Role
		}
	}
	return roles
}

// After any history, each show has an owner who can act, a snapshot keeps the teams, and a node repairs a stream that was restored from any
// earlier point.
func TestTeamsOfAnyHistory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, now := NewState(), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		backup, steps := NewState(), rapid.IntRange(1, 40).Draw(t, "steps")
		backupAt := rapid.IntRange(0, steps).Draw(t, "backup")
		for i := range steps {
			now = now.Add(time.Second)
			if f, ok := randomTeamFact(t, s, now); ok {
				s.Apply(f)
			}
			if i == backupAt {
				backup = copyOfState(t, s)
			}
			for show, team := range s.Teams {
				able := slices.Concat(s.active(show), team.Current())
				if len(able) > 0 && !s.actsFor(able[0], show, TeamOwner) || len(able) == 0 && s.Forgotten[show].IsZero() {
					t.Fatalf("%s has no owner: %+v, with the bans %v", show, team, s.Banned)
				}
			}
		}
		if decoded := copyOfState(t, s); !reflect.DeepEqual(decoded.Teams, s.Teams) || !maps.Equal(rolesOf(decoded), rolesOf(s)) {
			t.Fatalf("a snapshot has the teams %+v, want %+v", decoded.Teams, s.Teams)
		}
		for _, f := range lostFacts(s, backup, eventlog.Tail{}, now) {
			backup.Apply(f)
		}
		got, want := rolesOf(backup), rolesOf(s)
		if !maps.EqualFunc(got, want, func(x, y TeamRole) bool { return x == y || x == TeamOwner && len(backup.Banned) > 0 }) { // a restore keeps lifted bans
			t.Fatalf("the repaired stream has the roles %v, want %v", got, want)
		}
	})
}
