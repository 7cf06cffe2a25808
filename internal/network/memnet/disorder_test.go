package memnet_test

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/network/memnet"
)

func TestDisorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := memnet.New(memnet.Config{Delay: func(_, _ netip.Addr) time.Duration { return delay }})
		defer n.Close()
		a, b := n.AddHost("a", netip.MustParseAddr("192.0.2.1")), n.AddHost("b", netip.MustParseAddr("192.0.2.2"))
		link, random := a.LinkTo(b), rand.New(rand.NewPCG(1, 2))
		link.SetDisorder(memnet.Disorder{Detour: 100 * time.Millisecond})
		if got, want := departures(a, b), []int64{100, 110, 120, 130}; !slices.Equal(got, want) {
			t.Errorf("with a detour, packets left at %v ms, want %v", got, want)
		}
		link.SetDisorder(memnet.Disorder{Late: 1, LateMax: 300 * time.Millisecond, Random: random})
		if got := departures(a, b); len(got) != 4 || got[0] == 0 || got[3] <= 30 || got[3] > 330 {
			t.Errorf("late packets left at %v ms, want four that are up to 300 ms late", got)
		}
		link.SetDisorder(memnet.Disorder{Duplicate: 1, Random: random})
		if got, want := departures(a, b), []int64{0, 0, 10, 10, 20, 20, 30, 30}; !slices.Equal(got, want) {
			t.Errorf("duplicated packets left at %v ms, want %v", got, want)
		}
		if got, want := link.Disturbed(), (memnet.Disturbed{Late: 4, Duplicated: 4}); got != want {
			t.Errorf("the link has counted %+v, want %+v", got, want)
		}
	})
}
