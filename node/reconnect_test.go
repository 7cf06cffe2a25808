package node

import (
	"net/http"
	"testing"

	"rotunda"
)

// A speaker reconnects to another node while the log is unavailable, and remains audible. When the log is available
// again, it records the new session without interrupting it.
func TestASpeakerReconnectsWithoutTheLog(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3)
		const before, after = 440.0, 1000.0
		ada, dan := m.guest(1, "Ada"), m.guest(2, "Dan")
		room := ada.createRoom("Without a log")
		ada.sayTone(room, before)
		ada.do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		ear := dan.listen(room, 1)
		m.eventually("Dan hears Ada", func() bool { return ear.hasTone(before) })

		log := m.nodes[0].cfg
		m.stops[0]()
		ada.at(2).sayTone(room, after)
		m.eventually("Dan hears Ada's new session alone", func() bool { return ear.hasTone(after, before) })

		m.start(log)
		m.eventually("the log accepts commands", func() bool { return m.nodes[2].services.Load().control.Available() })
		ada.at(2).do("POST", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		ada.at(2).do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK) // appends the offline decisions first
		state, err := m.nodes[2].services.Load().control.Sync(t.Context(), rotunda.RoomID(room))
		must(t, err)
		if p, _ := state.Participant(rotunda.UserID(ada.User)); !p.Live || p.Node != m.nodes[2].cfg.ID || p.Epoch != 2 {
			t.Errorf("after the log has returned: got %+v, want the second session", p)
		}
		m.eventually("Dan still hears Ada", func() bool { return ear.hasTone(after, before) })
	})
}
