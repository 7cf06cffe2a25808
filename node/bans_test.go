package node

import (
	"net/http"
	"testing"

	"rotunda"
	"rotunda/node/feature/operator"
)

// Banned users leave the stage and the queue even if they have no connection, and can return when the ban is lifted.
func TestBannedUsersLeaveStageAndQueue(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 1, operator.Feature())
		ada, bob, eve, mal, olga := m.guest(0, "Ada"), m.guest(0, "Bob"), m.guest(0, "Eve"), m.guest(0, "Mal"), m.operator()
		id := ada.createRoom("Tides")
		path := "/rooms/" + id
		for _, p := range []*person{bob, eve, mal} {
			p.do("POST", path+"/requests", nil, nil, http.StatusOK)
		}
		ada.do("POST", path+"/requests/"+eve.User+"/approve", nil, nil, http.StatusOK)
		for _, p := range []*person{eve, mal} {
			olga.do("PUT", "/operator/bans/"+p.User, nil, nil, http.StatusNoContent)
		}
		m.eventually("only the banned users are removed", func() bool {
			s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(id))
			must(t, err)
			_, removed := s.Removed(rotunda.UserID(eve.User))
			return removed && len(s.Stage()) == 1 && s.Waiting() == 1 && s.HasRequested(rotunda.UserID(bob.User))
		})
		olga.do("DELETE", "/operator/bans/"+eve.User, nil, nil, http.StatusNoContent)
		if s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(id)); err != nil || s.Banned(rotunda.UserID(eve.User)) {
			t.Errorf("the user is still banned from the room, or it cannot be read: %v", err)
		}
	})
}
