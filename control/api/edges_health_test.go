package api

import (
	"testing"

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
