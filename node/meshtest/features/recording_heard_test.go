package features_test

import (
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/store"
	"rotunda/node/meshtest"
	"rotunda/node/rooms"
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

// The host takes the room to a third node. Nobody listens, and the other speaker is at the standby, far from both homes.
func TestReplacedStandbyRecordsUntilTheNewHomeDoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob := us.Guest("ada"), ap.Guest("bob")
		room := ada.CreateRoomWithStandby(ap)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		bob.JoinStage(room, ada)
		bob.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
		bob.Speak(room, 440)
		m.Await("the home records", func() bool { return len(recordedPackets(t, room, us)) >= 50 })

		ada.At(eu).OpenMicrophone(room)
		m.Await("the new home records", func() bool { return len(recordedPackets(t, room, eu)) >= 200 })
		first := recordedPackets(t, room, eu)[0]
		if stored := recordedPackets(t, room, us); slices.Max(stored) < first+50 {
			t.Errorf("the old home has recorded up to frame %d, and the new one from %d; want a second of overlap", slices.Max(stored), first)
		}
		wantEveryPacket(t, recordedPackets(t, room, ap), recordedPackets(t, room, ap)[0], 200)
	})
}

// A speaker's uplink fails, and their run ends before any of their audio arrives again.
func TestFailedUplinkIsAGap(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ method, path string }{
		"the host mutes them":  {"POST", "/participants/USER/mute"},
		"the recording stops":  {"DELETE", "/recording"},
		"the room simply ends": {"GET", ""},
	} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east")
			ada, bob := m.Nth(0).Guest("ada"), m.Nth(0).Guest("bob")
			room := ada.CreateRoom()
			ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
			bob.JoinStage(room, ada)
			bob.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
			bob.Speak(room, 440)
			m.Await("the home records", func() bool { return len(recordedPackets(t, room, m.Nth(0))) >= 50 })

			const outage = 8 * time.Second
			failed := time.Now()
			bob.Uplink().Interrupt(time.Minute)
			time.Sleep(outage)
			ada.Expect(http.StatusOK, c.method, api.RoomPath(room, strings.Replace(c.path, "USER", bob.ID(), 1)), "")
			gaps := endWithGaps(m, ada, room)
			if near := 200 * time.Millisecond; len(gaps) != 1 || gaps[0].From.Sub(failed).Abs() > near || gaps[0].Until.Sub(failed.Add(outage)).Abs() > near {
				t.Errorf("gaps %v, want one of %v from %v", gaps, outage, failed)
			}
		})
	}
}

// edgeRoom is a room on one core node. Its host speaks at an edge, which also has a listener.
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
	m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording, OnHardware: true}, "us-east")
	r := edgeRoom{Mesh: m, core: m.Nth(0), edge: m.AddEdge("eu-west"), host: m.Nth(0).Guest("ada")}
	r.id = r.host.CreateRoom()
	r.path = api.RoomPath(r.id, "/recording")
	r.host.At(r.edge).Speak(r.id, 440)
	voice, meter := r.host.AwaitSpeaker(r.id, r.host).SSRC, r.core.Guest("bob").At(r.edge).Meter(r.id)
	r.heard = func() int { return meter.Packets(voice) }
	r.play(50)
	return r
}

// record starts recording, and waits until the core node has stored some speech.
func (r edgeRoom) record(t *testing.T) {
	t.Helper()
	r.host.Expect(http.StatusOK, "POST", r.path, "")
	r.Await("the core node records", func() bool { return len(recordedPackets(t, r.id, r.core)) >= 150 })
}

// play waits until the listener has received more of the host's packets.
func (r edgeRoom) play(packets int) {
	before := r.heard()
	r.Await("the edge plays its speaker", func() bool { return r.heard() >= before+packets })
}

// cutOffEdge drops the core node's packets to the edge. The core node still receives the edge's packets, so the log records no failure.
func (r edgeRoom) cutOffEdge() (heal func()) { return r.LoseFrom(r.core, []*meshtest.Node{r.edge}, 1) }

// awaitCatchUp waits until a node that was cut off can write to the log.
func awaitCatchUp(m *meshtest.Mesh, host *meshtest.User, at *meshtest.Node, id rotunda.RoomID) {
	m.Await("the node has the log again", func() bool {
		return host.At(at).Call(m.T().Context(), "PATCH", api.RoomPath(id, ""), map[string]string{"title": "Healed"}, nil) == nil
	})
}

