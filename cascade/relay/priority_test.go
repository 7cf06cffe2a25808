package relay_test

import (
	"reflect"
	"testing"

	"rotunda"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
)

// A relay pulls a stream over the ports 1 and 2, and serves it to port 3.
func TestRanksFollowThePaths(t *testing.T) {
	c, id := relay.New("self"), rotunda.StreamID{Room: "r", Track: rotunda.Program}
	for i, node := range []rotunda.NodeID{"origin", "detour", "leaf"} {
		c.LinkUp(relay.Port(i+1), node)
	}
	s, _ := c.Want(relay.Key{Stream: id, Origin: "origin"}, []rotunda.NodeID{"origin"}, []rotunda.NodeID{"detour", "origin"})
	small, large := wire.RankOf(1, 0), wire.RankOf(1000, 0)
	spare := false
	receive := func(m wire.Message) {
		if _, err := c.Receive(3, m); err != nil {
			t.Fatal(err)
		}
	}
	first := func(r wire.Rank) wire.Message { return wire.Priority{Alias: 1, Rank: r} }
	second := func(r wire.Rank) wire.Message { return wire.Priority{Alias: 2, Rank: r} }
	for _, step := range []struct {
		name    string
		do      func()
		want    []wire.Message
		starved bool
	}{
		{"both paths are needed at first", func() {}, []wire.Message{first(small), second(small)}, false},
		{"the first path works", func() { c.Arrive(1, 1, &rotunda.Frame{Seq: 1}) }, []wire.Message{second(small.AsSpare(true))}, false},
		{"a subscriber knows a larger audience", func() {
			receive(wire.Subscribe{Alias: 9, Stream: id, Path: []rotunda.NodeID{"origin"}})
			receive(wire.Priority{Alias: 9, Rank: large})
		}, []wire.Message{first(large), second(large.AsSpare(true))}, false},
		{"the second path is dropped", func() { c.SetCutoff(2, small) }, nil, false},
		{"the first path is dropped", func() { c.SetCutoff(1, large+1) }, []wire.Message{second(large), wire.Shed{Alias: 9, Dropped: true}}, true},
		{"it returns", func() { c.SetCutoff(1, 0) }, []wire.Message{second(large.AsSpare(true)), wire.Shed{Alias: 9}}, false},
		{"it is suspect", func() { receive(wire.Unsubscribe{Alias: 9}); c.Suspect(1, true) }, []wire.Message{first(small), second(small)}, false},
		{"this node can do without the stream", func() { spare = true }, []wire.Message{first(small.AsSpare(true)), second(small.AsSpare(true))}, false},
		{"a subscriber cannot", func() {
			c.Suspect(1, false)
			receive(wire.Subscribe{Alias: 10, Stream: id, Path: []rotunda.NodeID{"origin"}})
		}, []wire.Message{first(small)}, false},
	} {
		step.do()
		var got []wire.Message
		for _, a := range c.Prioritize(func(*relay.Stream) wire.Rank { return small.AsSpare(spare) }) {
			got = append(got, a.Message)
		}
		if !reflect.DeepEqual(got, step.want) || c.Starved(s) != step.starved {
			t.Errorf("%s: sent %v, starved %t; want %v, %t", step.name, got, c.Starved(s), step.want, step.starved)
		}
	}
}
