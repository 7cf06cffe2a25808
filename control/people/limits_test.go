package people

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// Guests have used up their sign-outs. Accounts and operators are not affected, and the stream is still compacted.
func TestGuestsHaveTheirOwnShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, ctx := new(eventlog.Memory), t.Context()
		s := New(Config{Log: log})
		go s.Run(ctx)
		<-s.Ready()
		s.stream.Update(func(r *logstate.Replica[State]) {
			for i := range signOutsMax - 1 {
				r.State.SignedOut[rotunda.UserID("g_"+avatar.HashOf(fmt.Append(nil, i))[:26])] = time.Now()
			}
		})
		for _, c := range []struct {
			what      string
			err, want error
		}{
			{"the last guest's sign-out", s.SignOut(ctx, "g_ada", "g_ada"), nil},
			{"another guest's sign-out", s.SignOut(ctx, "g_bob", "g_bob"), ErrFull},
			{"an account's sign-out", s.SignOut(ctx, "cyd", "cyd"), nil},
			{"an operator's revocation", s.SignOut(ctx, "olga", "g_bob"), nil},
			{"compaction", s.stream.Finalize(ctx), nil},
		} {
			if !errors.Is(c.err, c.want) {
				t.Errorf("%s: %v, want %v", c.what, c.err, c.want)
			}
		}
		later := New(Config{Log: log})
		err := later.stream.CatchUp(ctx)
		later.stream.View(func(st *State) {
			if len(st.SignedOut) != signOutsMax+2 || err != nil {
				t.Errorf("a new node has %d sign-outs, want %d: %v", len(st.SignedOut), signOutsMax+2, err)
			}
		})
	})
}

func TestCacheIsBounded(t *testing.T) {
	c := newCache(2)
	for _, u := range []rotunda.UserID{"ada", "bob", "cyd"} {
		c.store(c.beginRead([]rotunda.UserID{u}), profileRow{user: u, version: 1})
	}
	if !c.outdated("ada") || c.outdated("bob") || c.entries.Len() != 2 {
		t.Errorf("the cache has %v, want bob and cyd", c.entries.Keys())
	}
}

func TestChangeDuringARead(t *testing.T) {
	c, ada := newCache(2), []rotunda.UserID{"ada"}
	began := c.beginRead(ada)
	c.invalidate("ada")
	c.store(began, profileRow{user: "ada", version: 1})
	if !c.outdated("ada") || !slices.Equal(c.takeWanted(), ada) {
		t.Error("a read that may have missed a change counts as current")
	}
}

func TestLostFacts(t *testing.T) {
	now, known, restored := time.Unix(1e9, 0), NewState(), NewState()
	for _, f := range []Fact{
		{Type: FactBanned, User: "eve"}, {Type: FactRevoked, Token: "jti"}, {Type: FactSignedOut, User: "ada"},
		{Type: FactForgotten, User: "bob", By: "bob"}, {Type: FactForgotten, User: "cyd", By: "olga"}, {Type: FactErased, Room: "r1"},
	} {
		f.At = now
		known.Apply(f)
	}
	lost := lostFacts(known, restored, eventlog.Tail{}, now)
	for _, f := range lost {
		restored.Apply(f)
	}
	if again := lostFacts(known, restored, eventlog.Tail{}, now); len(lost) != 6 || len(again) != 0 || len(restored.Forgotten) != 1 {
		t.Errorf("%d facts were lost, want 6; still missing: %v; withdrawals: %v", len(lost), again, restored.Forgotten)
	}
}
