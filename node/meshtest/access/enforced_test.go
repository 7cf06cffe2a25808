package access_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/node/meshtest"
)

// A decision is measured once at each node that has to do with it, whether it is heard of in the log, or as a fact and then in
// the log.
func TestOneDecisionIsMeasuredOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada := m.Nth(1).Guest("Ada")
		id := ada.CreateTitledRoom("Muted now and then")
		ada.SayTone(id, 300)
		ears := []*meshtest.Receiver{m.Nth(1).Guest("Dan").Receive(id, 1), m.Nth(2).Guest("Eve").Receive(id, 1)}
		heard := func(n int) {
			t.Helper()
			for _, e := range ears {
				m.Await(fmt.Sprintf("%d people are heard", n), func() bool {
					return e.SourceCount() == n
				})
			}
		}
		measured := func(want float64) {
			t.Helper()
			for _, node := range []int{1, 2} {
				m.Await(fmt.Sprintf("node %d has measured %v decisions", node, want), func() bool {
					return m.Nth(node).Metric("rotunda_enforcement_seconds_count") >= want
				})
				if n := m.Nth(node).Metric("rotunda_enforcement_seconds_count"); n != want {
					t.Errorf("node %d has measured %v decisions, want %v", node, n, want)
				}
			}
		}
		ada.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		decisions := meshtest.Scale(4, 20)
		for i := range decisions {
			heard(1)
			by := ada.AtNth(i % 3)
			by.Do("POST", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
			if i%2 == 0 {
				heard(0)
			}
			by.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		}
		heard(1)
		measured(float64(decisions))

		restart := m.StopFirstNodeAndLog()
		ada.Do("POST", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		heard(0)
		measured(float64(decisions + 1))
		keeper := restart()
		inLog := func() bool {
			s, err := keeper.Parts().Control.Get(t.Context(), rotunda.RoomID(id))
			return err == nil && s.Muted(ada.User)
		}
		m.Await("the decision is in the log", inLog)
		ada.Do("DELETE", "/rooms/"+id+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		heard(1)
		measured(float64(decisions + 1))
	})
}
