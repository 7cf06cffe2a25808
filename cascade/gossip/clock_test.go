package gossip_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/clocktest"
)

// A node whose clock is behind its peer's reports the skew until the peer leaves, and keeps the peer's time.
func TestClockFollowsPings(t *testing.T) {
	t.Parallel() // the test mostly waits
	ca := certtest.NewCA()
	a := start(t, member(ca, "eu", "a"))
	b := start(t, member(ca, "us", "b"), a.Address())
	until(t, "b alive", a.sees("b", rotunda.Alive))
	correction := func() time.Duration { now := time.Now(); return a.Correct(now).Sub(now) }
	until(t, "a is 10 s behind", func() bool { // a real ping can replace the sample at any time
		if err := a.ReceiveAck(b.Gossip, 10*time.Second); err != nil {
			t.Fatal(err)
		}
		return a.ClockSkew().Round(time.Second) == -10*time.Second && correction().Round(time.Second) == 10*time.Second
	})
	b.stop()
	until(t, "a has no clock to compare with", func() bool { return a.sees("b", rotunda.Left)() && a.ClockSkew() == 0 })
	if now := time.Now(); a.Correct(clocktest.Stepped(now, 2*time.Hour)).Sub(a.Correct(now)).Abs() > time.Second {
		t.Error("the mesh's time follows a step of the last node's clock")
	}
}

// A step of the local clock changes neither the mesh's time nor the durations that are measured with it.
func TestStepIsCorrected(t *testing.T) {
	t.Parallel() // the test mostly waits
	ca := certtest.NewCA()
	a := start(t, member(ca, "eu", "a"))
	b := start(t, member(ca, "us", "b"), a.Address())
	until(t, "b alive", a.sees("b", rotunda.Alive))
	if err := a.ReceiveAck(b.Gossip, 0); err != nil {
		t.Fatal(err)
	}
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		now := time.Now()
		if moved := a.Correct(clocktest.Stepped(now, step)).Sub(a.Correct(now)); moved.Abs() > time.Second {
			t.Errorf("a step of %v moves the mesh's time by %v", step, moved)
		}
	}
}

// A node that finds only records from another time doubts its clock until it has measured the others.
func TestClockInDoubt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world, ca := newWorld(t), certtest.NewCA()
		b, _ := startOn(t, world, "10.0.0.2", member(ca, "us", "b"))
		if _, err := b.AnnounceAhead(2 * time.Hour); err != nil {
			t.Fatal(err)
		}
		until(t, "b has announced itself", func() bool { return b.Announced() })
		a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"), b.Address())
		until(t, "a doubts its clock", a.ClockInDoubt)
		until(t, "a has measured b's clock", func() bool { return !a.ClockInDoubt() })
	})
}

// The clock of a member that was down may have been set since, so its old sample must not bring a warning back.
func TestSkewIgnoresSampleFromBeforeAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world, ca := newWorld(t), certtest.NewCA()
		identity := member(ca, "us", "b")
		a, _ := startOn(t, world, "10.0.0.1", member(ca, "eu", "a"))
		b, crash := startOn(t, world, "10.0.0.2", identity, a.Address())
		until(t, "b alive", a.sees("b", rotunda.Alive))
		crash()
		until(t, "b suspect", a.sees("b", rotunda.Suspect))
		if err := a.ReceiveAck(b.Gossip, -time.Minute); err != nil {
			t.Fatal(err)
		}
		if skew := a.ClockSkew().Round(time.Second); skew != time.Minute {
			t.Fatalf("the skew is %v, want 1m", skew)
		}
		until(t, "b dead", a.sees("b", rotunda.Dead))
		startOn(t, world, "10.0.0.3", identity, a.Address())
		until(t, "b alive again", a.sees("b", rotunda.Alive))
		a.Tick()
		if skew := a.ClockSkew().Round(time.Second); skew != 0 {
			t.Errorf("after b has returned with a correct clock, the skew is %v", skew)
		}
	})
}
