package access_test

import (
	"net/http"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/meshtest"
)

// The home's final report of a live room races with the erasure. The room must leave the directory at once and stay out.
func TestErasedLiveRoomIsNotListed(t *testing.T) {
	t.Parallel()
	for _, region := range []rotunda.Region{"us-east", "eu-west"} {
		meshtest.Scenario(t, "home in "+string(region), func(t *testing.T) {
			m, us, _, _ := meshtest.ThreeContinents(t)
			ada, olga := m.Node(region).Guest("ada"), us.Operator("olga")
			room := ada.CreateRoom()
			ada.Speak(room, 440)
			us.Guest("bob").Listen(room)
			time.Sleep(3 * time.Second)

			olga.Expect(http.StatusNoContent, "DELETE", api.RoomPath(room, ""), "")
			time.Sleep(2 * time.Second)
			var list struct{ Rooms []struct{ ID string } }
			noError(t, olga.Call(t.Context(), "GET", "/v1/rooms?state=ended", nil, &list))
			if len(list.Rooms) > 0 {
				t.Errorf("the erased room is listed: %v", list.Rooms)
			}
		})
	}
}
