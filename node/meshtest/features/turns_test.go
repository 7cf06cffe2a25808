package features_test

import (
	"net/http"
	"regexp"
	"slices"
	"testing"

	"rotunda/node/meshtest"
)

// A turn that is over is counted once in the mesh, at the room's home, by how it ended.
func testTurnsAreCounted(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(1).Guest("Ada")
	id := ada.CreateTitledRoom("Round")
	ada.SayTone(id, 300) // home is where she is
	for i, name := range []string{"Bob", "Cyd"} {
		m.Nth(i).Guest(name).Do("POST", "/rooms/"+id+"/requests", nil, nil, http.StatusOK)
	}
	ada.Do("POST", "/rooms/"+id+"/rotation", map[string]any{"turn": 10}, nil, http.StatusOK)
	ada.AtNth(2).Do("POST", "/rooms/"+id+"/rotation/next", nil, nil, http.StatusOK)
	turns := func(node int) []string { // the counts that are not zero; a series appears at its first use
		return regexp.MustCompile(`(?m)^rotunda_turn_ratio_count.* [1-9].*`).FindAllString(m.Nth(node).AdminGet("/metrics?name[]=rotunda_turn_ratio").Body, -1)
	}
	m.Await("a turn that was cut short and one whose time was up are counted", func() bool {
		return slices.Contains(turns(1), `rotunda_turn_ratio_count{end="skipped"} 1`) && slices.Contains(turns(1), `rotunda_turn_ratio_count{end="time"} 1`)
	})
	sum := m.Nth(1).Metric(`rotunda_turn_ratio_sum{end="time"}`)
	if sum < 1 || sum > 1.2 {
		t.Errorf("a turn of 10 s took %.3f times as long, want 1 to 1.2", sum)
	}
	for _, other := range []int{0, 2} {
		if counted := turns(other); len(counted) > 0 {
			t.Errorf("node %d, which is not the room's home, has counted turns: %q", other, counted)
		}
	}
}