// endWithGaps ends a room, and returns the gaps of its replay. While a holder is listed as dead, a replay is incomplete or unavailable.
func endWithGaps(m *meshtest.Mesh, host *meshtest.User, id rotunda.RoomID) []store.Gap {
	m.T().Helper()
	host.EndRoom(id)
	m.AwaitMembership()
	return gapsOf(m.T(), host, id)
}

func gapsOf(t *testing.T, host *meshtest.User, id rotunda.RoomID) []store.Gap {
	t.Helper()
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
		r.record(t)
		heal := r.Partition(r.edge)
		time.Sleep(time.Second)
		r.play(1)
		heal()
		awaitCatchUp(r.Mesh, r.host, r.edge, r.id)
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
		awaitCatchUp(m, ada, eu, room)
		gaps := endWithGaps(m, ada, room)
		if !slices.ContainsFunc(gaps, func(g store.Gap) bool { return g.From.Before(spoken) && g.Until.After(spoken) }) {
			t.Errorf("the gaps are %v, want one at %v", gaps, spoken)
		}
	})
}

// Recording starts on one side of a partition. A node on the other side plays its own speaker, but does not record them.
func TestSpeechAtANodeThatMissedTheStartIsAGap(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"home, first start", "home, restart", "standby, first start", "standby, restart"} {
		meshtest.Scenario(t, name, func(t *testing.T) {
			m, us, cut, _ := meshtest.ThreeContinents(t)
			home, standby := cut, us
			if strings.HasPrefix(name, "standby") {
				home, standby = us, cut
			}
			ada, bob := home.Guest("ada"), home.Guest("bob")
			room := ada.CreateRoomWithStandby(standby)
			path := api.RoomPath(room, "/recording")
			bob.JoinStage(room, ada)
			bob.Expect(http.StatusOK, "PUT", path+"/agreement", "")
			bob.At(cut).Speak(room, 880)
			voice, heard := ada.AwaitSpeaker(room, bob).SSRC, cut.Guest("cyd").Meter(room)
			play := func(packets int) {
				before := heard.Packets(voice)
				m.Await("the node plays its speaker", func() bool { return heard.Packets(voice) >= before+packets })
			}
			if strings.HasSuffix(name, "restart") {
				ada.Expect(http.StatusOK, "POST", path, "")
				play(250)
				ada.Expect(http.StatusOK, "DELETE", path, "")
			}
			play(50)

			heal, since := m.Partition(cut), time.Now()
			play(500)
			ada.At(us).Expect(http.StatusOK, "POST", path, "")
			recorded := time.Now().Add(rooms.RecordAfter)
			play(250)
			spoken := time.Now()
			play(250)
			heal()
			awaitCatchUp(m, ada, cut, room)
			if g := endWithGaps(m, ada.At(us), room); len(g) != 1 || g[0].From.Before(since) || g[0].From.After(recorded) || g[0].Until.Before(spoken) {
				t.Errorf("the gaps are %v, want one after %v that covers %v to %v", g, since, recorded, spoken)
			}
		})
	}
}

// A speaker's edge is not isolated, but reaches neither the home nor the standby. The replay has no gap, because other nodes have
// relayed the audio, and a mute is not a gap.
func TestRelayedSpeakerHasNoGaps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east", "eu-west", "ap-south", "ap-south", "ap-south")
		edge, ada, bob := m.AddEdge("ap-south"), m.Nth(0).Guest("ada"), m.Nth(0).Guest("bob")
		room := ada.CreateRoomWithStandby(m.Nth(1))
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		bob.JoinStage(room, ada)
		bob.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
		bob.At(edge).Speak(room, 880)
		m.Await("the home records", func() bool { return len(recordedPackets(t, room, m.Nth(0))) >= 150 })
		heal := m.LoseFrom(edge, m.Nodes()[:2], 1)
		time.Sleep(10 * time.Second)
		for _, method := range slices.Repeat([]string{"POST", "DELETE"}, 3) {
			bob.At(edge).Expect(http.StatusOK, method, api.RoomPath(room, "/participants/"+bob.ID()+"/mute"), map[string]string{"POST": "{}"}[method])
			time.Sleep(time.Second)
		}
		heal()
		awaitCatchUp(m, ada, edge, room)
		if gaps := endWithGaps(m, ada, room); len(gaps) > 0 {
			t.Errorf("the gaps are %v, want none", gaps)
		}
	})
}

