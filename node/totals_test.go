package node

import (
	"net/http"
	"testing"

	"rotunda"
	"rotunda/control/room"
)

// The summary counts each user once, on however many nodes they listened and reacted. It omits users who only looked.
func TestTotalsAcrossNodes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3)
		ada, bob, cyd := m.guest(0, "Ada"), m.guest(1, "Bob"), m.guest(2, "Cyd")
		id := ada.createRoom("Totals")
		m.guest(1, "Onlooker").follow(id)
		for _, p := range []*person{ada, bob, bob.at(2), cyd} {
			p.listenHere(id, 1)
		}
		for _, p := range []*person{bob, bob, bob.at(2)} {
			p.do("POST", "/rooms/"+id+"/reactions", map[string]string{"emoji": "👏"}, nil, http.StatusAccepted)
		}
		m.eventually("the host's node has the totals", func() bool {
			return m.nodes[0].services.Load().rooms.Totals(rotunda.RoomID(id)) == room.Totals{Attended: 3, Reacted: 1}
		})
		ada.do("POST", "/rooms/"+id+"/end", nil, nil, http.StatusOK)
		var view room.View
		m.eventually("another node knows that the room has ended", func() bool {
			ada.at(2).do("GET", "/rooms/"+id, nil, &view, http.StatusOK)
			return view.EndedAt != nil
		})
		if want := (room.ViewTotals{Attended: 3, Reacted: 1}); view.Totals == nil || *view.Totals != want {
			t.Errorf("totals = %+v, want %+v", view.Totals, want)
		}
	})
}
