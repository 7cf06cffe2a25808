package memnet_test

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network/memnet"
)

func TestDNSFaultsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New(memnet.Config{})
		h := n.AddHost("a.test", netip.MustParseAddr("10.0.0.1"))
		check := func(want string) {
			t.Helper()
			start := time.Now()
			ips, err := h.LookupIP(t.Context(), "a.test")
			if got := fmt.Sprint(ips, err, time.Since(start)); got != want {
				t.Errorf("lookup = %s, want %s", got, want)
			}
		}
		first, second := n.Misdirect("a.test", netip.MustParseAddr("10.0.0.8")), n.Misdirect("a.test", netip.MustParseAddr("10.0.0.9"))
		fail, silence := h.FailDNS(), h.SilenceDNS()
		check("[] lookup a.test: i/o timeout 10s")
		time.AfterFunc(time.Second, silence)
		check("[] lookup a.test: server misbehaving 5s")
		fail()
		check("[10.0.0.9] <nil> 0s")
		second()
		check("[10.0.0.8] <nil> 0s")
		first()
		check("[10.0.0.1] <nil> 0s")
	})
}
