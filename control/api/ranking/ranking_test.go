package ranking

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api/apitest"
)

func TestEdgesSkipNodesThatAreNotReady(t *testing.T) {
	ready := rotunda.Member{ID: "a", Region: "eu", State: rotunda.Alive, Addresses: rotunda.Addresses{HTTP: "https://a.example.org"}}
	starting := ready
	starting.ID, starting.Health.NotReady = "b", true
	if got := Rank(starting, []rotunda.Member{ready, starting}); len(got) != 1 || got[0].ID != ready.ID {
		t.Errorf("edges %v, want only the ready node", got)
	}
}

// The coordinates of a young mesh can put a distant node first.
func TestEdgesPreferMeasuredRoundTrips(t *testing.T) {
	self := rotunda.Member{ID: "eu-1", Region: "eu"}
	us := rotunda.Member{ID: "us-1", Region: "us", State: rotunda.Alive, Addresses: rotunda.Addresses{HTTP: "https://us.example.org"}}
	ap := us
	ap.ID, ap.Region = "ap-1", "ap"
	us.Coordinate.Height, ap.Coordinate.Height = 0.06, 0.02
	if got := Rank(self, []rotunda.Member{us, ap}); got[0].ID != ap.ID {
		t.Errorf("by coordinates, the first edge is %s, want ap-1", got[0].ID)
	}
	us.RoundTrip, ap.RoundTrip = 80*time.Millisecond, 130*time.Millisecond
	if got := Rank(self, []rotunda.Member{us, ap}); got[0].ID != us.ID {
		t.Errorf("by round trips, the first edge is %s, want us-1", got[0].ID)
	}
}

func TestEdgesAreFew(t *testing.T) {
	var world []rotunda.Member
	for i := range 100 {
		world = append(world, apitest.Member(fmt.Sprintf("n%02d", i), "r", rotunda.Alive, 0, float64(i)/100))
	}
	if got := Rank(world[50], world); len(got) != Max || got[0].ID != "n00" {
		t.Errorf("%d edges, the first %v", len(got), got[0].ID)
	}
	// A region that fills the list leaves places for others, and its nodes name different ones.
	named := map[rotunda.NodeID]int{}
	for i := range 40 {
		world = append(world, apitest.Member(fmt.Sprintf("o%02d", i), "other", rotunda.Alive, 30, float64(i)/100))
	}
	for _, self := range world[:100] {
		got := Rank(self, world)
		for i, m := range got {
			if (m.Region == "r") != (i < Max-edgesElsewhere) {
				t.Fatalf("%s names %s of %s as number %d", self.ID, m.ID, m.Region, i+1)
			}
			if m.Region != "r" {
				named[m.ID]++
			}
		}
	}
	for id, n := range named {
		if n > 25 {
			t.Errorf("%s is named by %d of 100 nodes", id, n)
		}
	}
	if len(named) < 30 {
		t.Errorf("%d of 40 nodes elsewhere are named at all", len(named))
	}
	if got := Rank(world[0], nil); len(got) != 0 {
		t.Errorf("edges of nobody: %v", got)
	}
}

// Clients are spread over the nodes of a region, and nodes with less load get more of them.
func TestRegionEdgesSpreadLoad(t *testing.T) {
	var world []rotunda.Member
	for i := range 10 {
		world = append(world, apitest.Member(fmt.Sprint("n", i), "r", rotunda.Alive, 0, float64(i)*0.08))
	}
	random, named := rand.New(rand.NewPCG(1, 2)), map[rotunda.NodeID]int{}
	for range 1000 {
		named[OnePerRegion(world[9], world, random.IntN)[0].ID]++
	}
	if named["n0"] > 250 || named["n0"] < 5*named["n9"] || len(named) < 9 {
		t.Errorf("1000 clients were assigned as %v, want a spread that favours less loaded nodes", named)
	}
}
