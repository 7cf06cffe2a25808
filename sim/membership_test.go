package sim

import (
	"math"
	"testing"
	"time"
)

func TestMembershipModel(t *testing.T) {
	for nodes, want := range map[int]float64{measuredNodes: idleGossip + idleExchange, 2000: 8.88} {
		if got := idleTraffic(nodes); math.Abs(got-want) > .01 {
			t.Errorf("idleTraffic(%d) = %.2f kB/s, want %.2f", nodes, got, want)
		}
	}
	if small, large := loadDelay(10), loadDelay(1024); small != 2*time.Second || large != 202*time.Second {
		t.Errorf("the delays are %v and %v, want 2 s and 202 s", small, large)
	}
}
