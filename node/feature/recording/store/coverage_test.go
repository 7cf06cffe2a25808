package store

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
)

const second = int64(1e6)

func TestCoverage(t *testing.T) {
	var c coverage
	speak := func(from, until, every int64) {
		for at := from; at < until; at += every {
			c.arrive(probedPacket{at, 1, rotunda.Seq(at / 20_000)})
		}
	}
	want := func(now int64, periods ...Period) {
		t.Helper()
		if got := c.missing(now); !slices.Equal(got, periods) {
			t.Errorf("at %d s, missing = %v, want %v", now/second, got, periods)
		}
	}
	c.setAllowed(100*second, true)
	speak(100*second, 110*second, 400_000) // DTX
	speak(110*second, 120*second, 20_000)
	want(120 * second)
	want(125*second, Period{120 * second, 124 * second})
	c.setAllowed(126*second, false)
	c.setAllowed(128*second, true)
	speak(130*second, 140*second, 20_000)
	want(140*second, Period{120 * second, 125*second + second/2}, Period{128 * second, 130 * second})
	c.upload(Period{120 * second, 125*second + second/4})
	c.setAllowed(140*second, false)
	want(141*second, Period{125*second + second/4, 125*second + second/2}, Period{128 * second, 130 * second})
	want(309*second, Period{129 * second, 130 * second})
	want(320 * second)
}

func TestCoverageOffersOnlyOutages(t *testing.T) {
	first := probedPacket{10 * second, 1, 1}
	for name, test := range map[string]struct {
		packets []probedPacket
		session rotunda.Epoch
		until   int64 // of the missing period; 0 if there is none
	}{
		"nothing was ever sent":      {nil, 0, 0},
		"the sender is still silent": {[]probedPacket{first}, 1, 0},
		"the sender paused":          {[]probedPacket{first, {20 * second, 1, 2}}, 1, 0},
		"packets were lost":          {[]probedPacket{first, {20 * second, 1, 500}}, 1, 20 * second},
		"the sender reconnected":     {[]probedPacket{first, {20 * second, 2, 2}}, 2, 20 * second},
		"the session has ended":      {[]probedPacket{first}, 0, 29 * second},
	} {
		c := coverage{session: test.session}
		c.setAllowed(second, true)
		for _, p := range test.packets {
			c.arrive(p)
		}
		var want []Period
		if test.until != 0 {
			want = []Period{{first.origin + 20_000, test.until}}
		}
		if got := c.missing(30 * second); !slices.Equal(got, want) {
			t.Errorf("%s: missing = %v, want %v", name, got, want)
		}
	}
}

// No period is ever missing in which the speaker was muted or a packet arrived, and the state stays bounded.
func TestCoverageNeverOffersMutedTime(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		var c coverage
		forbidden := map[int64]bool{}
		allowed, online := false, true
		for now := second; now < 300*second; now += 20_000 {
			if random.IntN(200) == 0 {
				allowed = !allowed
			}
			online = online != (random.IntN(150) == 0)
			if c.setAllowed(now, allowed); allowed && online {
				c.arrive(probedPacket{now, 1, rotunda.Seq(now / 20_000)})
			}
			forbidden[now] = !allowed || online
			if now%(10*second) != 0 {
				continue
			}
			for _, p := range c.missing(now) {
				for at := p.From; at < p.Until; at += 20_000 {
					if forbidden[at] {
						t.Fatalf("seed %d: %v is missing, but the speaker was muted or online at %d", seed, p, at)
					}
				}
			}
		}
		if n := len(c.allowed) + len(c.arrived); n > 100 {
			t.Errorf("seed %d: %d periods are kept", seed, n)
		}
	}
}

// Audio that a stall delays until after a consent was still spoken before it.
func TestConsentHasAStart(t *testing.T) {
	var r Recorder
	start := time.Unix(1000, 0)
	r.ConsentTimes(start, map[rotunda.SSRC]bool{1: true})
	r.ConsentTimes(start.Add(time.Minute), map[rotunda.SSRC]bool{1: true, 2: true})
	since := r.ConsentTimes(start.Add(time.Hour), map[rotunda.SSRC]bool{1: true, 2: true})
	if want := start.Add(time.Minute - consentSlack).UnixMicro(); since[1] != 0 || since[2] != want {
		t.Errorf("got %v, want no limit for the first speaker and %d for the second", since, want)
	}
}
