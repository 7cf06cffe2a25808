package sim

import (
	"math"
	"testing"
)

func TestControlLoad(t *testing.T) {
	idle := controlLoad(Large{Seed: 1, Nodes: 2000, Regions: 30})
	if math.Abs(idle.EtcdMB-(60*0.7+5*1.0)) > 1e-6 || idle.BusiestUpdates != 0 {
		t.Errorf("without listeners: %+v, want summaries for 60 core nodes, entries for 5 and no updates", idle)
	}
	// The only edge serves every room, so its core node passes on every decision.
	if one := controlLoad(Large{Seed: 1, Nodes: 7, Regions: 3, Listeners: 100_000}); math.Abs(one.BusiestUpdates-decisionsPerSecond) > 1e-6 {
		t.Errorf("with one edge: %+v, want %d updates a second", one, decisionsPerSecond)
	}
	few := controlLoad(Large{Seed: 1, Nodes: 260, Regions: 30, Listeners: 1_000_000})
	many := controlLoad(Large{Seed: 1, Nodes: 2060, Regions: 30, Listeners: 1_000_000})
	if many.EtcdMB > 1.2*few.EtcdMB {
		t.Errorf("etcd sends %.0f MB/s with 200 edges, and %.0f MB/s with 2,000", few.EtcdMB, many.EtcdMB)
	}
}