// An interpreter is not heard on the floor, so their outage is a gap only in their channel.
func TestCutOffInterpreterIsAGapInTheChannel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Edit: meshtest.AllowRecording}, "us-east")
		core, edge := m.Nth(0), m.AddEdge("eu-west")
		ada, ivy := core.Guest("ada"), core.Guest("ivy")
		room := ada.CreateRoom()
		ada.Speak(room, 440)
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/languages/pt-BR"), "")
		ivy.JoinStage(room, ada)
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/interpreters/"+ivy.ID()), `{"language":"pt-BR"}`)
		ivy.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
		ivy.At(edge).Speak(room, 700)
		ada.AwaitSpeaker(room, ivy)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		time.Sleep(10 * time.Second)
		heal := m.LoseFrom(core, []*meshtest.Node{edge}, 1)
		time.Sleep(20 * time.Second)
		heal()
		awaitCatchUp(m, ada, edge, room)
		if gaps := endWithGaps(m, ada, room); len(gaps) > 0 {
			t.Errorf("the floor's gaps are %v, want none", gaps)
		}
		meshtest.WantText(t, "the channel's index", ada.Expect(http.StatusOK, "GET", api.RoomPath(room, "/recording?lang=pt-BR"), ""), true, `"gaps"`)
	})
}

// Recording is suspended when a speaker's edge is cut off. It resumes meanwhile, and the replay names what the edge has played since.
func TestSpeechAtAnEdgeThatMissedTheResumptionIsAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := startEdgeRoom(t)
		r.record(t)
		r.core.SetDisk(0, syscall.ENOSPC)
		r.Await("the edge knows that nothing is recorded", func() bool { return !recordingOf(t, r.host.At(r.edge), r.id).On })
		heal := r.cutOffEdge()
		r.core.SetDisk(1<<39, nil)
		r.play(250)
		r.Await("recording resumes", func() bool { return recordingOf(t, r.host, r.id).On })
		resumed := time.Now()
		r.play(250)
		spoken := time.Now()
		r.play(100) // the recorder receives the most recent frames when the link returns
		heal()
		awaitCatchUp(r.Mesh, r.host, r.edge, r.id)
		if g := endWithGaps(r.Mesh, r.host, r.id); len(g) != 1 || g[0].From.After(resumed) || g[0].Until.Before(spoken) {
			t.Errorf("the gaps are %v, want one that covers %v to %v", g, resumed, spoken)
		}
	})
}

// The host starts and stops recording while a speaker's edge is cut off. The edge cannot know when, so the whole outage is one gap,
// whatever the clocks do. There is none if nothing was recorded during the outage.
func TestGapsOfACutOffEdgeFollowTheRecording(t *testing.T) {
	t.Parallel()
	always := []string{
		"cut",
		"cut start stop",
		"start cut stop end",
		"start stop cut",
		"start stop cut start stop start",
		"start cut stop step start stop",
		"start stop partition step start back stop",
		"partition start stop start",
	}
	further := []string{
		"cut start",
		"start cut stop",
		"start cut stop start",
		"start stop cut start",
		"start stop cut start stop",
		"start stop cut start stop start stop end",
		"start stop partition step start stop",
		"start stop cut step start stop back",
		"start partition stop",
		"start partition stop start stop start",
	}
	for _, steps := range meshtest.Scale(always, slices.Concat(always, further)) {
		meshtest.Scenario(t, steps, func(t *testing.T) {
			r := startEdgeRoom(t)
			var (
				heal              func()
				cut               time.Time
				on, missed, ended bool
			)
			for step := range strings.FieldsSeq(steps) {
				switch step {
				case "cut":
					heal, cut, missed = r.cutOffEdge(), time.Now(), on
				case "partition":
					heal, cut, missed = r.Partition(r.edge), time.Now(), on
				case "start":
					r.host.Expect(http.StatusOK, "POST", r.path, "")
					on, missed = true, heal != nil
				case "stop":
					r.host.Expect(http.StatusOK, "DELETE", r.path, "")
					on = false
				case "step":
					r.core.StepClock(time.Minute)
				case "back":
					r.core.StepClock(-time.Minute)
				case "end":
					r.host.EndRoom(r.id)
					ended = true
				}
				r.play(250)
			}
			stored, healed := len(recordedPackets(t, r.id, r.core)), time.Now()
			heal()
			r.Await("the core node records again", func() bool { return !on || len(recordedPackets(t, r.id, r.core)) > stored })
			time.Sleep(time.Minute) // a wrong report would arrive in this time too
			if !strings.Contains(steps, "start") && r.LogContains(`"run":`) {
				t.Error("the log has a report, although nothing was recorded")
			}
			if !ended {
				r.host.EndRoom(r.id)
			}
			if !strings.Contains(steps, "start") {
				return
			}
			const slack = 1500 * time.Millisecond // after a cut, packets from the edge arrive until the link is closed
			covers := func(g store.Gap) bool {
				return !g.From.Before(cut) && g.From.Before(cut.Add(5*time.Second)) && g.Until.After(healed.Add(-slack))
			}
			if got := gapsOf(t, r.host, r.id); missed && (len(got) != 1 || !covers(got[0])) || !missed && len(got) > 0 {
				t.Errorf("the gaps are %v; the edge was cut off from %v until %v, and has missed a recording: %t", got, cut, healed, missed)
			}
		})
	}
}

