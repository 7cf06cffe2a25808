package sim

import "testing"

// In 30 regions with 300 nodes, 95 % of listeners are within 10 ms of their best node 10 s after joining, with at most
// 60 probes each.
func TestListenersFindTheNearestNode(t *testing.T) {
	var near, listeners, requests int
	for seed := range uint64(5) {
		r := Nearest(NearestOptions{Seed: seed, Nodes: 300, Listeners: 2000})
		near, listeners, requests = near+r.Near, listeners+r.Listeners, max(requests, r.Requests)
	}
	percent := 100 * float64(near) / float64(listeners)
	t.Logf("%.1f %% of %d listeners are near, with at most %d requests", percent, listeners, requests)
	if percent < 95 || requests > 60 {
		t.Error("want 95 % with at most 60 requests")
	}
}
