package meshtest

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
)

// A node starts at a new address while its name points elsewhere. It announces the right address once the record is corrected, without a restart.
func TestMisledNodeCorrectsItsAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewSite(t, "us-east")
		first, moved := m.AddServer("first", "us-east").Found(), m.AddServer("moved", "eu-west")
		moved.byName = true
		moved.Accept(first.Node(), true)
		m.check(moved.Boot())
		m.Stop(moved.Node())
		m.Renumber(moved.Node())
		correct := m.net.Misdirect("moved", netip.AddrFrom4([4]byte{198, 51, 100, 254}))
		before := moved.Node()
		booted := WhenDone(func() { _ = moved.Boot() }) // it may not become ready with the wrong address
		m.Await("the node runs with the wrong address", func() bool {
			n := moved.Node()
			return n != nil && n != before && n.Running() && first.Node().CountAlive() == 2
		})
		misled := moved.Node()

		correct()
		<-booted
		m.Await("both nodes list the right address", func() bool {
			return misled.Ready() && !slices.ContainsFunc([]*Node{misled, first.Node()}, func(n *Node) bool {
				return n.CountAlive() != 2 || n.Parts().Mesh.Members()[1].Addresses.Gossip != "198.51.100.2:7946"
			})
		})
		if moved.Node() != misled || !misled.Running() {
			t.Error("the node has restarted")
		}
	})
}
