package node

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"rotunda"
)

// A decision is measured once at each node that has to do with it, whether it is heard of in the log, or as a fact and then in
// the log.
func TestOneDecisionIsMeasuredOnce(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3)
		ada := m.guest(1, "Ada")
		id := ada.createRoom("Muted now and then")
		ada.sayTone(id, 300)
		ears := []*testListener{m.guest(1, "Dan").listen(id, 1), m.guest(2, "Eve").listen(id, 1)}
		heard := func(n int) {
			t.Helper()
			for _, e := range ears {
				m.eventually(fmt.Sprintf("%d people are heard", n), func() bool {
					e.mu.Lock()
					defer e.mu.Unlock()
					return e.sources.Len() == n
				})
			}
		}
		measured := func(want float64) {
			t.Helper()
			for _, node := range []int{1, 2} {
				m.eventually(fmt.Sprintf("node %d has measured %v decisions", node, want), func() bool {
					return m.counted(node, "rotunda_enforcement_seconds_count") >= want
				})
				if n := m.counted(node, "rotunda_enforcement_seconds_count"); n != want {
					t.Errorf("node %d has measured %v decisions, want %v", node, n, want)
				}
			}
		}
		ada.do("DELETE", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		decisions := 20
		if os.Getenv("ROTUNDA_THOROUGH") == "" {
			decisions = 4
		}
		for i := range decisions {
			heard(1)
			by := ada.at(i % 3)
			by.do("POST", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
			if i%2 == 0 {
				heard(0)
			}
			by.do("DELETE", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		}
		heard(1)
		measured(float64(decisions))

		m.stops[0]() // keeps the log
		ada.do("POST", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		heard(0)
		measured(float64(decisions + 1))
		m.start(m.nodes[0].cfg)
		keeper := m.nodes[len(m.nodes)-1]
		select {
		case <-keeper.Ready():
		case <-time.After(patience):
			t.Fatal("the log does not come back")
		}
		inLog := func() bool {
			s, err := keeper.services.Load().control.Get(t.Context(), rotunda.RoomID(id))
			return err == nil && s.Muted(rotunda.UserID(ada.User))
		}
		m.eventually("the decision is in the log", inLog)
		ada.do("DELETE", "/rooms/"+id+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		heard(1)
		measured(float64(decisions + 1))
	})
}
