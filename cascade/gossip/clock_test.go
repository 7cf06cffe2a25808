package gossip_test

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/cascade/peerauth/certtest"
)

// A node whose clock is behind its peer's reports the skew and uses the peer's time until the peer leaves.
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
	until(t, "a uses its own clock", func() bool { return a.ClockSkew() == 0 && correction() == 0 })
}
