package failover_test

import (
	"net/http"
	"testing"
	"time"

	"rotunda/client/api"
	"rotunda/node/meshtest"
)

// When a listener's node fails, `rotunda listen` continues at another node of the region within a second, although the
// room has been locked since the listener joined.
func TestListenerMovesWhenNodeFails(t *testing.T) {
	t.Parallel()
	for _, failure := range []string{"killed", "crashed", "frozen"} {
		meshtest.Scenario(t, failure, func(t *testing.T) {
			m := meshtest.Start(t, "us-east", "eu-west", "eu-west")
			ada, eu := m.Node("us-east").Guest("ada"), m.Node("eu-west")
			room := ada.CreateRoom()
			ada.Speak(room, 440)
			bob := eu.Guest("bob").ListenWithFailover(room)
			time.Sleep(2 * time.Second)
			ada.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/lock"), "")
			time.Sleep(time.Second)

			meshtest.NodeFailures[failure](m, eu)
			time.Sleep(5 * time.Second)
			got := bob.Stop()
			if got.Sessions != 2 || got.Node != "eu-west-2" {
				t.Errorf("bob had %d sessions, the last at %s; want 2, the last at eu-west-2", got.Sessions, got.Node)
			}
			meshtest.WantAtMost(t, "the longest gap", meshtest.LongestGapOf(got), time.Second)
		})
	}
}
