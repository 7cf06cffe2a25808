package operate

import (
	"strings"
	"testing"

	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/sim"
)

// A broken rule is told with its story, and how to see it again.
func TestSimTellsWhatBroke(t *testing.T) {
	var out strings.Builder
	o := simOptions{Nodes: 5}
	err := tellSimulated(cli.NewTerminal(nil, &out, nil), o, simSummary{Seeds: 4, Broken: 1, Failure: &sim.Result{Seed: 20, Broken: "it broke",
		Story: []string{"and so it came"}}})
	if err == nil || !strings.Contains(err.Error(), "rotunda sim --seed 20 --nodes 5 --faults=false") || !strings.Contains(err.Error(), "it broke") {
		t.Errorf("error %v", err)
	}
	if !strings.Contains(out.String(), "and so it came") {
		t.Errorf("printed %q", out.String())
	}
}
