package failover_test

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/internal/network/memnet"
	"rotunda/node/env"
	"rotunda/node/meshtest"
)

func TestIdleEdgeSendsLittle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const seconds, idleMax = 20, 1000 // bytes a second
		m := startEdgeMesh(t)
		links := memnet.Port{Number: 7443}
		before := m.near.Host().Traffic()[links].Sent
		time.Sleep(seconds * time.Second)
		idle := (m.near.Host().Traffic()[links].Sent - before) / seconds
		if t.Logf("%d bytes a second", idle); idle > idleMax {
			t.Errorf("an idle edge sends %d bytes a second, want at most %d", idle, idleMax)
		}
	})
}

// An idle edge replaces a failed uplink before a request needs it, and receives the bans that it has missed.
func TestIdleEdgeChecksItsUplink(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault   func(edgeMesh)
		noticed time.Duration
	}{
		"the core node dies":     {func(m edgeMesh) { m.Kill(m.eu) }, 2 * time.Second},
		"large packets are lost": {func(m edgeMesh) { m.eu.LinkTo(m.near).SetLimits(memnet.Limits{MTU: 100}) }, 7 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := startEdgeMesh(t)
				ada, bob, olga := m.near.Guest("ada"), m.near.Guest("bob"), m.us.Operator("olga")
				room := m.us.Guest("cyd").CreateRoom()
				time.Sleep(40 * time.Second)
				if core := m.near.Parts().Core; core != m.eu.ID {
					t.Fatalf("the edge uses %q, want %s", core, m.eu.ID)
				}
				c.fault(m)
				failed := time.Now()
				olga.Expect(http.StatusNoContent, "PUT", "/v1/operator/bans/"+string(bob.User), `{"reason":"Spam"}`)
				m.AwaitEvery(time.Millisecond, "the edge notices the fault", func() bool { return m.near.Parts().Core != m.eu.ID })
				meshtest.WantAtMost(t, "noticing the fault", time.Since(failed), c.noticed)
				meshtest.WantAtMost(t, "the first requests", meshtest.Took(func() {
					listed := meshtest.WhenDone(func() { ada.Expect(http.StatusOK, "GET", "/v1/rooms", "") })
					if r := bob.Request("POST", api.RoomPath(room, "/whep"), "v=0", "Content-Type", "application/sdp"); r.Status != http.StatusForbidden {
						t.Errorf("a banned user gets %d %s", r.Status, r.Body)
					}
					<-listed
				}), 1500*time.Millisecond)
			})
		})
	}
}

func TestIdleEdgeHoldsARequestWhileItReconnects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startEdgeMesh(t)
		ada := m.near.Guest("ada")
		time.Sleep(40 * time.Second)
		m.eu.LinkTo(m.near).Interrupt(time.Minute) // the core node stays a member, so only the timeout reveals the fault
		for m.near.Parts().Core == m.eu.ID {
			time.Sleep(time.Millisecond)
		}
		if core := m.near.Parts().Core; core != "" {
			t.Fatalf("the edge has moved to %s without a gap", core)
		}
		meshtest.WantAtMost(t, "the request", meshtest.Took(func() { ada.CreateRoom() }), 1500*time.Millisecond)
	})
}

// A core node that is stopping still completes handshakes, and acknowledges a request that it will never answer.
func TestEdgeThatDialsAStoppingCoreNoticesItsRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		core, edge := m.Nth(0), m.AddEdge("eu-west")
		time.Sleep(40 * time.Second)
		m.Terminate(core)
		m.Restart(core)
		meshtest.WantAtMost(t, "reconnecting to the restarted core node", meshtest.Took(func() {
			m.Await("the edge has reconnected", func() bool { return edge.Logged("connected to a core node") == 2 })
		}), 2*time.Second)
	})
}

// A core node accepts uplinks before it has opened its log, and serves them only afterwards.
func TestEdgeWaitsQuietlyForAStartingCore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Env: func(_ *meshtest.Node, e *env.Env) {
			open := e.OpenLog
			e.OpenLog = func(ctx context.Context) (env.Log, error) {
				time.Sleep(3 * time.Second)
				return open(ctx)
			}
		}}, "us-east")
		core, edge := m.Nth(0), m.AddEdge("eu-west")
		m.Kill(edge)
		m.Kill(core)
		resume := m.StopLog() // Restart then returns at once
		m.Restart(core)
		edge = m.Restart(edge)
		resume()
		m.Await("the edge has connected", edge.Ready)
		if edge.Logged("cannot use a core node") > 0 || edge.Logged("the node is starting") != 1 {
			t.Error("the edge does not report once, and without a warning, that its core node is starting")
		}
	})
}

func TestEdgeKeepsASlowCoreAndNoticesItsRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		core, edge := m.Nth(0), m.AddEdge("eu-west")
		connections := func() int { return edge.Logged("connected to a core node") }
		time.Sleep(40 * time.Second)
		if n := core.Logged("level=WARN") + edge.Logged("level=WARN"); n > 0 {
			t.Errorf("a healthy start has logged %d warnings", n)
		}
		thaw := m.Freeze(core)
		time.Sleep(8 * time.Second)
		thaw()
		time.Sleep(40 * time.Second)
		if edge.Parts().Core != core.ID || connections() != 1 {
			t.Errorf("after a stall, the edge uses %q and has connected %d times, want once", edge.Parts().Core, connections())
		}
		m.Restart(core)
		meshtest.WantAtMost(t, "reconnecting to the restarted core node", meshtest.Took(func() {
			m.Await("the edge has reconnected", func() bool { return connections() == 2 })
		}), 2*time.Second)
	})
}
