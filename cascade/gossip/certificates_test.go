package gossip

import (
	"slices"
	"testing"

	"rotunda"
	"rotunda/internal/fields"
)

func TestRepeatedIDsCountOnce(t *testing.T) {
	h, err := encodeHello("eu-1", [][]byte{{1}})
	if err != nil {
		t.Fatal(err)
	}
	b := []byte{requestFormat}
	for range 500 {
		b = fields.AppendBytes(fields.AppendBytes(fields.AppendBytes(b, fieldWanted, "us-1"), fieldWanted, "ap-1"), fieldHello, h)
	}
	m, err := parseMessage(b)
	if want := []rotunda.NodeID{"ap-1", "us-1"}; err != nil || !slices.Equal(m.wanted, want) || len(m.relayed) != 1 {
		t.Errorf("parsed %d wanted IDs and %d hellos (%v), want %v and one hello", len(m.wanted), len(m.relayed), err, want)
	}
}
