package pktinfo

import (
	"net/netip"
	"testing"
)

// The tests of node/media and cascade/gossip check these messages against the kernel.
func FuzzDestination(f *testing.F) {
	for _, text := range []string{"192.0.2.1", "2001:db8::1"} {
		a := netip.MustParseAddr(text)
		control := Source(a)
		if got := Destination(control); got != a || len(control) > Space {
			f.Errorf("%v is encoded in %d bytes and decoded as %v", a, len(control), got)
		}
		f.Add(control)
		f.Add(control[:len(control)-1])
	}
	f.Fuzz(func(t *testing.T, control []byte) {
		a := Destination(control)
		if again := Destination(Source(a)); again != a {
			t.Errorf("%v is decoded as %v", a, again)
		}
	})
}
