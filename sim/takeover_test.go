package sim

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/rooms/failover"
)

// backMax is how long a program may be away when its home dies, beside the ways from home to the standby and from there to who
// listens, which are up to 170 ms each here.
const backMax = 500 * time.Millisecond

// The home dies while somebody talks elsewhere: everybody else hears the standby soon, and nothing of the old epoch afterwards
// (which every world checks).
func TestHomeDies(t *testing.T) {
	looked := 0
	var worst time.Duration
	for seed := range uint64(60) {
		w := newWorld(Config{Seed: seed + 1, Nodes: 9, Regions: 3})
		w.settleIn()
		w.run(calmBefore + 4*time.Second - backMax)
		l := w.rooms[0]
		// The bound applies once the standby has subscribed to the home's program. Until the first frame arrives, it
		// waits longer on purpose (see failover.Watch). So the crash comes when the standby has been the same for backMax.
		for stable := false; !stable && w.failure == ""; {
			standby := l.state.Standby
			w.run(w.now + backMax)
			stable = l.state.Standby == standby
		}
		home := w.index[l.state.Home]
		elsewhere := false
		for _, p := range w.people {
			elsewhere = elsewhere || p.room == 0 && p.speaks && p.node != home && l.state.Audible(p.user)
		}
		if !elsewhere || l.state.Standby.Node == "" {
			continue
		}
		looked++
		before, died, standby := l.state.Epoch, w.now, w.nodes[w.index[l.state.Standby.Node]]
		var listening []*node
		for _, n := range w.nodes {
			if n.index != home && len(n.served[0].duties.Listen) > 0 {
				listening = append(listening, n)
			}
		}
		w.crash(home)
		heard := map[int]time.Duration{}
		for w.now < died+2*time.Second && w.failure == "" {
			w.run(w.now + 5*time.Millisecond)
			for _, n := range w.nodes {
				if s := n.served[0]; heard[n.index] == 0 && s.epoch > before {
					heard[n.index] = w.now - died
				}
			}
		}
		for _, n := range listening {
			// Links notice a beat later here than package link's do.
			most := backMax + beat + OneWay(w.nodes[home].place, standby.place) + OneWay(standby.place, n.place)
			if at := heard[n.index]; at == 0 || at > most {
				t.Errorf("seed %d: %s hears the standby %v after the home died, want at most %v", seed+1, n.id, at, most)
			}
			worst = max(worst, heard[n.index])
		}
		if w.failure != "" {
			t.Errorf("seed %d: %s", seed+1, w.failure)
		}
	}
	if looked < 20 {
		t.Errorf("only %d worlds had somebody who talks elsewhere", looked)
	}
	t.Logf("%d worlds, at most %v", looked, worst)
}

// The home's process is short of time for five seconds: it stands still again and again. Up to 100 ms at once cost the listeners just that;
// after more it asks the log before it writes again, and a standby that hears nothing for 240 ms takes over. A home that lives enough to write
// in between, and too little to hear all who speak, gives the room to its standby the second time. So nobody else is without a voice for longer
// than where the home dies.
func TestHomeIsShortOfTime(t *testing.T) {
	for _, c := range []struct {
		still, runs time.Duration
		takeovers   bool
	}{
		{80 * time.Millisecond, 40 * time.Millisecond, false}, {200 * time.Millisecond, 100 * time.Millisecond, true},
		{120 * time.Millisecond, 60 * time.Millisecond, true}, {700 * time.Millisecond, 100 * time.Millisecond, true},
	} {
		looked, taken := 0, 0
		var worst time.Duration
		for seed := range uint64(60) {
			w := newWorld(Config{Seed: seed + 1, Nodes: 9, Regions: 3})
			w.settleIn()
			w.run(calmBefore + 4*time.Second)
			l := w.rooms[0]
			home, speaker := w.index[l.state.Home], (*person)(nil)
			for _, p := range w.people {
				if p.room == 0 && p.speaks && p.node != home && l.state.Audible(p.user) {
					speaker = p
				}
			}
			if speaker == nil || l.state.Standby.Node == "" {
				continue
			}
			looked++
			took, pause, at := w.shortOfTime(home, speaker, c.still, c.runs)
			if w.failure != "" {
				t.Errorf("seed %d: %s", seed+1, w.failure)
			}
			if took {
				taken++
			}
			if worst = max(worst, pause); pause > backMax+beat+at {
				t.Errorf("seed %d: home stands still for %v at a time, and somebody hears nothing for %v, want at most %v", seed+1, c.still, pause, backMax+beat+at)
			}
		}
		t.Logf("still for %v, then running for %v: %d of %d homes taken over, at most %v without a voice", c.still, c.runs, taken, looked, worst)
		if looked < 20 || taken > 0 != c.takeovers {
			t.Errorf("home stands still for %v at a time: %d of %d are taken over", c.still, taken, looked)
		}
	}
}

