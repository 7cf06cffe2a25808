package api

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/eventlog"
)

func TestRegionEdges(t *testing.T) {
	world := members{
		member("self", "us-east", rotunda.Alive, 0, 0.25), member("sister", "us-east", rotunda.Alive, 0, 0),
		member("far", "ap-south", rotunda.Alive, 200, 0.5), member("draining", "ap-south", rotunda.Draining, 200, 0),
		member("busy", "us-west", rotunda.Alive, 60, 0.9), member("slow", "eu-west", rotunda.Suspect, 80, 0), member("gone", "sa-east", rotunda.Dead, 120, 0),
	}
	n := newNode(t, "self", new(eventlog.Memory), func(c *Config) { c.Mesh, c.Self = world, rotunda.Member{ID: "self", Region: "us-east"} })
	room := strings.TrimPrefix(n.room(bearer(t, "ada", nil)), "/v1/rooms/")
	body := n.want(200, "GET", "/v1/edges/regions?room="+room, "", "").body
	var got []string
	for _, e := range append(body["edges"].([]any), body["self"]) {
		got = append(got, fmt.Sprint(at(e, "url"), " ", at(e, "load"), " ", at(e, "position").([]any)[0]))
	}
	if want := []string{"https://far.example 50 200", "https://self.example 25 0", "https://self.example 25 0"}; !slices.Equal(got, want) {
		t.Errorf("edges and self = %q, want %q", got, want)
	}
	n.want(200, "GET", "/v1/edges/regions", "", "")
	n.want(404, "GET", "/v1/edges/regions?room=nothing", "", "")
}

// Clients are spread over the nodes of a region, and nodes with less load get more of them.
func TestRegionEdgesSpreadLoad(t *testing.T) {
	var world members
	for i := range 10 {
		world = append(world, member(fmt.Sprint("n", i), "r", rotunda.Alive, 0, float64(i)*0.08))
	}
	random, named := rand.New(rand.NewPCG(1, 2)), map[rotunda.NodeID]int{}
	for range 1000 {
		named[onePerRegion(world[9], world, random.IntN)[0].ID]++
	}
	if named["n0"] > 250 || named["n0"] < 5*named["n9"] || len(named) < 9 {
		t.Errorf("1000 clients were assigned as %v, want a spread that favours less loaded nodes", named)
	}
}
