package features_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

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

// An edge is cut off just long enough for its listener to hear its speaker directly.
func TestSpeechAtACutOffEdgeIsAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east")
		edge, ada := m.AddEdge("eu-west"), m.Nth(0).Guest("ada")
		room := ada.CreateRoom()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		ada.At(edge).Speak(room, 440)
		voice, heard := ada.AwaitSpeaker(room, ada).SSRC, m.Nth(0).Guest("bob").At(edge).Meter(room)
		time.Sleep(5 * time.Second)

		heal := m.Partition(edge)
		time.Sleep(time.Second)
		before := heard.Packets(voice)
		m.Await("the edge plays its speaker", func() bool { return heard.Packets(voice) > before })
		heal()
		m.Await("the edge reports what it has played", func() bool { return m.LogContains(`"unmixed"`) })
		ada.EndRoom(room)
		meshtest.WantText(t, "the index", ada.Expect(http.StatusOK, "GET", api.RoomPath(room, "/recording"), ""), true, `"complete":false`, `"gaps"`)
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
		m.Await("the node reports what it has played", func() bool { return m.LogContains(`"unmixed"`) })
		ada.EndRoom(room)
		var index struct{ Gaps []store.Gap }
		if err := json.Unmarshal([]byte(ada.Expect(http.StatusOK, "GET", api.RoomPath(room, "/recording"), "")), &index); err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(index.Gaps, func(g store.Gap) bool { return g.From.Before(spoken) && g.Until.After(spoken) }) {
			t.Errorf("the gaps are %v, want one at %v", index.Gaps, spoken)
		}
	})
}

// Recording is suspended or stopped when a speaker's edge is cut off. If it resumes meanwhile, the replay names what the edge has played since.
func TestSpeechAtAnEdgeThatMissedTheResumptionIsAGap(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"suspended", "stopped and started", "stopped"} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east")
			core, edge := m.Nth(0), m.AddEdge("eu-west")
			ada := core.Guest("ada")
			room := ada.CreateRoom()
			path := api.RoomPath(room, "/recording")
			ada.Expect(http.StatusOK, "POST", path, "")
			ada.At(edge).Speak(room, 440)
			voice, heard := ada.AwaitSpeaker(room, ada).SSRC, core.Guest("bob").At(edge).Meter(room)
			time.Sleep(5 * time.Second)

			if name == "suspended" {
				core.SetDisk(0, syscall.ENOSPC)
			} else {
				ada.Expect(http.StatusOK, "DELETE", path, "")
			}
			m.Await("the edge knows that nothing is recorded", func() bool { return !recordingOf(t, ada.At(edge), room).On })
			heal := m.LoseFrom(core, []*meshtest.Node{edge}, 1) // the core still receives the edge's packets, so the log records no failure
			core.SetDisk(1<<39, nil)
			time.Sleep(5 * time.Second)
			if name == "stopped and started" {
				ada.Expect(http.StatusOK, "POST", path, "")
			}
			m.Await("recording resumes", func() bool { return name == "stopped" || recordingOf(t, ada, room).On })
			resumed, before := time.Now(), heard.Packets(voice)
			m.Await("the edge plays its speaker", func() bool { return heard.Packets(voice) > before+250 })
			spoken := time.Now()
			time.Sleep(2 * time.Second) // the recorder receives the most recent frames when the link returns
			heal()
			time.Sleep(10 * time.Second)
			ada.EndRoom(room)
			var index struct{ Gaps []store.Gap }
			if err := ada.Call(t.Context(), "GET", path, nil, &index); err != nil {
				t.Fatal(err)
			}
			switch g := index.Gaps; {
			case name == "stopped":
				if len(g) > 0 {
					t.Errorf("the gaps are %v, want none", g)
				}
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
		m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east")
		edge, ada := m.AddEdge("eu-west"), m.Nth(0).Guest("ada")
		room := ada.CreateRoom()
		path := api.RoomPath(room, "/recording")
		ada.Expect(http.StatusOK, "POST", path, "")
		ada.At(edge).Speak(room, 440)
		m.Nth(0).Guest("bob").At(edge).Listen(room)
		time.Sleep(5 * time.Second)

		heal := m.LoseFrom(m.Nth(0), []*meshtest.Node{edge}, 1)
		time.Sleep(5 * time.Second)
		ada.Expect(http.StatusOK, "DELETE", path, "")
		stopped := time.Now()
		time.Sleep(10 * time.Second)
		heal()
		m.Await("the edge reports what it has played", func() bool { return m.LogContains(`"unmixed"`) })
		ada.EndRoom(room)
		var index struct{ Gaps []store.Gap }
		if err := ada.Call(t.Context(), "GET", path, nil, &index); err != nil {
			t.Fatal(err)
		}
		if g := index.Gaps; len(g) != 1 || g[0].Until.Sub(stopped).Abs() > time.Second {
			t.Errorf("the gaps are %v, want one that ends at %v", g, stopped)
		}
	})
}
