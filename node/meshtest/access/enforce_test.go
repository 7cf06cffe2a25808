package access_test

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/meshtest"
)

// trail is what a node carried of one stream, in the order in which it did.
type trail struct {
	stream rotunda.StreamID
	origin rotunda.NodeID
	at     *meshtest.Node

	mu     sync.Mutex // guards what follows
	frames []carried
}

type carried struct {
	seq     rotunda.Seq
	sources rotunda.Sources
}

// newest is the number of the latest frame, and how many there were.
func (t *trail) newest() (seq rotunda.Seq, count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.frames {
		seq = max(seq, f.seq)
	}
	return seq, len(t.frames)
}

// since lists the frames that this node carried after the first count of them.
func (t *trail) since(count int) []carried {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.frames[count:])
}

func (c carried) holds(ssrc rotunda.SSRC) bool {
	for i := range c.sources.Len() {
		if c.sources.At(i) == ssrc {
			return true
		}
	}
	return false
}

// enforcing looks at how decisions take effect on the nodes of a mesh in which people speak and listen.
type enforcing struct {
	*meshtest.Mesh
	id       string
	serving  []*meshtest.Node // those with people
	keeper   *meshtest.Node   // of the log; nil while it is down
	speakers []*meshtest.User
	ears     []*meshtest.Receiver
}

// part lists the nodes that have to do with a stream from origin. The node with the log may have taken over the room.
func (e *enforcing) part(origin rotunda.NodeID) []*meshtest.Node {
	if e.keeper != nil && e.keeper.ID == origin {
		return append(slices.Clip(e.serving), e.keeper)
	}
	return e.serving
}

// placed is the room's state with a home that is up.
func (e *enforcing) placed() (state *room.State) {
	e.T().Helper()
	e.Await("the room has a home that is up", func() bool {
		s, err := e.serving[0].Parts().Control.Get(e.T().Context(), rotunda.RoomID(e.id))
		noError(e.T(), err)
		state = s
		return slices.ContainsFunc(e.part(s.Home), func(n *meshtest.Node) bool { return n.ID == s.Home })
	})
	return state
}

// follow notes what the nodes carry of a stream until the test, or stop, ends it.
func (e *enforcing) follow(s rotunda.StreamID, origin rotunda.NodeID) (trails []*trail, stop func()) {
	e.T().Helper()
	var ends []func()
	for _, n := range e.part(origin) {
		t := &trail{stream: s, origin: origin, at: n}
		sub, err := n.Parts().Mesh.Subscribe(s, origin, func(f *rotunda.Frame) {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.frames = append(t.frames, carried{f.Seq, f.Sources})
		})
		noError(e.T(), err)
		trails, ends = append(trails, t), append(ends, sub.Close)
	}
	return trails, func() {
		for _, end := range ends {
			end()
		}
	}
}

// learned is what had been carried when it was first seen that a node knows that somebody is muted: by all nodes, for a frame
// that one of them carries later may have been under way to it.
type learned struct {
	count  int                            // by this trail
	newest map[rotunda.NodeID]rotunda.Seq // of its stream, by each node
}

// marks waits until the room's state says on each node that somebody is muted, and says for each trail what had been carried by its
// node then. With the room's lock held the state is there when what it asks for is done.
func (e *enforcing) marks(p *meshtest.User, trails []*trail) map[*trail]learned {
	e.T().Helper()
	marks := map[*trail]learned{}
	nodes := map[*meshtest.Node]bool{}
	for _, t := range trails {
		nodes[t.at] = true
	}
	for n := range nodes {
		e.AwaitEvery(10*time.Millisecond, fmt.Sprintf("%s knows that %s is muted", n.ID, p.ID()), func() bool {
			// without one it was the home, and has nothing to do with the room any more
			if s := n.Parts().Rooms.State(rotunda.RoomID(e.id)); s != nil && !s.Muted(p.User) {
				return false
			}
			for _, t := range trails {
				if t.at != n {
					continue
				}
				l := learned{newest: map[rotunda.NodeID]rotunda.Seq{}}
				_, l.count = t.newest()
				for _, o := range trails {
					if o.stream == t.stream {
						l.newest[o.at.ID], _ = o.newest()
					}
				}
				marks[t] = l
			}
			return true
		})
	}
	return marks
}

