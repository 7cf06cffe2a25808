package operator

import (
	"slices"
	"strings"
	"testing"

	"rotunda/internal/problem"
	"rotunda/node/feature/operator/overview"
)

func TestPeerProblems(t *testing.T) {
	got := peerProblems(overview.NodeReport{Problems: slices.Repeat([]problem.Problem{{Kind: problem.Clock, Text: strings.Repeat("x", 2000)}}, 100)})
	if len(got) != problemsMax || len(got[0].Text) != problemTextMax || got[0].Kind != problem.Clock {
		t.Errorf("from an oversized report: got %d problems, beginning with %v", len(got), got[0])
	}
}