// The host moves to the third node, which replaces the standby. That node has no other reason to serve the room.
func TestReplacedStandbyCompletesItsCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada := us.Guest("ada")
		room := ada.CreateRoomWithStandby(eu)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
		ada.Speak(room, 440)
		m.Await("the standby records", func() bool { return len(recordedPackets(t, room, eu)) >= 50 })
		ada.At(ap).Speak(room, 440)
		m.Await("the standby is replaced", func() bool { return ada.View(room).Home == ap.ID && ada.Standby(room) == us })
		time.Sleep(10 * time.Second)
		ada.EndRoom(room)
		time.Sleep(20 * time.Second)
		var index struct{ Complete bool }
		if noError(t, ada.Call(t.Context(), "GET", api.RoomPath(room, "/recording"), nil, &index)); !index.Complete {
			t.Error("the replay is incomplete 20 s after the end")
		}
	})
}

// A speaker's node freezes, and the speaker reconnects. After the thaw, the old node forwards what the speaker had sent to it.
func TestGapsMatchTheAudioAfterAFreeze(t *testing.T) {
	t.Parallel()
	for i, place := range []string{"standby", "third node"} {
		meshtest.Scenario(t, place, func(t *testing.T) {
			m, us, eu, _ := meshtest.ThreeContinents(t)
			frozen := m.Nth(i + 1)
			ada, bob := us.Guest("ada"), frozen.Guest("bob")
			room := ada.CreateRoomWithStandby(eu)
			ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
			bob.JoinStage(room, ada)
			bob.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/recording/agreement"), "")
			speaker := bob.SpeakWithFailover(room, 440)
			m.Await("the home records", func() bool { return len(recordedPackets(t, room, us)) >= 100 })
			thaw := m.Freeze(frozen)
			time.Sleep(4 * time.Second)
			thaw()
			time.Sleep(5 * time.Second)
			if speaker.Logged("reconnecting") == 0 {
				t.Fatal("the speaker has not reconnected")
			}
			var listed time.Duration
			for _, g := range endWithGaps(m, ada, room) {
				listed += g.Until.Sub(g.From)
			}
			missing := silenceWithin(t, ada, room, 440)
			if t.Logf("%v are missing, and %v are listed", missing, listed); (listed - missing).Abs() > 100*time.Millisecond {
				t.Errorf("the replay lacks %v of audio, and lists gaps of %v", missing, listed)
			}
			_ = speaker.Wait() // it reports the end of the room
		})
	}
}

// silenceWithin returns for how long a tone is interrupted in a replay, including the silence that was removed.
func silenceWithin(t *testing.T, host *meshtest.User, id rotunda.RoomID, hertz float64) time.Duration {
	t.Helper()
	var index struct{ Skips []struct{ Length float64 } }
	noError(t, host.Call(t.Context(), "GET", api.RoomPath(id, "/recording"), nil, &index))
	file := host.Expect(http.StatusOK, "GET", api.RoomPath(id, "/recording.opus"), "")
	samples, err := opus.DecodeFile(strings.NewReader(file), 60*pcm.Rate)
	noError(t, err)
	var frames []byte
	for frame := range slices.Chunk(samples, rotunda.FrameTicks) {
		frames = append(frames, map[bool]byte{true: '#', false: ' '}[pcm.ToneAmplitude(frame, hertz) > .03])
	}
	silence := time.Duration(strings.Count(strings.TrimSpace(string(frames)), " ")) * rotunda.FrameDuration
	for _, skip := range index.Skips {
		silence += time.Duration(skip.Length * float64(time.Second))
	}
	return silence
}
