package meshtest

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

// A node starts at a new address while its name points elsewhere. It announces the right address once the record is corrected.
func TestMisledNodeRestarts(t *testing.T) {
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
		time.Sleep(15 * time.Second)
		misled := moved.Node()
		if misled == nil || misled == before || !misled.Running() {
			t.Fatal("the node has not started with the wrong address")
		}

		correct()
		<-booted
		m.Await("the node has restarted and is a member", func() bool {
			n := moved.Node()
			return n != misled && n.Ready() && n.CountAlive() == 2 && first.Node().CountAlive() == 2
		})
	})
}
