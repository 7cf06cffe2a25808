package uplink

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// audience simulates the listeners of a node and its uplink, a second at a time.
type audience struct {
	controller Controller
	state      State
	random     *rand.Rand
	now        time.Time
	listeners  []listener

	every    int     // seconds between a listener's reports
	capacity float64 // of the uplink, relative to single frames for all; 0 means unlimited
	limit    float64 // in the same unit
	silent   bool
}

type listener struct {
	key, loss  float64 // loss is that of the listener's own network
	open, last Report
}

// singleRate is the traffic of one listener with single frames.
const singleRate = 7400

// newAudience returns n listeners, each on a network of their own.
func newAudience(n, every int, seed uint64) *audience {
	a := &audience{random: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), every: every}
	for i := range n {
		address := netip.AddrFrom4([4]byte{byte(1 + i/256), byte(i), 0, 1})
		a.listeners = append(a.listeners, listener{key: a.random.Float64(), open: Report{Address: address, From: a.now}})
	}
	a.run(10)
	return a
}

// traffic returns a listener's bytes and packets per second. They differ from the controller's model on purpose.
func (a *audience) traffic(l *listener) (bytes float64, packets int) {
	switch step := a.state.Restriction.For(l.key); {
	case a.silent:
		return .1 * singleRate, 3
	case step == LowBitrate:
		return .4 * singleRate, 17
	case step == Merged:
		return .74 * singleRate, 17
	case step == Unrestricted && l.last.Lost*30 > l.last.Sent && !a.state.Losing:
		return 2.2 * singleRate, 50
	}
	return singleRate, 50
}

// outcome summarizes a run.
type outcome struct {
	dropped     float64 // mean share that the uplink dropped
	peak        float64 // traffic, in the unit of the capacity
	least, most Restriction
}

func (a *audience) run(seconds int) outcome {
	o := outcome{least: Restriction(LowBitrate)}
	full := float64(len(a.listeners)) * singleRate
	for range seconds {
		a.now = a.now.Add(time.Second)
		s, dropped := Sample{Limit: a.limit * full, Listeners: len(a.listeners)}, 0.0
		for i := range a.listeners {
			bytes, _ := a.traffic(&a.listeners[i])
			s.Rate += bytes
		}
		if s.Rate *= 1 - .08*a.random.Float64(); a.capacity > 0 { // speech varies
			dropped = max(1-a.capacity*full/s.Rate, 0)
		}
		for i := range a.listeners {
			if l := a.receive(i, dropped); l.last.Sent > 0 {
				s.Reports = append(s.Reports, l.last)
			}
		}
		a.state = a.controller.Update(a.now, s)
		o = outcome{o.dropped + dropped/float64(seconds), max(o.peak, s.Rate/full), min(o.least, a.state.Restriction), max(o.most, a.state.Restriction)}
	}
	return o
}

func (a *audience) receive(i int, dropped float64) *listener {
	l := &a.listeners[i]
	_, packets := a.traffic(l)
	for range packets {
		if l.open.Sent++; a.random.Float64() < 1-(1-dropped)*(1-l.loss) {
			l.open.Lost++
		}
	}
	if (int(a.now.Unix())+i)%a.every == 0 && (l.open.Sent >= 50 || a.now.Sub(l.open.From) >= 4*time.Second) {
		l.open.To = a.now
		l.last, l.open = l.open, Report{Address: l.open.Address, From: a.now}
	}
	return l
}

// forAudiences runs a test with small and large audiences, whose clients report often or as rarely as browsers do.
func forAudiences(t *testing.T, test func(t *testing.T, a *audience)) {
	for _, n := range []int{30, 120} {
		for _, every := range []int{1, 5} {
			for seed := range uint64(3) {
				t.Run(fmt.Sprintf("%d listeners/every %d s/seed=%d", n, every, seed), func(t *testing.T) { test(t, newAudience(n, every, seed)) })
			}
		}
	}
}

func TestFullUplink(t *testing.T) {
	for _, capacity := range []float64{.9, .5} {
		t.Run(fmt.Sprint(capacity), func(t *testing.T) {
			forAudiences(t, func(t *testing.T, a *audience) {
				for i := range len(a.listeners) / 10 { // some phones have a poor connection of their own
					a.listeners[i].loss = .1
				}
				a.run(20)
				a.capacity = capacity
				a.run(15)
				if o := a.run(45); o.dropped > .01 || o.least == 0 {
					t.Fatalf("from 15 s on: %+v, want at most 1 %% dropped", o)
				}
				if o := a.run(900); o.dropped > .004 || o.least == 0 || o.peak > 1.15*capacity {
					t.Fatalf("for a quarter of an hour: %+v, want a steady restriction", o)
				}
				if r := a.state.Restriction; capacity == .9 && r > 2.6 {
					t.Errorf("the restriction is %.2f, although merged packets would fit", r)
				}
				a.capacity = 0
				if a.run(330); a.state != (State{}) {
					t.Errorf("after the uplink has recovered: %+v", a.state)
				}
			})
		})
	}
}

