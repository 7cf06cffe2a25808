package operator

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/metrics"
	"rotunda/node/feature/operator/overview"
)

func TestFailedJoinsAreShownForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := metrics.Discard(), time.Now()
		h := newJoinHistory(m.JoinTotals)
		go func() { _ = h.run(t.Context()) }()
		m.Joins.With("ok").Add(35)
		m.Joins.With("failed").Add(169)
		time.Sleep(59 * time.Minute)
		mesh := overview.MeshOverview{Nodes: []overview.NodeOverview{{ID: "fra-2", Joins: h.lastHour(time.Now())}}}
		mesh.Diagnose(overview.Backlog{})
		const want = "On fra-2, 169 of 204 joins failed."
		if r := mesh.Recent; len(r) != 1 || r[0].Text != want || !r[0].Until.Equal(began.Add(joinSampleEvery)) {
			t.Errorf("got %+v, want %q at the first sample", r, want)
		}
		m.Joins.With("ok").Inc()
		time.Sleep(2 * time.Minute)
		if got := h.lastHour(time.Now()); got != (overview.NodeJoins{Attempted: 1}) {
			t.Errorf("after an hour: got %+v, want only the later join", got)
		}
	})
}
