package room

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

// later gives a command of ada a second later, and returns that time.
func (st *seriesTest) later(cmd Command) time.Time {
	st.Helper()
	st.now = st.now.Add(time.Second)
	st.do(who("ada"), cmd)
	return st.now
}

func (st *seriesTest) wantHorizon(v Visitor, stay Stay, want time.Time) {
	st.Helper()
	if got := st.s.Horizon(st.now.Add(time.Hour), v, stay); !got.Equal(want) {
		st.Errorf("Horizon(%+v, %+v) = %v, want %v", v, stay, got, want)
	}
}

func TestHorizonOfLocksAndBans(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{})
	bob, none := Visitor{User: "bob"}, time.Time{}
	started, locked := st.later(Start{}), st.later(Lock{Key: "k"})
	pass, invited := st.s.Pass("bob"), st.later(Invite{User: "cyd"})
	st.wantHorizon(bob, Stay{}, st.now.Add(time.Hour))
	st.later(Remove{User: "dan"})
	unlocked := st.later(Unlock{})
	st.wantHorizon(Visitor{User: "ada"}, Stay{}, none)
	st.wantHorizon(bob, Stay{Pass: pass}, none)
	st.wantHorizon(bob, Stay{Since: started, Until: locked}, none)
	st.wantHorizon(bob, Stay{Since: started, Until: started}, unlocked)
	st.wantHorizon(bob, Stay{Since: invited, Until: unlocked}, unlocked)
	st.wantHorizon(Visitor{}, Stay{Pass: pass}, unlocked)
	st.wantHorizon(Visitor{User: "cyd"}, Stay{}, invited)
	st.wantHorizon(Visitor{User: "dan"}, Stay{Since: started, Until: unlocked}, unlocked)

	// What no longer fits applies to everyone.
	for range pastLocksMax {
		st.later(Lock{})
		st.later(Unlock{})
	}
	always := Stay{Since: started, Until: st.now}
	st.wantHorizon(bob, always, unlocked)
	st.later(Remove{User: "bob", Ban: true})
	unbanned := st.later(Unban{User: "bob"})
	for i := range unbannedMax + 1 {
		st.wantHorizon(bob, always, unbanned)
		st.later(Remove{User: rotunda.UserID(fmt.Sprint("u", i)), Ban: true})
		st.later(Unban{User: rotunda.UserID(fmt.Sprint("u", i))})
	}
	checkSnapshot(t, st.s)
}

func TestHorizonOfAPrivateRoom(t *testing.T) {
	st := newSeriesTest(t, "pv-a", Weekly, Create{Admission: SetAdmission{Visibility: new(Private), Members: &[]rotunda.UserID{"bob"}}})
	started, linked := st.later(Start{}), st.later(SetAdmission{Key: new(linkKey)})
	added, opened := st.later(SetAdmission{Members: &[]rotunda.UserID{"bob", "cyd"}}), st.later(SetAdmission{SignedIn: new(true)})
	st.wantHorizon(Visitor{User: "bob"}, Stay{}, time.Time{})
	st.wantHorizon(Visitor{User: "cyd"}, Stay{Since: started}, added)
	st.wantHorizon(Visitor{User: "cyd", Proof: KeyProof(linkKey)}, Stay{}, linked)
	st.wantHorizon(Visitor{User: "dan", SignedIn: true}, Stay{}, opened)
	st.wantHorizon(Visitor{User: "dan", Ticket: true}, Stay{TokenIssued: added}, added)
	st.wantHorizon(Visitor{User: "dan", Ticket: true}, Stay{TokenIssued: added, Since: started}, started)
	st.later(SetAdmission{Members: &[]rotunda.UserID{}})
	st.wantHorizon(Visitor{User: "bob"}, Stay{}, st.later(SetAdmission{Members: &[]rotunda.UserID{"bob"}}))
	checkSnapshot(t, st.s)
}
