package failover_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/node/meshtest"
)

// No address changes, so links, gossip and the edge's uplink work without DNS, also after a restart.
func TestMeshNeedsNoDNS(t *testing.T) {
	t.Parallel()
	faults := map[string]func(*meshtest.Node) (restore func()){
		"failing": func(n *meshtest.Node) func() { return n.Host().FailDNS() },
		"silent":  func(n *meshtest.Node) func() { return n.Host().SilenceDNS() },
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := meshtest.Start(t, "us-east", "eu-west")
				edge := m.AddEdge("ap-south")
				time.Sleep(5 * time.Second)
				var restores []func()
				for _, n := range m.Nodes() {
					restores = append(restores, fault(n))
				}
				m.Terminate(m.Node("eu-west"))
				core := m.Restart(m.Node("eu-west"))
				edge = m.Restart(edge)
				m.AwaitMembership()
				wantAudioBetween(core, edge)
				for _, n := range m.Nodes() {
					awaitReadyz(m, n, "DNS fails for")
					if health := n.AdminGet("/readyz").Body; strings.Contains(health, "UDP") {
						t.Errorf("%s blames the firewall: %s", n.ID, health)
					}
				}
				for _, restore := range restores {
					restore()
				}
				for _, n := range m.Nodes() {
					m.Await(string(n.ID)+" no longer blames DNS", func() bool { return !strings.Contains(n.AdminGet("/readyz").Body, "DNS") })
				}
			})
		})
	}
}