func TestPauseDoesNotLiftTheRestriction(t *testing.T) {
	forAudiences(t, func(t *testing.T, a *audience) {
		a.capacity = .6
		a.run(15)
		a.silent = true
		a.run(30)
		a.silent = false
		if o := a.run(10); o.dropped > .005 {
			t.Errorf("after a pause: %+v", o)
		}
	})
}

func TestUplinkBelowTheLowestBitrate(t *testing.T) {
	forAudiences(t, func(t *testing.T, a *audience) {
		a.capacity = .3
		a.run(20)
		if o := a.run(120); o.least != Restriction(LowBitrate) || !a.state.Losing {
			t.Errorf("%+v and %+v, want the greatest restriction throughout", o, a.state)
		}
	})
}

func TestOneCampusRestrictsNoOne(t *testing.T) {
	forAudiences(t, func(t *testing.T, a *audience) {
		for i := range a.listeners[1:] {
			l := &a.listeners[1+i]
			l.loss, l.open.Address = .3, netip.AddrFrom4([4]byte{198, 51, byte(i), 1})
		}
		if o := a.run(120); o.most > 0 {
			t.Errorf("%+v, want no restriction", o)
		}
	})
}

func TestFewListenersKeepTheirRedundancy(t *testing.T) {
	a := newAudience(quorum-1, 1, 1)
	for i := range a.listeners {
		a.listeners[i].loss = .2
	}
	if o := a.run(60); o.most > 0 {
		t.Errorf("%+v, want no restriction", o)
	}
}

func TestRandomLossOnAllNetworksIsTolerated(t *testing.T) {
	for _, loss := range []float64{.01, .04, .2} {
		t.Run(fmt.Sprint(loss), func(t *testing.T) {
			forAudiences(t, func(t *testing.T, a *audience) {
				for i := range a.listeners {
					a.listeners[i].loss = loss
				}
				a.run(40)
				if o := a.run(300); o.most > 0 {
					t.Errorf("from 40 s on: %+v, want no restriction", o)
				}
			})
		})
	}
}

func TestLimit(t *testing.T) {
	forAudiences(t, func(t *testing.T, a *audience) {
		a.limit = 2
		if o := a.run(5); o.most > 0 || a.state.Utilization < .45 || a.state.Utilization > .5 {
			t.Errorf("at half of the limit: %+v and %+v", o, a.state)
		}
		a.limit = .6
		a.run(4)
		if o := a.run(300); o.peak > .62 || o.peak < .54 || !a.state.Limited || a.state.Utilization != 1 {
			t.Errorf("above the limit: %+v and %+v", o, a.state)
		}
	})
}

func TestRestrictionEndsWhenListenersLeave(t *testing.T) {
	for _, staying := range []int{0, 10} {
		var c Controller
		now := time.Unix(1e9, 0)
		sample := Sample{Rate: 40 * singleRate, Limit: 20 * singleRate, Listeners: 40}
		if s := c.Update(now, sample); !s.Restriction.Reaches(LowBitrate) {
			t.Fatalf("at twice the limit: %+v", s)
		}
		sample.Rate, sample.Listeners = float64(staying)*singleRate/2, staying
		if s := c.Update(now.Add(time.Second), sample); s.Restriction > 0 || s.Utilization > .6 {
			t.Errorf("with %d of 40 listeners: %+v", staying, s)
		}
	}
}

func TestBlockedSocket(t *testing.T) {
	var c Controller
	now := time.Unix(1e9, 0)
	if s := c.Update(now, Sample{Rate: 1e6, Blocked: .5}); s != (State{}) {
		t.Errorf("a socket that is often full gives %+v", s)
	}
	if s := c.Update(now.Add(time.Second), Sample{Rate: 1e6, Blocked: .95}); s.Capacity != 1e6 || !s.Restriction.Reaches(NoRedundancy) {
		t.Errorf("a socket that is always full gives %+v", s)
	}
}

func TestRestrictionDividesTheListeners(t *testing.T) {
	var got []Step
	for _, key := range []float64{0, .7, .8} {
		got = append(got, Restriction(0).For(key), Restriction(1.25).For(key), Restriction(3).For(key))
	}
	if want := []Step{0, 1, 3, 0, 1, 3, 0, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("steps %v, want %v", got, want)
	}
}
