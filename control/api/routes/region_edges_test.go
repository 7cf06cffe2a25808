package routes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
)

func TestRegionEdges(t *testing.T) {
	world := members{
		member("self", "us-east", rotunda.Alive, 0, 0.25), member("sister", "us-east", rotunda.Alive, 0, 0),
		member("far", "ap-south", rotunda.Alive, 200, 0.5), member("draining", "ap-south", rotunda.Draining, 200, 0),
		member("busy", "us-west", rotunda.Alive, 60, 0.9), member("slow", "eu-west", rotunda.Suspect, 80, 0), member("gone", "sa-east", rotunda.Dead, 120, 0),
	}
	n := newNode(t, "self", new(eventlog.Memory), func(c *api.Config) { c.Mesh, c.Self = world, rotunda.Member{ID: "self", Region: "us-east"} })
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
