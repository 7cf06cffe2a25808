package room

import (
	"slices"
	"testing"
	"time"

	"rotunda"
)

// appoint brings users on stage with a role.
func (st *seriesTest) appoint(by string, role rotunda.Role, users ...rotunda.UserID) {
	st.Helper()
	for _, u := range users {
		if !st.s.Role(u).OnStage() {
			st.do(Actor{User: u, Name: "Dr " + string(u)}, Request{})
		}
		st.do(who(by), SetRole{User: u, Role: role})
	}
}

func (st *seriesTest) wantCohosts(want ...rotunda.UserID) {
	st.Helper()
	var got []rotunda.UserID
	for _, p := range st.s.line() {
		if got = append(got, p.User); p.Role != rotunda.Cohost || p.Name != "Dr "+string(p.User) || !p.Muted {
			st.Errorf("%+v is on stage, want a muted co-host with their name", p)
		}
	}
	if !slices.Equal(got, want) {
		st.Errorf("co-hosts = %v, want %v", got, want)
	}
}

func TestOccurrenceInheritsCohosts(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{Policy: PolicyEdit{"cohostsMax": 10, "speakersMax": 20}})
	st.do(who("ada"), Start{})
	st.appoint("ada", rotunda.Cohost, "zoe", "bob", "demoted", "removed", "banned", "substitute")
	st.appoint("ada", rotunda.Speaker, "demoted", "speaker")
	st.do(who("ada"), Remove{User: "removed"})
	st.do(who("ada"), Remove{User: "banned", Ban: true})
	st.do(Actor{User: "granted", Role: rotunda.Cohost, Grant: true}, Claim{})
	st.appoint("ada", rotunda.Host, "substitute")
	st.appoint("substitute", rotunda.Cohost, "friend")
	st.do(who("substitute"), End{})
	st.advance("2027-01-12T18:00:00Z")
	st.wantCohosts("substitute", "zoe", "bob")

	st.do(who("ada"), End{})
	host, cmd, _, _ := st.s.NextOccurrence(st.now, func(u rotunda.UserID, _ time.Time) bool { return u == "zoe" })
	cmd.Node, st.s = "n1", New("c")
	st.do(host, cmd)
	st.wantCohosts("substitute", "bob")
}

func TestOccurrenceInheritsTheInvitationLink(t *testing.T) {
	const other = "another-key-for-the-invitation-link"
	replace, revoke := SetAdmission{Key: new(other)}, SetAdmission{Key: new("")}
	for name, c := range map[string]struct {
		do   func(*seriesTest)
		want string
	}{
		"unchanged":             {func(*seriesTest) {}, linkKey},
		"replaced by the owner": {func(st *seriesTest) { st.do(who("ada"), replace) }, other},
		"replaced by a co-host": {func(st *seriesTest) { st.do(who("bob"), replace) }, other},
		"revoked by the owner":  {func(st *seriesTest) { st.do(who("ada"), revoke) }, ""},
		"revoked by a co-host":  {func(st *seriesTest) { st.do(who("bob"), revoke) }, ""},
		"its creator is demoted": {func(st *seriesTest) {
			st.do(who("bob"), replace)
			st.appoint("ada", rotunda.Speaker, "bob")
		}, ""},
		"its creator is demoted a week later": {func(st *seriesTest) {
			st.do(who("bob"), replace)
			st.do(who("ada"), End{})
			st.advance("2027-01-12T18:00:00Z")
			st.appoint("ada", rotunda.Listener, "bob")
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			st := newSeriesTest(t, "pv-a", Weekly, Create{Admission: SetAdmission{Visibility: new(Private), Key: new(linkKey)}})
			st.do(who("ada"), Start{})
			st.appoint("ada", rotunda.Cohost, "bob")
			c.do(st)
			for range 3 {
				for _, key := range []string{linkKey, other} {
					if got := st.s.Admits(Visitor{Proof: KeyProof(key)}); got != (key == c.want) {
						t.Errorf("room %s: the key %q admits: %t", st.s.ID, key, got)
					}
				}
				st.do(who("ada"), End{})
				st.advance(st.s.Details.StartsAt.AddDate(0, 0, 7).Format(time.RFC3339))
			}
		})
	}
}
