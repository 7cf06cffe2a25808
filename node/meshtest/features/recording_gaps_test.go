package features_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/meshtest"
	"rotunda/node/ops/admin"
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
			ada.SpeakWith(id, participant.SpeakOptions{Source: ada.ToneFile(440), Pin: true, RetryFor: 5 * time.Minute})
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

// Each holder in turn has its segments corrupted. Both copies are complete again after a minute.
func TestCorruptedCopyIsReplacedUnaided(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "two holders", func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada := eu.Guest("ada")
		id := ada.CreateRoomWithStandby(us)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		ada.Speak(id, 440)
		m.Await("both record", func() bool { return min(len(recordedPackets(t, id, eu)), len(recordedPackets(t, id, us))) >= 100 })
		ada.EndRoom(id)
		safe := func() bool { return strings.Contains(eu.AdminGet(admin.Recordings.Path()).Body, `"state":"ok"`) }
		m.Await("both copies are confirmed", safe)
		want := recordedPackets(t, id, eu, us)
		for _, n := range []*meshtest.Node{us, eu} {
			paths, _ := filepath.Glob(filepath.Join(n.Data, "recordings", string(id), "*", "*.voice"))
			for _, path := range paths {
				content, err := os.ReadFile(path)
				content[len(content)/2] ^= 1
				if err := errors.Join(err, os.WriteFile(path, content, 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(65 * time.Second)
			if got := readablePackets(t, id, false, n); !slices.Equal(got, want) || !safe() {
				t.Fatalf("%s has %d of %d packets, and the list is %s", n.ID, len(got), len(want), eu.AdminGet(admin.Recordings.Path()).Body)
			}
		}
	})
}

// The speaker's uplink loses packets, and the speaker or the home moves soon after the start. Nothing fails.
func TestHealthyRoomHasNoGaps(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"live", "scheduled"} {
		for _, move := range []string{"speaker moves", "home is drained"} {
			meshtest.Scenario(t, kind+" and "+move, func(t *testing.T) {
				m, us, eu, ap := meshtest.ThreeContinents(t)
				ada, body := us.Guest("ada"), `{"title":"Now"}`
				if kind == "scheduled" {
					body = `{"title":"Later","startsAt":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}`
				}
				id, random := ada.CreateRoomWith(body), m.Rand("moves")
				go func() {
					for wait.Sleep(t.Context(), 900*time.Millisecond) {
						ada.Uplink().Interrupt(60 * time.Millisecond)
					}
				}()
				ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
				if kind == "scheduled" {
					ada.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/backstage"), "")
				}
				speaker := ada.SpeakWith(id, participant.SpeakOptions{Source: ada.ToneFile(440), RetryFor: time.Minute})
				if time.Sleep(6 * time.Second); kind == "scheduled" {
					ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/start"), "")
				}
				if time.Sleep(time.Duration(random.Int64N(int64(1500 * time.Millisecond)))); move == "speaker moves" {
					ada.At([]*meshtest.Node{eu, ap}[random.IntN(2)]).Speak(id, 440)
				} else {
					m.Drain(us)
				}
				time.Sleep(6 * time.Second)
				ada.At(eu).EndRoom(id)
				_ = speaker.Wait() // it reports the end of the room, or the other session
				var index struct {
					Complete bool
					Gaps     []struct{ From, Until time.Time }
				}
				if noError(t, ada.At(eu).Call(t.Context(), "GET", api.RoomPath(id, "/recording"), nil, &index)); !index.Complete || len(index.Gaps) > 0 {
					t.Errorf("got %+v, want a complete recording of a room that started at %v", index, ada.At(eu).View(id).StartedAt)
				}
			})
		}
	}
}

// A speaker at any node of three continents is muted, withdraws and leaves, and the host stops and starts the recording. Their frames
// are in flight at each decision, and their uplink loses some. Nothing fails.
func TestDecisionsLeaveNoGaps(t *testing.T) {
	t.Parallel()
	for i, place := range []string{"home", "standby", "third node", "edge"} {
		meshtest.Scenario(t, place, func(t *testing.T) {
			m, us, eu, _ := meshtest.ThreeContinents(t)
			m.AddEdge("ap-south")
			ada, bob, random := us.Guest("ada"), us.Guest("bob"), m.Rand("decisions")
			id := ada.CreateRoomWithStandby(eu)
			ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
			bob.JoinStage(id, ada)
			far := bob.At(m.Nth(i))
			far.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/agreement"), "")
			speaker := far.SpeakWith(id, participant.SpeakOptions{Source: far.ToneFile(440), Pin: true})
			go func() {
				for wait.Sleep(t.Context(), 700*time.Millisecond) {
					far.Uplink().Interrupt(90 * time.Millisecond)
				}
			}()
			mute := "/participants/" + bob.ID() + "/mute"
			for _, step := range []struct {
				by                 *meshtest.User
				method, path, body string
			}{
				{far, "DELETE", "/recording/agreement", ""}, {far, "PUT", "/recording/agreement", ""}, {ada, "POST", mute, "{}"}, {far, "DELETE", mute, ""},
				{ada, "DELETE", "/recording", ""}, {ada, "POST", "/recording", ""}, {far, "POST", mute, "{}"}, {far, "DELETE", mute, ""},
			} {
				time.Sleep(time.Duration(random.Int64N(int64(4 * time.Second))))
				step.by.Expect(http.StatusOK, step.method, api.RoomPath(id, step.path), step.body)
			}
			time.Sleep(5 * time.Second)
			ada.EndRoom(id)
			if gaps := gapsOf(t, ada, id); len(gaps) > 0 || !m.LogContains(`"first":`) {
				t.Errorf("the gaps are %v, want none and reported runs", gaps)
			}
			_ = speaker.Wait() // it reports the end of the room
		})
	}
}
