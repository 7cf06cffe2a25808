package features_test

import (
	"net/http"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/feature/recording/store"
	"rotunda/node/meshtest"
)

// The room follows its host to a node that has not recorded it so far. The old home records until the new one has taken over.
func TestRecordingFollowsTheHome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), us.Guest("bob")
		room := ada.CreateRoomWithStandby(eu)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		bob.JoinStage(room, ada)
		bob.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
		bob.Speak(room, 440)
		us.Guest("cyd").Listen(room)
		m.Await("the home records", func() bool { return len(recordedPackets(t, room, us)) >= 50 })

		ada.At(ap).OpenMicrophone(room)
		m.Await("the new home records", func() bool { return len(recordedPackets(t, room, ap)) >= 100 })
		wantEveryPacket(t, recordedPackets(t, room, m.Nodes()...), recordedPackets(t, room, us)[0], 150)
	})
}

// edgeRoom is a recorded room on one core node. Its host speaks at an edge, which also has a listener.
type edgeRoom struct {
	*meshtest.Mesh
	core, edge *meshtest.Node
	host       *meshtest.User
	id         rotunda.RoomID
	path       string     // of the recording
	heard      func() int // the number of the host's packets that the listener has received
}

func startEdgeRoom(t *testing.T) edgeRoom {
	t.Helper()
	m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east")
	r := edgeRoom{Mesh: m, core: m.Nth(0), edge: m.AddEdge("eu-west"), host: m.Nth(0).Guest("ada")}
	r.id = r.host.CreateRoom()
	r.path = api.RoomPath(r.id, "/recording")
	r.host.Expect(http.StatusOK, "POST", r.path, "")
	r.host.At(r.edge).Speak(r.id, 440)
	voice, meter := r.host.AwaitSpeaker(r.id, r.host).SSRC, r.core.Guest("bob").At(r.edge).Meter(r.id)
	r.heard = func() int { return meter.Packets(voice) }
	m.Await("the core node records", func() bool { return len(recordedPackets(t, r.id, r.core)) >= 150 })
	return r
}

// play waits until the listener has received more of the host's packets.
func (r edgeRoom) play(packets int) {
	before := r.heard()
	r.Await("the edge plays its speaker", func() bool { return r.heard() >= before+packets })
}

// cutOffEdge drops the core node's packets to the edge. The core node still receives the edge's packets, so the log records no failure.
func (r edgeRoom) cutOffEdge() (heal func()) { return r.LoseFrom(r.core, []*meshtest.Node{r.edge}, 1) }

func awaitUnmixedReport(m *meshtest.Mesh) {
	m.Await("the node reports what it has played", func() bool { return m.LogContains(`"unmixed"`) })
}

// endWithGaps ends a room, and returns the gaps of its replay.
func endWithGaps(t *testing.T, host *meshtest.User, id rotunda.RoomID) []store.Gap {
	t.Helper()
	host.EndRoom(id)
	var index struct{ Gaps []store.Gap }
	if err := host.Call(t.Context(), "GET", api.RoomPath(id, "/recording"), nil, &index); err != nil {
		t.Fatal(err)
	}
	return index.Gaps
}

// An edge is cut off just long enough for its listener to hear its speaker directly.
func TestSpeechAtACutOffEdgeIsAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startEdgeRoom(t)
		heal := r.Partition(r.edge)
		time.Sleep(time.Second)
		r.play(1)
		heal()
		awaitUnmixedReport(r.Mesh)
		r.host.EndRoom(r.id)
		meshtest.WantText(t, "the index", r.host.Expect(http.StatusOK, "GET", r.path, ""), true, `"complete":false`, `"gaps"`)
	})
}

