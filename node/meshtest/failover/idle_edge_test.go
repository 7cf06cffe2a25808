package failover_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/internal/network/memnet"
	"rotunda/node/meshtest"
)

func TestIdleEdgeSendsLittle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const seconds, idleMax = 20, 30 // bytes a second
		m := startEdgeMesh(t)
		rate := func() int {
			links := memnet.Port{Number: 7443}
			before := m.near.Host().Traffic()[links].Sent
			time.Sleep(seconds * time.Second)
			return (m.near.Host().Traffic()[links].Sent - before) / seconds
		}
		m.near.Guest("ada")
		busy := rate()
		time.Sleep(20 * time.Second)
		idle := rate()
		if t.Logf("bytes a second: %d while busy, %d while idle", busy, idle); idle > idleMax {
			t.Errorf("an idle edge sends %d bytes a second, want at most %d", idle, idleMax)
		}
	})
}

// An idle edge does not monitor its uplink closely. Its first requests must nevertheless succeed, and respect a ban that it has missed.
func TestIdleEdgeChecksItsUplink(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(edgeMesh){
		"the core node dies":     func(m edgeMesh) { m.Kill(m.eu) },
		"large packets are lost": func(m edgeMesh) { m.eu.LinkTo(m.near).SetLimits(memnet.Limits{MTU: 100}) },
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
				fault(m)
				olga.Expect(http.StatusNoContent, "PUT", "/v1/operator/bans/"+string(bob.User), `{"reason":"Spam"}`)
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
