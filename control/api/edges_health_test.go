package api

import (
	"testing"
	"time"

	"rotunda"
)

func TestEdgesSkipNodesThatAreNotReady(t *testing.T) {
	ready := rotunda.Member{ID: "a", Region: "eu", State: rotunda.Alive, Addresses: rotunda.Addresses{HTTP: "https://a.example.org"}}
	starting := ready
	starting.ID, starting.Health.NotReady = "b", true
	if got := rankEdges(starting, []rotunda.Member{ready, starting}); len(got) != 1 || got[0].ID != ready.ID {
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
	if got := rankEdges(self, []rotunda.Member{us, ap}); got[0].ID != ap.ID {
		t.Errorf("by coordinates, the first edge is %s, want ap-1", got[0].ID)
	}
	us.RoundTrip, ap.RoundTrip = 80*time.Millisecond, 130*time.Millisecond
	if got := rankEdges(self, []rotunda.Member{us, ap}); got[0].ID != us.ID {
		t.Errorf("by round trips, the first edge is %s, want us-1", got[0].ID)
	}
}
