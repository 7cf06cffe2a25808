package ranking

import (
	"math/rand/v2"
	"testing"
	"time"

	"rotunda"
)

func withPlaces(id rotunda.NodeID, region rotunda.Region, free uint32) rotunda.Member {
	return rotunda.Member{
		ID: id, Region: region, State: rotunda.Alive, Addresses: rotunda.Addresses{HTTP: "https://" + string(id)}, RoundTrip: 80 * time.Millisecond,
		Load: rotunda.Load{Free: free},
	}
}

func TestRefer(t *testing.T) {
	self, draining, starting := withPlaces("self", "eu", 9), withPlaces("draining", "eu", 900), withPlaces("starting", "eu", 900)
	draining.State, starting.Health.NotReady = rotunda.Draining, true
	members := []rotunda.Member{
		withPlaces("far", "us", 600), self, draining, starting, withPlaces("full", "eu", 0), withPlaces("small", "eu", 100), withPlaces("large", "eu", 300),
	}
	vacancies := Vacancies(self, members, func(l rotunda.Load) uint32 { return l.Free })
	for name, c := range map[string]struct {
		here int
		want map[rotunda.NodeID]int
	}{
		"a long line takes all places, the near ones first": {5000, map[rotunda.NodeID]int{"small": 100, "large": 300, "far": 600}},
		"a short line stays in the region":                  {200, map[rotunda.NodeID]int{"small": 50, "large": 150}},
	} {
		got, total, wantTotal, random := map[rotunda.NodeID]int{}, 0, 0, rand.New(rand.NewPCG(1, 2))
		for ahead := range c.here {
			if nodes := Refer(self, vacancies, ahead, random.IntN); nodes != nil {
				got[nodes[0].Node]++
				total++
			}
		}
		for id, want := range c.want {
			if wantTotal += want; got[id] < want*3/4 || got[id] > want*5/4+1 {
				t.Errorf("%s: %d go to %s, want about %d", name, got[id], id, want)
			}
		}
		if total != wantTotal {
			t.Errorf("%s: %d are referred, want %d: %v", name, total, wantTotal, got)
		}
	}
}

func TestAFullNodeTakesNoTurn(t *testing.T) {
	self, full := withPlaces("self", "eu", 0), withPlaces("full", "eu", 0)
	full.Load.Utilization = 1
	for nth := range 4 {
		if nodes := InTurn(self, []rotunda.Member{full, withPlaces("empty", "eu", 5)}, nth); nodes[0].Node != "empty" {
			t.Errorf("client %d is sent to %s", nth, nodes[0].Node)
		}
	}
}
