package access_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/node"
	"rotunda/node/meshtest"
	"rotunda/node/ops/admin"
)

// cacheMax is how long a browser or a shared cache may go on serving what was taken back.
const cacheMax = time.Hour

// A comeback is a way in which old state can return. After it, the test runs all probes at all nodes.
type comeback struct {
	name string
	run  func(w *world)
}

var (
	anotherDevice = comeback{"another device", func(w *world) {
		w.device = 1
		w.wantGranted()
		w.device = 0
		w.takeBack()
		w.device = 1
	}}
	restoreOnTheSameDisk = comeback{"a restore on the same disk", func(w *world) {
		w.device = 0
		w.whileStopped(func() { disk := w.log.Backup(); w.log.Lose(); w.restore(w.old, disk) })
	}}
	restoreAfterALoss = comeback{"a restore into an empty log", func(w *world) {
		var local *eventlog.Image
		w.whileStopped(func() { local = w.log.Backup(); w.log.Lose() })
		w.restore(w.old, local)
		time.Sleep(5 * time.Second)
	}}
	restoreInUse = comeback{"a restore into the log in use", func(w *world) {
		w.restore(w.old)
		time.Sleep(5 * time.Second)
	}}
	lostLog = comeback{"a start without the log", func(w *world) {
		w.whileStopped(func() { local := w.log.Backup(); w.log.Lose(); w.restore(local) })
	}}
	caches         = comeback{"an HTTP cache", func(w *world) { w.revalidates = true }}
	nextOccurrence = comeback{"the next occurrence", func(w *world) {
		for _, c := range w.trials {
			c.advance()
		}
	}}
)

// away returns the comeback of two nodes that miss every decision: one is stopped, and the other is cut off.
func away(stopped, cutOff int) comeback {
	return comeback{"the return of nodes", func(w *world) {
		w.m.Stop(w.m.Nth(stopped))
		heal := w.m.Partition(w.m.Nth(cutOff))
		w.takeBack()
		heal()
		time.Sleep(5 * time.Second) // the node that was cut off reconnects
		w.m.Restart(w.m.Nth(stopped))
	}}
}

// TestTakenBackStaysTakenBack crosses every way to take something back with every way in which old state can return. Comebacks share
// a mesh to save time, and the first one of each takes everything back.
func TestTakenBackStaysTakenBack(t *testing.T) {
	t.Parallel()
	const core, edge = 1, 2
	for name, story := range map[string]struct {
		cores, edges int
		comebacks    []comeback
	}{
		"sole node":         {1, 0, []comeback{anotherDevice, restoreInUse, restoreOnTheSameDisk, restoreAfterALoss, lostLog, nextOccurrence}},
		"stopped core node": {2, 1, []comeback{away(core, edge), caches}},
		"stopped edge":      {2, 1, []comeback{away(edge, core), restoreInUse}},
	} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			w := newWorld(t, story.cores, story.edges)
			for _, way := range story.comebacks {
				way.run(w)
				w.wantRoomsIntact(way.name)
				w.eachProbe(func(c *trial, p *probe, at *meshtest.Node) {
					if works, got := c.try(p, at); works {
						t.Errorf("after %s: %s: %s works at %s: %.200s", way.name, c, p, at.ID, got)
					}
				})
			}
			if story.cores == 1 {
				w.wantRollbackRevives()
			}
		})
	}
}

// wantRollbackRevives goes back on purpose. A trial that does not notice this would not notice a faulty restore either.
func (w *world) wantRollbackRevives() {
	w.whileStopped(func() { disk := w.log.Backup(); w.log.Lose(); w.restore(w.old.RolledBack(disk)) })
	for _, c := range w.trials {
		c.room = c.first
		revived := func(p *probe) bool { works, _ := c.try(p, w.m.Nth(0)); return works }
		if !c.deletesFiles && !slices.ContainsFunc(c.probes, revived) {
			w.Errorf("%s: no probe notices a rollback", c)
		}
	}
}

// Every route that can change something must say whether it takes something back.
func TestEveryRouteSaysWhatItTakesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var routes []string
		for _, op := range meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, node.Features()...).Nth(0).Parts().API.Operations() {
			if op.Method != "" && op.Method != http.MethodGet && op.Method != http.MethodOptions {
				routes = append(routes, strings.Replace(op.Pattern(), "/v1/rooms/{room}", "~", 1))
			}
		}
		for _, spec := range admin.Table() {
			if !strings.HasPrefix(spec.Pattern, "GET ") {
				routes = append(routes, adminPort+spec.Pattern)
			}
		}
		declared := slices.Concat(takesNothingBack, slices.Collect(maps.Keys(testedElsewhere)))
		for _, tb := range takeBacks {
			if slices.Contains(takesNothingBack, tb.route) {
				t.Errorf("%s is in both takeBacks and takesNothingBack", tb.route)
			}
			declared = append(declared, tb.route)
		}
		for _, route := range routes {
			if !slices.Contains(declared, route) {
				t.Errorf("add %q to takeBacks or to takesNothingBack, in taken_back_routes_test.go", route)
			}
		}
		for _, route := range declared {
			if !slices.Contains(routes, route) {
				t.Errorf("the route %q no longer exists", route)
			}
		}
	})
}

func (w *world) restore(first *eventlog.Image, more ...*eventlog.Image) {
	noError(w.T, w.log.Restore(w.Context(), first, more...))
}

// whileStopped stops all nodes, calls f, and starts them again.
func (w *world) whileStopped(f func()) {
	for _, n := range slices.Backward(w.m.Nodes()) {
		w.m.Stop(n)
	}
	f()
	for _, n := range w.m.Nodes() {
		w.m.Restart(n)
	}
}

// advance ends the trial's room, and directs its probes at the next occurrence.
func (c *trial) advance() {
	if c.room == "" || c.thisRoomOnly {
		return
	}
	c.must(c.host, "POST ~/end", "")
	var found struct{ Next struct{ ID rotunda.RoomID } }
	c.m.Await(c.String()+" has a next occurrence", func() bool {
		c.decode(c.must(c.host, "GET ~/next", ""), &found)
		return found.Next.ID != ""
	})
	c.room = found.Next.ID
	c.must(c.host, "POST ~/start", "")
}

// wantRoomsIntact checks that the probes will not fail merely because a room has been lost or has ended.
func (w *world) wantRoomsIntact(after string) {
	for _, c := range w.trials {
		if c.room == "" || c.endsRoom {
			continue
		}
		for _, n := range w.m.Nodes() {
			var v struct{ State string }
			r := c.send(w.operator, n, "GET ~", "")
			if c.decode(r.Body, &v); r.Status != http.StatusOK || (v.State == "ended") != c.ended {
				w.Errorf("after %s: %s: at %s, the room has the status %d and the state %q", after, c, n.ID, r.Status, v.State)
			}
		}
	}
}