// check looks at what was carried after that: where a stream begins nothing of the person; elsewhere nothing that began later than its
// origin knew. The mixer lets go of what it holds of their sound, so no frame is excused.
func (e *enforcing) check(p *meshtest.User, ssrc rotunda.SSRC, trails []*trail, marks map[*trail]learned) {
	e.T().Helper()
	for _, t := range trails {
		began := marks[t].newest[t.origin] // at the latest when this node knew
		if t.stream.Track == rotunda.Program {
			i := slices.IndexFunc(trails, func(o *trail) bool { return o.stream == t.stream && o.at.ID == t.origin })
			began = marks[trails[i]].newest[t.origin] // what home mixed before it knew may be heard
		}
		for _, f := range t.since(marks[t].count) {
			theirs := t.stream.Track == rotunda.Mic(p.User) || f.holds(ssrc)
			if theirs && (t.at.ID == t.origin || f.seq > began) {
				e.T().Errorf("%s carried frame %d of %s from %s, with the sound of %s, after it knew that they are muted; frame %d was the last before that", t.at.ID,
					f.seq, t.stream, t.origin, p.ID(), began)
			}
		}
	}
}

// open lets everybody be heard again.
func (e *enforcing) open() {
	e.T().Helper()
	for _, p := range e.speakers {
		p.Do("DELETE", "/rooms/"+e.id+"/participants/"+p.ID()+"/mute", nil, nil, http.StatusOK)
	}
	e.hear("everybody is heard", len(e.speakers))
}

func (e *enforcing) hear(what string, n int) {
	e.T().Helper()
	for _, ear := range e.ears {
		e.AwaitEvery(10*time.Millisecond, what, func() bool {
			return ear.SourceCount() == n
		})
	}
}

// agree reports whether the nodes with people know that everybody may be heard, and whose program it is: what they know afterwards is
// the next decision, and not the one before.
func (e *enforcing) agree(epoch rotunda.Epoch) bool {
	for _, n := range e.serving {
		s := n.Parts().Rooms.State(rotunda.RoomID(e.id))
		if s.Epoch != epoch || slices.ContainsFunc(e.speakers, func(p *meshtest.User) bool { return s.Muted(p.User) }) {
			return false
		}
	}
	return true
}

// flow reports whether something has come by all trails.
func flow(trails []*trail) bool {
	return !slices.ContainsFunc(trails, func(t *trail) bool { _, n := t.newest(); return n == 0 })
}

// mute has all but one muted at the same time, and checks that each is silent where that is known.
func (e *enforcing) mute(but int) {
	e.T().Helper()
	state := e.placed()
	program, stop := e.follow(rotunda.StreamID{Room: state.ID, Track: rotunda.Program, Epoch: state.Epoch}, state.Home)
	defer stop()
	var next []*trail // of whoever takes the room over before the log can say so
	if by := state.Standby; by.Node != "" {
		var stop func()
		next, stop = e.follow(rotunda.StreamID{Room: state.ID, Track: rotunda.Program, Epoch: by.Epoch}, by.Node)
		defer stop()
	}
	var trails []*trail
	for _, s := range state.Stage() {
		mic, stop := e.follow(rotunda.StreamID{Room: state.ID, Track: rotunda.Mic(s.User), Epoch: s.Epoch}, s.Node)
		defer stop()
		trails = append(trails, mic...)
	}
	moved := false
	e.Await("every stream comes to every node", func() bool {
		moved = e.placed().Epoch != state.Epoch
		if len(next) > 0 && flow(next) {
			program = next
		}
		return moved || e.agree(state.Epoch) && flow(trails) && flow(program)
	})
	trails = append(trails, program...)
	if moved { // another node has taken over: its program it is that people hear
		stop()
		e.mute(but)
		return
	}
	refused := func() (n float64) {
		for i := range e.Nodes() {
			if slices.Contains(e.serving, e.Nth(i)) {
				n += e.Nth(i).Metric(`rotunda_ingest_dropped_total{reason="muted"}`)
			}
		}
		return n
	}
	before := refused()
	muted := slices.Delete(slices.Clone(e.speakers), but, but+1)
	var wg sync.WaitGroup
	for _, p := range muted {
		wg.Go(func() { p.Do("POST", "/rooms/"+e.id+"/participants/"+p.ID()+"/mute", nil, nil, http.StatusOK) })
	}
	marks := map[*meshtest.User]map[*trail]learned{}
	for _, p := range muted {
		var of []*trail
		for _, t := range trails {
			if t.stream.Track == rotunda.Program || t.stream.Track == rotunda.Mic(p.User) {
				of = append(of, t)
			}
		}
		marks[p] = e.marks(p, of)
	}
	wg.Wait()
	e.hear("only one is heard", 1)
	var played []int
	for _, ear := range e.ears {
		played = append(played, ear.Count())
	}
	e.Await("they go on speaking, and the room goes on", func() bool {
		if refused() < before+float64(10*len(muted)) {
			return false
		}
		for i, ear := range e.ears {
			if ear.Count() < played[i]+25 {
				return false
			}
		}
		return true
	})
	for _, p := range muted {
		var of []*trail
		for t := range marks[p] {
			of = append(of, t)
		}
		e.check(p, state.SSRC(p.User), of, marks[p])
	}
}

