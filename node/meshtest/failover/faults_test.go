package failover_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"rotunda/node/meshtest"
)

// Each fault has its effect on the membership and on writes, and the mesh recovers when the fault ends.
func TestMeshRecoversFromEachFault(t *testing.T) {
	t.Parallel()
	type mesh = meshtest.Mesh
	type node = meshtest.Node
	for name, c := range map[string]struct {
		begin    func(*mesh, *node) (end func())
		alive    int  // according to the first node, during the fault
		writable bool // at the first node, during the fault
	}{
		"freeze":         {(*mesh).Freeze, 2, true},
		"partition":      {func(m *mesh, n *node) func() { return m.Partition(n) }, 2, true},
		"log stopped":    {func(m *mesh, _ *node) func() { return m.StopLog() }, 3, false},
		"lossy link":     {func(m *mesh, n *node) func() { return m.Lose(m.Nodes()[0], n, 0.2) }, 3, true},
		"kill, restart":  {func(m *mesh, n *node) func() { m.Kill(n); return func() { m.Restart(n) } }, 2, true},
		"drain, restart": {func(m *mesh, n *node) func() { m.Drain(n); return func() { m.Restart(n) } }, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := meshtest.Start(t, "us-east", "eu-west", "ap-south")
				first := m.Node("us-east")
				ada := first.Guest("ada")
				end := c.begin(m, m.Node("eu-west"))
				m.Await("the first node has detected the fault", func() bool { return first.CountAlive() == c.alive })
				err := ada.Call(t.Context(), http.MethodPost, "/v1/rooms", map[string]string{"title": "During the fault"}, nil)
				if (err == nil) != c.writable {
					t.Errorf("creating a room returned %v, want success: %t", err, c.writable)
				}

				end()
				for _, n := range m.Nodes() {
					m.Await(string(n.ID)+" sees all nodes", func() bool { return n.CountAlive() == 3 })
				}
				bob := m.Node("eu-west").Guest("bob")
				room := bob.CreateRoom()
				bob.Speak(room, 440)
				ada.Listen(room)
				m.Await("the listener is counted", func() bool { return first.Metric("rotunda_listeners") == 1 })
			})
		})
	}
}
