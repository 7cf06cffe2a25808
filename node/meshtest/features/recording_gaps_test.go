package features_test

import (
	"net/http"
	"syscall"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/control/room"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

func recordingOf(t *testing.T, u *meshtest.User, id rotunda.RoomID) room.ViewRecording {
	t.Helper()
	var v room.View
	if err := u.Call(t.Context(), "GET", api.RoomPath(id, ""), nil, &v); err != nil {
		t.Fatal(err)
	}
	return *v.Recording
}

// The only node cannot record for 20 s. The replay names that time, and the recording continues unaided.
func TestOutageOfTheOnlyNodeIsAGap(t *testing.T) {
	t.Parallel()
	const outage = 20 * time.Second
	for _, fault := range []string{"none", "stop", "kill", "freeze", "full disk and no log"} {
		meshtest.Scenario(t, fault, func(t *testing.T) {
			m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east")
			n := m.Node("us-east")
			ada := n.Guest("ada")
			id := ada.CreateRoom()
			ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
			ada.SpeakWith(id, participant.SpeakOptions{Source: ada.ToneFile(440), Placement: participant.Placement{Pin: true, RetryFor: 5 * time.Minute}})
			time.Sleep(6 * time.Second)

			from, repair := time.Now(), func() { n = m.Restart(n) }
			switch fault {
			case "none":
				repair = func() {}
			case "stop":
				m.Stop(n)
			case "kill":
				m.Kill(n)
			case "freeze":
				repair = m.Freeze(n)
			default:
				resume := m.StopLog()
				n.SetDisk(0, syscall.ENOSPC)
				m.Await("the room shows the suspension", func() bool { r := recordingOf(t, ada, id); return !r.On && r.Suspended })
				repair = func() { resume(); n.SetDisk(1<<39, nil) }
			}
			time.Sleep(outage)
			until := time.Now()
			repair()
			time.Sleep(35 * time.Second)
			ada.At(n).EndRoom(id)
			var index struct {
				Complete bool
				Duration float64
				Gaps     []struct{ From, Until time.Time }
			}
			if err := ada.At(n).Call(t.Context(), "GET", api.RoomPath(id, "/recording"), nil, &index); err != nil || index.Duration < 15 {
				t.Fatalf("got %+v (%v), want audio from before and after the outage", index, err)
			}
			t.Logf("%v to %v: %+v", from, until, index)
			if fault == "none" {
				if !index.Complete || len(index.Gaps) > 0 {
					t.Errorf("got %+v, want a complete recording", index)
				}
			} else if g := index.Gaps; index.Complete || len(g) != 1 || g[0].From.Sub(from).Abs() > time.Second || g[0].Until.Before(until) {
				t.Errorf("got %+v, want one gap from %v until after %v", index, from, until)
			}
		})
	}
}
