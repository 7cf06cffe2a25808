package console

import (
	"slices"
	"testing"

	"rotunda"
	"rotunda/node/rooms/trace"
)

func TestLinkProblems(t *testing.T) {
	from := func(node rotunda.NodeID, link string, shed bool) trace.Way {
		return trace.Way{Path: []rotunda.NodeID{node}, Link: link, Shed: shed}
	}
	const dropping = "warning: the link from us to eu is full and drops its smallest rooms"
	for name, c := range map[string]struct {
		paths []trace.Way
		want  []string
	}{
		"clear":                   {[]trace.Way{from("us", "", false)}, nil},
		"lossy":                   {[]trace.Way{from("us", "lossy", false)}, []string{"warning: the link from us to eu loses more packets than it can repair"}},
		"drops other rooms":       {[]trace.Way{from("us", "dropping", false)}, []string{dropping}},
		"drops this room":         {[]trace.Way{from("us", "dropping", true)}, []string{dropping + ", including this one"}},
		"another path delivers":   {[]trace.Way{from("us", "dropping", true), from("ap", "", false)}, []string{dropping}},
		"condition of a new kind": {[]trace.Way{from("us", "unknown", false)}, nil},
	} {
		room := trace.Room{Nodes: []trace.Part{{Node: "eu", Streams: []trace.Stream{{Ways: c.paths}}}}}
		if got := linkProblems(room); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
