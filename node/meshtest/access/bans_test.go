package access_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
)

// Banned users leave the stage and the queue even if they have no connection, and can return when the ban is lifted. They lose their
// scheduled rooms.
func TestBannedUsersLeaveStageAndQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1, operator.Feature())
		ada, bob, eve, mal, olga := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob"), m.Nth(0).Guest("Eve"), m.Nth(0).Guest("Mal"), m.NamedOperator(0)
		id := ada.CreateTitledRoom("Tides")
		path := "/rooms/" + id
		for _, p := range []*meshtest.User{bob, eve, mal} {
			p.Do("POST", path+"/requests", nil, nil, http.StatusOK)
		}
		ada.Do("POST", path+"/requests/"+eve.ID()+"/approve", nil, nil, http.StatusOK)
		once := `{"title":"Spam","startsAt":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"`
		eve.CreateRoomWith(once + `}`)
		eve.CreateRoomWith(once + `,"repeat":{"rule":"weekly","timeZone":"UTC"}}`)
		for _, p := range []*meshtest.User{eve, mal} {
			olga.Do("PUT", "/operator/bans/"+p.ID(), nil, nil, http.StatusNoContent)
		}
		m.Await("only the banned users are removed", func() bool {
			s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id))
			noError(t, err)
			_, removed := s.Removed(eve.User)
			return removed && len(s.Stage()) == 1 && s.Waiting() == 1 && s.HasRequested(bob.User)
		})
		m.Await("the scheduled rooms are cancelled, and the series has stopped", func() bool {
			list := ada.Expect(200, "GET", "/v1/rooms?q=spam", "")
			return strings.Count(list, `"cancelled":true`) == 2 && strings.Contains(list, `"total":2`) && !strings.Contains(list, `"repeat"`)
		})
		olga.Do("DELETE", "/operator/bans/"+eve.ID(), nil, nil, http.StatusNoContent)
		if s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(id)); err != nil || s.Banned(eve.User) {
			t.Errorf("the user is still banned from the room, or it cannot be read: %v", err)
		}
	})
}
