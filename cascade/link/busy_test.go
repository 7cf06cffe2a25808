//go:build !race

package link_test

import (
	"slices"
	"testing"
	"time"

	"rotunda/cascade/wire"
)

// scenario is a trial with its goals.
type scenario struct {
	name string
	trial
	missing   float64        // at most
	condition wire.Condition // at the end
}

func (s scenario) check(t *testing.T) result {
	r := s.run(t)
	if r.missing > s.missing || r.p99 > lateGoal || s.share == 0 && r.control > muteGoal {
		t.Errorf("%s: %.3f %% missing, p99 %v late, a mute %v late", s.name, 100*r.missing, r.p99, r.control)
	}
	if r.sender.Condition != s.condition || r.receiver.Incoming != s.condition || r.worst > s.condition {
		t.Errorf("%s: the link is %q, at worst %q, and %q at the receiver; want %q", s.name, r.sender.Condition, r.worst, r.receiver.Incoming, s.condition)
	}
	return r
}

// scenarios returns the goals for busy and full links. The number of streams is divided by scale, and frames are counted for the given time.
func scenarios(scale int, d time.Duration) []scenario {
	base := trial{rtt: ocean, seed: 1, settle: 6 * time.Second}
	with := func(streams int, change func(*trial)) trial {
		c := base
		c.streams = streams
		change(&c)
		return c.lasting(d)
	}
	full := func(c *trial) { c.capacity, c.queue = .9, 100*time.Millisecond }
	all := []scenario{
		{"no loss", with(1000/scale, func(*trial) {}), 0, wire.Clear},
		{"1 % loss", with(1000/scale, func(c *trial) { c.share = .01 }), .001, wire.Clear},
		{"5 % loss", with(max(400/scale, 80), func(c *trial) { c.share = .05 }), .001, wire.Clear},
		{"1 % loss in bursts of 10 ms", with(max(500/scale, 200), func(c *trial) { c.share, c.burst = .01, 10*time.Millisecond }), .005, wire.Clear},
		{"all move to an idle link; counted from 2 s on", with(500, func(c *trial) { c.idle, c.settle = 10*time.Second, 2*time.Second }), .001, wire.Clear},
		{"the path shrinks to 90 %; headers can be saved", with(30, full), .005, wire.Full},
		{"the same; a quarter are second paths", with(max(400/scale, 80), func(c *trial) { c.spare = c.streams / 4; full(c) }), .005, wire.Full},
	}
	if scale == 1 { // a smaller link needs a larger share of parity
		all = append(all, scenario{"the same at 5 % loss; parity can be saved", with(400, func(c *trial) { c.share = .05; full(c) }), .005, wire.Full})
	}
	for i, s := range all {
		if s.capacity > 0 {
			all[i].trial = s.lasting(max(d, 20*time.Second))
		}
	}
	return all
}

// trafficGoal is the traffic of a busy link at 1 % loss over that without loss.
const trafficGoal = 1.3

// TestBusyLinks runs small versions of the scenarios. `make loss` runs them at full size.
func TestBusyLinks(t *testing.T) {
	var traffic []float64
	for _, s := range scenarios(5, 3*time.Second) {
		traffic = append(traffic, s.check(t).traffic)
	}
	if ratio := traffic[1] / traffic[0]; ratio > trafficGoal {
		t.Errorf("%.2f times the traffic at 1 %% loss, want at most %g", ratio, trafficGoal)
	}
}

// A path that carries half of the first copies drops the smallest rooms, and leaves the others whole. They return with the capacity.
func TestFullLinkDropsTheSmallestRooms(t *testing.T) {
	c := trial{rtt: ocean, streams: 80, seed: 1, settle: 3 * time.Second, capacity: .5, queue: 100 * time.Millisecond, grace: 5 * time.Second}
	r := c.lasting(10 * time.Second).run(t)
	if worst := slices.Max(r.byStream[46:]); worst > .001 || r.byStream[0] < .99 || r.control > muteGoal {
		t.Errorf("the largest rooms miss up to %.2f %%, the smallest %.0f %%, and a mute is %v late", 100*worst, 100*r.byStream[0], r.control)
	}
	if r.receiver.Incoming != wire.Dropping || r.receiver.Cutoff == 0 || r.sender.Limit == 0 {
		t.Errorf("the sender has %+v and the receiver %+v, want a limit and a cutoff", r.sender, r.receiver)
	}
	c.relief, c.grace = 3*time.Second, 25*time.Second
	if r := c.lasting(time.Second).run(t); r.missing > 0 || r.receiver.Incoming != wire.Clear || r.receiver.Cutoff != 0 {
		t.Errorf("after the congestion, %.2f %% are missing and the receiver has %+v", 100*r.missing, r.receiver)
	}
}

// Mutes and their copies take 7 % of this path. They displace the smallest rooms, and must not overflow the queue for all.
func TestMutesDoNotOverflowAFullLink(t *testing.T) {
	c := trial{rtt: ocean, streams: 80, seed: 1, settle: 3 * time.Second, capacity: .5, queue: 100 * time.Millisecond, grace: 5 * time.Second, muteRate: 10}
	r := c.lasting(10 * time.Second).run(t)
	if worst := slices.Max(r.byStream[50:]); worst > .001 || r.mutes != 100 || r.control > muteGoal {
		t.Errorf("the largest rooms miss up to %.2f %%, and %d of 100 mutes arrived, up to %v late", 100*worst, r.mutes, r.control)
	}
}

// A longer route looks like a queue at first.
func TestLongerRouteDropsNoRoom(t *testing.T) {
	c := trial{rtt: 80 * time.Millisecond, streams: 20, seed: 1, settle: 3 * time.Second, detour: 60 * time.Millisecond}
	if r := c.lasting(8 * time.Second).run(t); r.missing > 0 || r.worst != wire.Clear || r.sender.Limit > 0 {
		t.Errorf("%.2f %% missing, at worst %q, finally %+v", 100*r.missing, r.worst, r.sender)
	}
}

// Bursts that outlast a parity group cannot be repaired.
func TestLinkThatCannotRepairSaysSo(t *testing.T) {
	c := trial{share: .1, burst: 30 * time.Millisecond, rtt: 50 * time.Millisecond, streams: 80, seed: 1, settle: time.Second}
	if r := c.lasting(30 * time.Second).run(t); r.worst != wire.Lossy {
		t.Errorf("the link is at worst %q with %.1f %% missing, want lossy", r.worst, 100*r.missing)
	}
}

// An outage fills the congestion windows of a busy link, and QUIC's probes back off. The next datagram can come much later than the outage ends.
func TestBusyLinkSurvivesAShortOutage(t *testing.T) {
	c := trial{rtt: 50 * time.Millisecond, streams: 200, seed: 1, settle: 4 * time.Second, outage: 360 * time.Millisecond, grace: 1500 * time.Millisecond}
	if r := c.lasting(time.Second).run(t); r.missing > 0 {
		t.Errorf("%.2f %% are missing after the outage", 100*r.missing)
	}
}

// At 5 % loss, one of twenty mutes would wait for a retransmission.
func TestMutesNeedNoRetransmission(t *testing.T) {
	c := trial{share: .05, rtt: ocean, streams: 5, seed: 1, settle: 10 * time.Second, mutes: true}
	if r := c.lasting(30 * time.Second).run(t); r.mutes != 60 || r.lateMutes > 1 {
		t.Errorf("%d of 60 mutes arrived, %d of them late", r.mutes, r.lateMutes)
	}
}
