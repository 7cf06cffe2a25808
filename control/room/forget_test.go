package room

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rotunda"
)

// The snapshot has every field of the state, so this test fails if a command stores a name where Forget does not look.
func TestForgetLeavesNoName(t *testing.T) {
	named := 0
	for seed := range uint64(400) {
		d, now, s := dice(rand.New(rand.NewPCG(seed, 0)).IntN), time.Unix(1_700_000_000, 0), New("room")
		do := func(a Actor, cmd Command) error {
			events, err := s.Decide(now, a, cmd)
			for _, e := range events {
				s.Apply(throughJSON(t, e))
				if err := s.CheckInvariants(); err != nil {
					t.Fatalf("seed %d: after %+v: %v", seed, e, err)
				}
			}
			return err
		}
		for range 10 + d(150) {
			now = now.Add(time.Duration(d(5)) * time.Second)
			a, cmd := d.command(s)
			a.Name, a.Avatar = "Marker "+string(a.User)+".", new("/Marker "+string(a.User)+".")
			_ = do(a, cmd) // most random commands are refused
		}
		u := d.user()
		marker, deletedAt := "Marker "+string(u)+".", func(other rotunda.UserID) time.Time { return map[rotunda.UserID]time.Time{u: now}[other] }
		if strings.Contains(encoded(t, s), marker) {
			named++
		}
		pending := s.PendingDeletions(deletedAt)
		if needed := s.Needs(Forget{User: u, DeletedAt: now}); needed != (len(pending) > 0) {
			t.Fatalf("seed %d: Needs is %v, but the pending deletions are %v", seed, needed, pending)
		}
		for _, cmd := range pending {
			if err := do(Actor{System: true}, cmd); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		owner, _ := s.RecordingOwner()
		switch state := encoded(t, s); {
		case strings.Contains(state, marker), len(s.PendingDeletions(deletedAt)) > 0:
			t.Fatalf("seed %d: the room still knows %s: %s", seed, u, state)
		case s.HasRequested(u), s.HasConsented(u), s.Phase != Ended && s.Role(u).OnStage():
			t.Fatalf("seed %d: %s still takes part: %s", seed, u, state)
		case owner == u && !s.Recording.Since.IsZero() && s.Recording.Edit.Access != AccessPrivate:
			t.Fatalf("seed %d: the recording of %s is still shared: %s", seed, u, state)
		}
		if back, err := Decode([]byte(encoded(t, s))); err != nil || !back.ForgottenAt(u).Equal(s.ForgottenAt(u)) {
			t.Fatalf("seed %d: the snapshot has lost the deletion: %v", seed, err)
		}
	}
	if named < 100 {
		t.Errorf("only %d rooms had the name", named)
	}
}

func TestForgetSparesAUserWhoHasReturned(t *testing.T) {
	s := &story{state: New("room"), now: time.Unix(1_700_000_000, 0)}
	s.decide(who("ada"), Create{Title: "Tides", Node: "n1"})
	deleted := s.now.Add(time.Second)
	s.now = deleted.Add(time.Second)
	s.decide(Actor{User: "bob", Name: "Bob"}, Request{})
	s.decide(who("ada"), Approve{"bob"})
	s.decide(Actor{System: true}, Forget{User: "bob", DeletedAt: deleted})
	if p, on := s.state.Participant("bob"); !on || p.Name != "Bob" {
		t.Errorf("got %+v, want Bob on stage", p)
	}
}
