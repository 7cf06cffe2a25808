package features_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/meshtest"
)

// The summary counts each user once, on however many nodes they listened and reacted. It omits users who only looked.
func TestTotalsAcrossNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3)
		ada, bob, cyd := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob"), m.Nth(2).Guest("Cyd")
		id := ada.CreateTitledRoom("Totals")
		m.Nth(1).Guest("Onlooker").FollowEvents(id)
		for _, p := range []*meshtest.User{ada, bob, bob.AtNth(2), cyd} {
			p.ReceiveHere(id, 1)
		}
		for _, p := range []*meshtest.User{bob, bob, bob.AtNth(2)} {
			p.Do("POST", "/rooms/"+id+"/reactions", map[string]string{"emoji": "👏"}, nil, http.StatusAccepted)
		}
		m.Await("the host's node has the totals", func() bool {
			got := m.Nth(0).Parts().Rooms.Totals(rotunda.RoomID(id))
			return got == room.Totals{Attended: 3, Reacted: 1, OnStage: 1, Listened: got.Listened}
		})
		ada.Do("POST", "/rooms/"+id+"/end", nil, nil, http.StatusOK)
		var view room.View
		m.Await("another node knows that the room has ended", func() bool {
			ada.AtNth(2).Do("GET", "/rooms/"+id, nil, &view, http.StatusOK)
			return view.EndedAt != nil
		})
		if want := (room.ViewTotals{Attended: 3, Reacted: 1}); view.Totals == nil || *view.Totals != want {
			t.Errorf("totals = %+v, want %+v", view.Totals, want)
		}
	})
}
