package failover_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/node/meshtest"
)

// A speaker reconnects to another node while the log is unavailable, and remains audible. When the log is available
// again, it records the new session without interrupting it.
func TestASpeakerReconnectsWithoutTheLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		const before, after = 440.0, 1000.0
		ada, dan := m.Nth(1).Guest("Ada"), m.Nth(2).Guest("Dan")
		room := ada.CreateTitledRoom("Without a log")
		ada.SayTone(room, before)
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		ear := dan.Receive(room, 1)
		m.Await("Dan hears Ada", func() bool { return ear.HasTone(before) })

		restart := m.StopFirstNodeAndLog()
		ada.AtNth(2).SayTone(room, after)
		m.Await("Dan hears Ada's new session alone", func() bool { return ear.HasTone(after, before) })

		restart()
		m.Await("the log accepts commands", func() bool { return m.Nth(2).Parts().Control.Available() })
		ada.AtNth(2).Do("POST", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		ada.AtNth(2).Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK) // appends the offline decisions first
		state, err := m.Nth(2).Parts().Control.Sync(t.Context(), rotunda.RoomID(room))
		noError(t, err)
		if p, _ := state.Participant(ada.User); !p.Live || p.Node != m.Nth(2).ID || p.Epoch != 2 {
			t.Errorf("after the log has returned: got %+v, want the second session", p)
		}
		m.Await("Dan still hears Ada", func() bool { return ear.HasTone(after, before) })
	})
}