// A speaker is muted and consents on one side of a partition, and is still heard on the other, whose node does not record them.
func TestSpeechAtANodeThatMissedTheConsentIsAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, _ := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), us.Guest("bob")
		room := ada.CreateRoomWithStandby(eu)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		ada.Speak(room, 440)
		bob.JoinStage(room, ada)
		bob.At(eu).Speak(room, 880)
		voice, heard := ada.AwaitSpeaker(room, bob).SSRC, us.Guest("cyd").At(eu).Meter(room)
		time.Sleep(3 * time.Second)

		heal := m.Partition(eu)
		time.Sleep(5 * time.Second)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/participants/"+bob.ID()+"/mute"), "{}")
		bob.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
		before := heard.Packets(voice)
		m.Await("the cut-off node plays the speaker", func() bool { return heard.Packets(voice) > before+100 })
		spoken := time.Now()
		m.Await("it still does", func() bool { return heard.Packets(voice) > before+300 })
		heal()
		awaitUnmixedReport(m)
		gaps := endWithGaps(t, ada, room)
		if !slices.ContainsFunc(gaps, func(g store.Gap) bool { return g.From.Before(spoken) && g.Until.After(spoken) }) {
			t.Errorf("the gaps are %v, want one at %v", gaps, spoken)
		}
	})
}

// Recording is suspended or stopped when a speaker's edge is cut off. If it resumes meanwhile, the replay names what the edge has played since.
func TestSpeechAtAnEdgeThatMissedTheResumptionIsAGap(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"suspended", "stopped and started", "stopped"} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			r := startEdgeRoom(t)
			if name == "suspended" {
				r.core.SetDisk(0, syscall.ENOSPC)
			} else {
				r.host.Expect(http.StatusOK, "DELETE", r.path, "")
			}
			r.Await("the edge knows that nothing is recorded", func() bool { return !recordingOf(t, r.host.At(r.edge), r.id).On })
			heal := r.cutOffEdge()
			r.core.SetDisk(1<<39, nil)
			r.play(250)
			if name == "stopped and started" {
				r.host.Expect(http.StatusOK, "POST", r.path, "")
			}
			r.Await("recording resumes", func() bool { return name == "stopped" || recordingOf(t, r.host, r.id).On })
			resumed := time.Now()
			r.play(250)
			spoken := time.Now()
			r.play(100) // the recorder receives the most recent frames when the link returns
			heal()
			if name == "stopped" {
				r.play(500) // a wrong report would arrive in this time
				if gaps := endWithGaps(t, r.host, r.id); len(gaps) > 0 {
					t.Errorf("the gaps are %v, want none", gaps)
				}
				return
			}
			awaitUnmixedReport(r.Mesh)
			if name == "stopped and started" { // the edge reports the time before it learned of the start separately
				from := `"from":"` + recordingOf(t, r.host, r.id).Since.UTC().Format(time.RFC3339Nano)
				r.Await("the log has that report too", func() bool { return r.LogContains(from) })
			}
			switch g := endWithGaps(t, r.host, r.id); {
			case len(g) != 1 || g[0].From.After(resumed) || g[0].Until.Before(spoken):
				t.Errorf("the gaps are %v, want one that covers %v to %v", g, resumed, spoken)
			case name != "suspended" && resumed.Sub(g[0].From) > time.Second:
				t.Errorf("the gap begins at %v, before recording started at %v", g[0].From, resumed)
			}
		})
	}
}

// The host stops recording while a speaker's edge is cut off. The gap ends at the stop.
func TestGapOfACutOffEdgeEndsAtTheStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startEdgeRoom(t)
		heal := r.cutOffEdge()
		r.play(250)
		r.host.Expect(http.StatusOK, "DELETE", r.path, "")
		stopped := time.Now()
		r.play(500)
		heal()
		awaitUnmixedReport(r.Mesh)
		if g := endWithGaps(t, r.host, r.id); len(g) != 1 || g[0].Until.Sub(stopped).Abs() > time.Second {
			t.Errorf("the gaps are %v, want one that ends at %v", g, stopped)
		}
	})
}
