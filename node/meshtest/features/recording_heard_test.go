package features_test

import (
	"encoding/json"
	"net/http"
	"slices"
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