// shortOfTime has the first room's home stand still again and again, for five seconds or until the speaker goes to another node.
// It returns whether the standby has taken over, the longest time in which a node that listens elsewhere heard nothing of the speaker, and how
// long the way from home over the standby is to it.
func (w *World) shortOfTime(home int, speaker *person, still, runs time.Duration) (took bool, pause, way time.Duration) {
	l, began := w.rooms[0], w.now
	session := func() rotunda.Epoch {
		p, _ := l.state.Participant(speaker.user)
		return p.Epoch
	}
	first, at := session(), speaker.node
	next := l.state.Standby
	standby := w.nodes[w.index[next.Node]]
	w.starve(home, still, runs, 5*time.Second)
	idle := make([]time.Duration, len(w.nodes)) // when nobody listened there last
	for w.now < began+5*time.Second && w.failure == "" {
		w.run(w.now + 5*time.Millisecond)
		if l.state.Epoch > next.Epoch || !l.state.Audible(speaker.user) || session() != first || speaker.node != at {
			break
		}
		took = l.state.Epoch == next.Epoch
		for _, n := range w.nodes {
			s := n.served[0]
			if len(s.duties.Listen) == 0 {
				idle[n.index] = w.now
				continue
			}
			if n.index == home || s.heard[speaker.user] < began {
				continue
			}
			if p := w.now - max(s.heard[speaker.user], idle[n.index]); p > pause {
				pause, way = p, OneWay(w.nodes[home].place, standby.place)+OneWay(standby.place, n.place)
			}
		}
	}
	return took, pause, way
}

// A standby that was replaced while it was cut off has taken over, and dies before it can say so: whoever heard it hears home
// again all the same, because somebody who heard it tells the log.
func TestReplacedStandbyDiesUnheardOf(t *testing.T) {
	const worlds = 100
	for _, rule := range []broken{{}, {unknown: true}} {
		looked, deaf := 0, 0
		for seed := range uint64(worlds) {
			w := newWorld(Config{Seed: seed + 1, Nodes: 9, Regions: 3, broken: rule})
			w.settleIn()
			w.run(calmBefore + 4*time.Second)
			heard, back := w.standbyDiesUnheardOf()
			if w.failure != "" {
				t.Errorf("seed %d: %s", seed+1, w.failure)
			}
			if !heard {
				continue // nobody listened, or nobody spoke on the side that was cut off
			}
			if looked++; !back {
				deaf++
			}
		}
		t.Logf("without the rule %t: of %d who heard the standby, %d do not hear home", rule.unknown, looked, deaf)
		if looked < worlds/3 || !rule.unknown && deaf > 0 || rule.unknown && deaf < looked/4 { // some homes move soon for other reasons
			t.Errorf("without the rule %t: of %d who heard the standby %d do not hear home", rule.unknown, looked, deaf)
		}
	}
}

// backSoon is within what time the log has an epoch above one that it did not know, once those who heard it reach it.
const backSoon = failover.ReportAfter + 1500*time.Millisecond

// standbyDiesUnheardOf cuts the first room's standby off together with a node that listens, has home name another one, ends the
// standby, and puts the other node back. heard is whether that node heard a program that the log does not know of, back is
// whether the log has a newer one soon, and the node hears it.
func (w *World) standbyDiesUnheardOf() (heard, back bool) {
	l := w.rooms[0]
	was, home := l.state.Standby, l.state.Home
	if was.Node == "" {
		return false, false
	}
	standby, side := w.index[was.Node], make([]bool, len(w.nodes))
	ear, other := (*served)(nil), rotunda.NodeID("")
	for _, n := range w.nodes {
		switch s := n.served[0]; {
		case n.id == was.Node, n.id == home, !n.within(l.fence):
		case ear == nil && len(s.players) > 0:
			ear = s
		default:
			other = n.id
		}
	}
	if ear == nil {
		return false, false
	}
	side[standby], side[ear.n.index] = true, true
	if other == "" { // nobody else is inside the fence
		return false, false
	}
	w.part(side, 1)
	w.run(w.now + time.Second)
	leader := w.leader()
	if leader < 0 || side[leader] || !w.append(l, leader, start.Add(w.now), room.Actor{System: true}, room.StandBy{Node: other, By: home}) {
		return false, false
	}
	w.crash(standby)
	heard = ear.epoch == was.Epoch && l.state.Epoch < was.Epoch
	w.part(side, -1)
	w.run(w.now + backSoon)
	if l.state.Epoch <= was.Epoch {
		return heard, false
	}
	w.run(w.now + backMax + 3*time.Second)                      // links that were cut come up again, and homes move for other reasons
	return heard && len(ear.players) > 0, ear.epoch > was.Epoch // who has left listens no more
}