// Five speakers on two nodes are muted over and over, by the log and then, without it, by facts. Each node that knows of a decision
// carries nothing of theirs from then on that was not under way; each node comes to know of each decision; and each is measured once.
// How long it takes is a figure (tools/figures); how long it may wait for the log and for the mesh, control.TestPatience and
// cascade.TestFloodReachesEverybodyOnce check in virtual time.
func TestDecisionsAreEnforcedWhereTheyAreKnown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada := m.Nth(1).Guest("Ada")
		e := &enforcing{Mesh: m, id: ada.CreateTitledRoom("Muted over and over"), serving: m.Nodes()[1:3], keeper: m.Nth(0), speakers: []*meshtest.User{ada}}
		ada.SayTone(e.id, 300)
		for i := range 4 {
			p := m.Nth(1 + i%2).Guest(fmt.Sprint("Speaker ", i))
			p.Do("POST", "/rooms/"+e.id+"/requests", nil, nil, http.StatusOK)
			ada.Do("POST", "/rooms/"+e.id+"/requests/"+p.ID()+"/approve", nil, nil, http.StatusOK)
			p.AwaitOnStage(e.id)
			p.SayTone(e.id, 500+200*float64(i))
			e.speakers = append(e.speakers, p)
		}
		e.ears = []*meshtest.Receiver{m.Nth(1).Guest("Dan").Receive(e.id, 1), m.Nth(2).Guest("Eve").Receive(e.id, 1)}

		rounds := meshtest.Scale(2, 10)
		for i := range rounds {
			e.open()
			e.mute(i % len(e.speakers))
		}
		e.open()
		m.Await("the keeper is not home", func() bool { // else the log goes on saying so while it is down
			by := e.placed().Home
			if by != e.keeper.ID {
				return true
			}
			// fails until the room has a standby
			_, _ = e.serving[0].Parts().Control.Do(t.Context(), rotunda.RoomID(e.id), room.Actor{System: true}, room.HandOver{By: by})
			return false
		})
		e.keeper = nil
		restart := m.StopFirstNodeAndLog()
		e.mute(0)
		keeper := restart()
		m.Await("what was decided without the log is in it", func() bool {
			s, err := keeper.Parts().Control.Get(t.Context(), rotunda.RoomID(e.id))
			if err != nil {
				return false
			}
			return !slices.ContainsFunc(s.Stage(), func(p room.Participant) bool { return p.Muted == (string(p.User) == ada.ID()) })
		})
		m.Await("every node has the log again", func() bool {
			return m.Nth(1).Parts().Control.Available() && m.Nth(2).Parts().Control.Available()
		})
		e.open()
		for _, node := range []int{1, 2} {
			want := float64(rounds+1) * 4
			m.Await("every decision is measured", func() bool { return m.Nth(node).Metric("rotunda_enforcement_seconds_count") >= want })
			if n := m.Nth(node).Metric("rotunda_enforcement_seconds_count"); n != want {
				t.Errorf("node %d has measured %v decisions, want %v", node, n, want)
			}
		}
	})
}
