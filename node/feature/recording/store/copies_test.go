package store

import (
	"slices"
	"testing"

	"rotunda"
)

func TestAssess(t *testing.T) {
	type nodes = []rotunda.NodeID
	type covers = map[rotunda.NodeID]string
	holder := func(size int64, c covers) listing {
		return listing{Segments: []segmentInfo{{SSRC: 1, Size: size}}, State: state{Covers: c}}
	}
	pair := func(a, b listing) map[rotunda.NodeID]listing { return map[rotunda.NodeID]listing{"a": a, "b": b} }
	uploaded := func(size int64) bucketListing {
		return bucketListing{objects: []object{{node: "a", segmentInfo: holder(size, nil).Segments[0]}}}
	}
	sum := holder(100, nil).digest()
	a, b := holder(100, covers{"b": sum, "gone": sum}), holder(100, covers{"a": sum})
	transcribed := a
	transcribed.Attachment = 1
	for name, c := range map[string]struct {
		holdings
		complete, missing, lost nodes
	}{
		"confirmed":               {holdings: holdings{reachable: pair(a, b)}, complete: nodes{"a", "b"}},
		"unconfirmed":             {holdings: holdings{reachable: pair(holder(100, nil), holder(100, nil))}},
		"retracted":               {holdings: holdings{reachable: pair(a, holder(100, nil))}, complete: nodes{"a"}},
		"the source has grown":    {holdings: holdings{reachable: pair(a, holder(200, covers{"a": sum}))}, complete: nodes{"b"}},
		"one is wiped":            {holdings: holdings{reachable: pair(a, listing{})}, complete: nodes{"a"}},
		"one lacks a transcript":  {holdings: holdings{reachable: pair(transcribed, b)}, complete: nodes{"a"}},
		"a copied holder is down": {holdings: holdings{reachable: pair(a, b), unreachable: nodes{"gone"}}, complete: nodes{"a", "b"}},
		"another holder is down":  {holdings: holdings{reachable: pair(a, b), unreachable: nodes{"c"}}, missing: nodes{"c"}},
		"it was removed": {
			holdings: holdings{reachable: pair(a, b), unreachable: nodes{"c"}, removed: nodes{"c"}}, complete: nodes{"a", "b"}, lost: nodes{"c"},
		},
		"uploaded":           {holdings: holdings{reachable: pair(a, listing{}), bucket: uploaded(100)}, complete: nodes{bucketHolder, "a"}},
		"partly uploaded":    {holdings: holdings{reachable: pair(a, listing{}), bucket: uploaded(50)}, complete: nodes{"a"}},
		"the bucket is down": {holdings: holdings{reachable: pair(listing{}, listing{}), unreachable: nodes{bucketHolder}}, missing: nodes{bucketHolder}},
	} {
		if got := assess(c.holdings); !slices.Equal(got.complete, c.complete) || !slices.Equal(got.missing, c.missing) || !slices.Equal(got.lost, c.lost) {
			t.Errorf("%s: got %+v, want complete %v, missing %v and lost %v", name, got, c.complete, c.missing, c.lost)
		}
	}
}
