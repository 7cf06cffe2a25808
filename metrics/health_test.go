package metrics

import (
	"fmt"
	"strings"
	"testing"
)

// sampleView produces every metric of a view, with every fixed label value.
var sampleView = View{
	Regions: []RegionView{{Region: "eu", Reachable: 2, Silent: 7}},
	Links:   []ImpairedLink{{Peer: "d", Region: "us", Condition: "full"}},
	Failed: []FailedPeer{
		{ID: "a", Region: "us", Missing: true}, {ID: "b", Region: "us", Missing: true, Control: true},
		{ID: "c", Region: "ap"}, {ID: "d", Region: "ap", Control: true},
	},
}

func TestViewReplacesThePreviousOne(t *testing.T) {
	s := Discard()
	s.SetView(sampleView)
	for _, want := range []string{
		`rotunda_region_silent_listeners{peer_region="eu"} 7`,
		`rotunda_peer_missing{peer="b",peer_region="us",role="control"} 1`,
		`rotunda_peer_unreachable{peer="c",peer_region="ap",role="edge"} 1`,
	} {
		if !strings.Contains(scrape(t, s), want) {
			t.Errorf("no %s", want)
		}
	}
	var many View
	for i := range 2 * peersMax {
		many.Failed = append(many.Failed, FailedPeer{ID: fmt.Sprint("n", i), Region: "eu", Missing: true})
	}
	s.SetView(many)
	text := scrape(t, s)
	if n := strings.Count(text, "rotunda_peer_missing{"); n != peersMax || strings.Contains(text, "rotunda_peer_unreachable{") {
		t.Errorf("%d missing peers are exported, want %d and no unreachable ones", n, peersMax)
	}
}
