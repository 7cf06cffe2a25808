package link

import (
	"math/rand/v2"
	"testing"
	"time"
)

// modelEnd is one end of a modelLink.
type modelEnd struct {
	v             liveness
	o             observation
	tick, sentAt  time.Duration
	heartbeats    int
	suspect, dead time.Duration // when the peer was first found to be so; 0: never
	talks, cut    bool          // sends a frame every 20 ms; its packets are lost
}

// modelLink runs two ends in steps of a millisecond. Like QUIC, it acknowledges every datagram.
type modelLink struct {
	now    time.Duration
	delay  time.Duration // one way
	ends   [2]modelEnd
	events map[time.Duration][]func()
}

const modelDelay = 40 * time.Millisecond

// newModelLink returns a busy link.
func newModelLink() *modelLink {
	l := &modelLink{delay: modelDelay, events: map[time.Duration][]func(){}}
	for i := range l.ends {
		l.ends[i] = modelEnd{v: newLiveness(), o: observation{greeted: true, busy: true, rtt: 2 * modelDelay}, tick: slowEvery + time.Duration(i)*7*time.Millisecond}
	}
	return l
}

func (l *modelLink) deliver(from int, delay time.Duration, f func(to *modelEnd)) {
	if e := &l.ends[from]; !e.cut && e.dead == 0 {
		l.events[l.now+delay] = append(l.events[l.now+delay], func() { f(&l.ends[1-from]) })
	}
}

func (l *modelLink) send(from int, fast, deaf bool) {
	e := &l.ends[from]
	e.sentAt = l.now
	l.deliver(from, l.delay, func(to *modelEnd) {
		wake := fast && !to.o.peerFast
		to.o.datagram, to.o.packet, to.o.deaf = true, true, to.o.deaf || deaf
		to.o.peerFast = fast
		if wake {
			l.update(1-from, false)
		}
		l.deliver(1-from, l.delay+ackDelayMax, func(to *modelEnd) { to.o.packet = true })
	})
}

func (l *modelLink) update(i int, ticked bool) {
	e := &l.ends[i]
	out := e.v.update(e.o, ticked)
	e.o = observation{greeted: true, busy: e.o.busy, peerFast: e.o.peerFast, rtt: e.o.rtt}
	if ticked || out.restart {
		e.tick = l.now + e.v.every
	}
	if out.suspect && e.suspect == 0 {
		e.suspect = l.now
	}
	if out.dead && e.dead == 0 {
		e.dead = l.now
	}
	if b := out.beat; b.send && l.now-e.sentAt >= b.gap {
		e.heartbeats++
		l.send(i, b.promise, b.silence >= suspectAfter)
	}
}

func (l *modelLink) run(d time.Duration) {
	for end := l.now + d; l.now < end; {
		l.now += time.Millisecond
		for _, f := range l.events[l.now] {
			f()
		}
		delete(l.events, l.now)
		for i := range l.ends {
			e := &l.ends[i]
			if e.talks && l.now%fastEvery == 0 {
				l.send(i, true, false)
				if e.o.frames = true; e.v.sending != fastEvery {
					l.update(i, false)
				}
			}
			if l.now == e.tick {
				l.update(i, true)
			}
		}
	}
}

// Whenever the ends start and stop sending audio, subscribe or probe, neither suspects a peer that is alive.
func TestLivenessHasNoFalseAlarms(t *testing.T) {
	for seed := range uint64(20) {
		rng, l := rand.New(rand.NewPCG(seed, 0)), newModelLink()
		for range 40 {
			i := rng.IntN(2)
			switch e := &l.ends[i]; rng.IntN(5) {
			case 0:
				e.o.busy = !e.o.busy
			case 1:
				e.o.probe = true
				l.update(i, false)
			case 2:
				e.o.unsubscribed = true
			default:
				e.talks = rng.IntN(3) == 0
			}
			l.run([]time.Duration{0, time.Second, pauseMax}[rng.IntN(3)] + time.Duration(rng.IntN(600))*time.Millisecond)
		}
		for i, e := range l.ends {
			if e.suspect != 0 || e.dead != 0 {
				t.Errorf("seed %d: end %d found its peer suspect at %v and dead at %v, want never", seed, i, e.suspect, e.dead)
			}
		}
	}
}

// The times are from the moment that the peer's packets stop arriving.
func TestLivenessDetectsFailure(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name          string
		talker        int           // the end that sends audio; -1: neither
		pause         time.Duration // since its last frame
		probe         bool
		suspect, dead time.Duration // upper bounds at end 0; suspect 0: never
	}{
		{"receiving", 1, 0, false, 80 * ms, 500 * ms},
		{"receiving, in a pause", 1, 10 * time.Second, false, 80 * ms, 500 * ms},
		{"sending", 0, 0, false, 325 * ms, 525 * ms},
		{"idle", -1, 0, false, 0, 2700 * ms},
		{"idle after audio", 1, 20 * time.Second, false, 0, 2700 * ms},
		{"idle and probed", -1, 0, true, 0, 580 * ms},
	} {
		for phase := time.Duration(0); phase < 2*time.Second; phase += 53 * ms {
			l := newModelLink()
			if c.talker >= 0 {
				l.ends[c.talker].talks = true
			}
			l.run(5*time.Second + phase)
			if c.pause > 0 {
				l.ends[c.talker].talks = false
				l.run(c.pause)
			}
			l.ends[1].cut = true
			l.run(modelDelay)
			start, e := l.now, &l.ends[0]
			if c.probe {
				l.run(ackDelayMax) // until the last acknowledgement has arrived
				start, e.o.probe = l.now, true
				l.update(0, false)
			}
			l.run(3 * time.Second)
			if (e.suspect == 0) != (c.suspect == 0) || e.suspect-start > c.suspect || e.dead < start || e.dead-start > c.dead {
				t.Errorf("%s: failure at %v, suspect at %v, dead at %v; want within %v and %v", c.name, start, e.suspect, e.dead, c.suspect, c.dead)
			}
		}
	}
}

func TestReceiverSendsNoHeartbeats(t *testing.T) {
	l := newModelLink()
	l.ends[1].talks = true
	l.run(3 * time.Second)
	before := l.ends[0].heartbeats + l.ends[1].heartbeats
	l.run(time.Minute)
	if n := l.ends[0].heartbeats + l.ends[1].heartbeats - before; n != 0 {
		t.Errorf("%d heartbeats while audio flows in one direction, want none", n)
	}
}

// When audio starts on a long link, a packet that was already in flight does not shorten the wait for acknowledgements.
func TestLivenessOnALongLink(t *testing.T) {
	l := newModelLink()
	l.delay = 175 * time.Millisecond
	for i := range l.ends {
		l.ends[i].o.rtt = 2 * l.delay
	}
	l.run(time.Minute)
	l.ends[0].talks = true
	l.run(30 * time.Millisecond)
	l.ends[0].o.packet = true
	l.run(2 * time.Second)
	if e := l.ends[0]; e.suspect != 0 || e.dead != 0 {
		t.Errorf("the sender found its peer suspect at %v and dead at %v, want never", e.suspect, e.dead)
	}
}
