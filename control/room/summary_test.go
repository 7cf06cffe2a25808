package room

import (
	"testing"
	"time"

	"rotunda"
)

func TestAReplayWithoutAVoiceIsNotListed(t *testing.T) {
	st, ada, bob := newSeriesTest(t, "a", Weekly, Create{Record: true}), who("ada"), who("bob")
	st.do(ada, Start{})
	st.do(bob, Request{})
	st.do(ada, Approve{User: bob.User})
	st.do(bob, GiveConsent{})
	st.now = st.now.Add(time.Minute)
	st.do(Actor{System: true}, Speaking{Node: "n1", Talk: map[rotunda.UserID]Seconds{bob.User: 30}})
	st.do(ada, End{})
	st.do(ada, EditRecording{Access: new(AccessPublic)})
	if !st.s.Summary().Replay {
		t.Fatal("the published replay is not listed")
	}
	st.do(bob, WithdrawConsent{})
	if v := st.s.Summary(); v.Replay || !v.Recorded {
		t.Errorf("after the only speaker has withdrawn, replay = %v and recorded = %v, want false and true", v.Replay, v.Recorded)
	}
}

func TestOnlyHostsLearnWhyAnOperatorEndedTheRoom(t *testing.T) {
	st := newSeriesTest(t, "a", Weekly, Create{Origin: "n0"})
	st.do(who("ada"), Start{})
	st.do(Actor{System: true}, End{Reason: "Spam.", Operator: true})
	if hosts, others := st.s.ViewFor("ada").OperatorEnd, st.s.ViewFor("bob").OperatorEnd; hosts.Reason != "Spam." || others != (OperatorEnd{}) {
		t.Errorf("the host sees %+v, and a listener %+v", hosts, others)
	}
	st.advance("2027-01-12T18:00:00Z")
	if v := st.s.View(); v.Origin != "n0" || v.OperatorEnd != (OperatorEnd{}) {
		t.Errorf("the next occurrence has the origin %q and the end %+v, want n0 and none", v.Origin, v.OperatorEnd)
	}
}
