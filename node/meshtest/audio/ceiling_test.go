package audio_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature"
	"rotunda/node/feature/bots"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// Loudness over 400 ms, in LUFS. A limited blast must still be audible, and an unlimited one is above the ceiling.
const audibleLUFS, blastLUFS = -24, -9

// loudest returns the loudest 400 ms of interleaved stereo.
func loudest(stereo []float32) float64 { return ceilingtest.Loudest(stereo).Momentary }

func wantLimited(t *testing.T, what string, stereo []float32, limit ceilingtest.Loudness) {
	t.Helper()
	if got := ceilingtest.Loudest(stereo); got.Momentary < audibleLUFS || !got.Within(limit) {
		t.Errorf("%s reaches %v, want it audible and at most %v", what, got, limit)
	}
}

// decodeStereo returns the audio of an Ogg Opus file on two channels.
func decodeStereo(t *testing.T, file []byte) (stereo []float32) {
	t.Helper()
	in, err := opus.NewReader(bytes.NewReader(file))
	noError(t, err)
	decoder, err := opus.NewStereoDecoder()
	noError(t, err)
	for samples := make([]float32, 2*opus.SamplesMax); ; {
		p, err := in.Next()
		if errors.Is(err, io.EOF) {
			return stereo
		}
		noError(t, err)
		n, err := decoder.Decode(p.Payload, samples)
		noError(t, err)
		stereo = append(stereo, samples[:2*n]...)
	}
}

// audioOperations returns the operations in the route table that may respond with a room's audio.
func audioOperations(u *meshtest.User) (ids []string) {
	var document struct {
		Paths map[string]map[string]struct {
			OperationID string
			Responses   map[string]struct{ Content map[string]any }
		}
	}
	noError(u.T(), json.Unmarshal([]byte(u.Expect(http.StatusOK, "GET", "/v1/openapi.json", "")), &document))
	for path, operations := range document.Paths {
		for _, o := range operations {
			for status, r := range o.Responses {
				types := strings.Join(slices.Collect(maps.Keys(r.Content)), " ")
				plays := strings.Contains(types, "audio/") || strings.Contains(types, ".packets") ||
					strings.Contains(types, "/sdp") && !strings.Contains(path, "whip")
				if plays || status == "101" {
					ids = append(ids, o.OperationID)
				}
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// hearTracks opens a WHEP session. The returned function returns the sum of its tracks so far, as a browser would play it.
func hearTracks(u *meshtest.User, id rotunda.RoomID, tracks int) func() []float32 {
	var mu sync.Mutex
	received, began := make([][]rtc.Received, tracks), time.Now()
	cfg := rtc.ClientConfig{Network: u.Network, URL: u.WHEPURL(string(id)) + "&pin", Token: u.Token(), Tracks: tracks}
	player, err := rtc.DialPlayer(u.T().Context(), cfg, func(r rtc.Received) {
		mu.Lock()
		defer mu.Unlock()
		r.Payload = bytes.Clone(r.Payload)
		received[r.Track] = append(received[r.Track], r)
	})
	noError(u.T(), err)
	u.T().Cleanup(func() { _ = player.Close(u.T().Context()) })
	return func() []float32 {
		mu.Lock()
		defer mu.Unlock()
		sum, samples := make([]float32, 2*rotunda.TicksIn(time.Since(began)+time.Minute)), make([]float32, 2*opus.SamplesMax)
		for _, packets := range received {
			decoder, err := opus.NewStereoDecoder()
			noError(u.T(), err)
			for _, r := range packets {
				n, err := decoder.Decode(r.Payload, samples)
				noError(u.T(), err)
				at := int(rotunda.TicksIn(packets[0].Arrival.Sub(began))) + int(int32(r.Timestamp-packets[0].Timestamp))
				for i, v := range samples[:2*n] {
					sum[2*at+i] += v
				}
			}
		}
		return sum[:2*rotunda.TicksIn(time.Since(began))]
	}
}

// hearStream opens an HTTP stream. The returned function returns its audio after the room has ended.
func hearStream(u *meshtest.User, path string) func() []float32 {
	res, err := u.Send(u.T().Context(), http.MethodGet, path, nil, "*/*")
	noError(u.T(), err)
	streamed := make(chan []byte, 1)
	go func() {
		defer res.Body.Close()
		b, _ := io.ReadAll(res.Body) // the checks fail if audio is missing
		streamed <- b
	}()
	return func() []float32 { return decodeStereo(u.T(), <-streamed) }
}

// hearSocket returns a function that returns a socket's audio, one stream after the other.
func hearSocket(s *meshtest.Socket) func() []float32 {
	return func() (all []float32) {
		s.Await("the socket has audio", func() bool {
			for _, x := range s.Audio {
				all = slices.Concat(all, make([]float32, 3*pcm.Rate), pcm.Resample(x, meshtest.SocketRate, pcm.Rate))
			}
			return len(all) > 0
		})
		return ceilingtest.Stereo(all)
	}
}

// blast sends a loud signal that claims a level. It returns after the given time.
func blast(pub *rtc.Publisher, rng *rand.Rand, kind int, level uint8, length time.Duration) {
	_, packets := ceilingtest.Blast(rng, kind, 50)
	for i := range int(length / rotunda.FrameDuration) {
		_ = pub.Write(packets[i%len(packets)], rotunda.FrameDuration, level, false) // the checks fail if audio is missing
		time.Sleep(rotunda.FrameDuration)
	}
}

// loudSpeakers returns the speakers that a presence event lists as too loud.
func loudSpeakers(data string) (lists struct{ Loud, Limited []rotunda.SSRC }) {
	_ = json.Unmarshal([]byte(data), &lists) // other events have no lists
	return lists
}

// loudRoom is a recorded room with some callers and an interpreter, at a core node and an edge.
type loudRoom struct {
	m                    *meshtest.Mesh
	id                   rotunda.RoomID
	host, atCore, atEdge *meshtest.User
	callers              []*meshtest.User // the last is the interpreter
	microphones          []*rtc.Publisher
}

func newLoudRoom(t *testing.T, callers int) (r loudRoom) {
	r.m = meshtest.StartWith(t, meshtest.Options{
		Configure: func(c *config.Config) { c.Recording.Allowed = true }, Features: []feature.Definition{recording.Feature(), bots.Feature()},
	}, "us-east", "us-east")
	core, edge := r.m.Nth(1), r.m.AddEdge("us-east")
	r.host, r.atCore, r.atEdge = r.m.Nth(0).Guest("ada"), core.Guest("lou"), edge.Guest("eve")
	r.id = r.host.CreateRoom()
	r.host = r.host.At(core)
	r.host.Expect(http.StatusOK, "POST", r.path("/recording"), "")
	r.host.Expect(http.StatusOK, "PUT", r.path("/languages/es"), "")
	for i := range callers + 1 {
		u := []*meshtest.Node{core, edge}[i%2].Guest(fmt.Sprint("caller", i))
		if i < callers {
			u.JoinStage(r.id, r.host)
		} else {
			r.host.Expect(http.StatusOK, "PUT", r.path("/interpreters/"+u.ID()), `{"language":"es"}`)
			u.Expect(http.StatusOK, "POST", r.path("/invitations/"+u.ID()+"/accept"), "")
		}
		u.Expect(http.StatusOK, "PUT", r.path("/recording/agreement"), "")
		r.callers, r.microphones = append(r.callers, u), append(r.microphones, u.OpenMicrophone(r.id))
		r.host.AwaitSpeaker(r.id, u)
		u.Expect(http.StatusOK, "DELETE", meshtest.MutePath(r.id, u), "")
	}
	return r
}

func (r loudRoom) path(suffix string) string { return api.RoomPath(r.id, suffix) }

func (r loudRoom) file(u *meshtest.User, suffix string) []float32 {
	file := u.Expect(http.StatusOK, "GET", r.path(suffix), "")
	if strings.HasPrefix(file, "OggS") {
		return decodeStereo(u.T(), []byte(file))
	}
	// Players send a mono file, such as the MP3, to both channels. ffmpeg's own upmix would lower it by 3 dB.
	return meshtest.PCMSamples(ffmpeg(u.T(), file, "-v error -i - -af pan=stereo|FL=FL+FC|FR=FR+FC -ar 48000 -f s16le -"))
}

// No output exceeds the ceiling, except the separate tracks.
func TestLoudnessCeiling(t *testing.T) {
	t.Parallel()
	t.Run("Alone", func(t *testing.T) { testCeiling(t, 1, ceilingtest.Ceiling) })
	t.Run("Together", func(t *testing.T) { testCeiling(t, ceilingtest.Kinds, ceilingtest.Together) })
}

// testCeiling makes some callers and an interpreter blast while the home moves. The first caller sends overdriven speech.
func testCeiling(t *testing.T, blasting int, limit ceilingtest.Loudness) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newLoudRoom(t, blasting)
		room := string(r.id)
		r.host.AtNth(0).OpenMicrophone(r.id)
		r.host.AwaitSpeaker(r.id, r.host)
		live := map[string]func() []float32{
			"startListening": hearTracks(r.atCore, r.id, 1), "startListening at an edge": hearTracks(r.atEdge, r.id, 1),
			"startListening in Spanish": hearTracks(inLanguage(r.atEdge, "es"), r.id, 1), "startListening on stage": hearTracks(r.host, r.id, 4),
			"streamRoom": hearStream(r.atEdge, r.path("/listen.opus?pin")), "streamRoom in Spanish": hearStream(r.atCore, r.path("/listen.opus?pin&lang=es")),
			"openAudioSocket":                 hearSocket(r.atCore.OpenSocket(room, "pin")),
			"openAudioSocket with speakers":   hearSocket(r.host.OpenSocket(room, "pin&receive=speakers")),
			"openAudioSocket with microphone": hearSocket(r.m.SpeakerBot(1, "bot", room).SpeakOverSocket(room, "pin")),
		}
		feed, home := r.host.FollowEvents(room), r.host.Home(r.id)
		time.Sleep(3 * time.Second) // the recording starts
		began := time.Now()
		var callers sync.WaitGroup
		for i, pub := range r.microphones {
			rng := r.m.Rand(fmt.Sprint("blast", i))
			falseLevel := []uint8{0, 45, pcm.Silence}[rng.IntN(3)]
			callers.Go(func() { blast(pub, rng, ceilingtest.Kinds-1+i, falseLevel, 4*time.Second) })
		}
		time.Sleep(700 * time.Millisecond) // catchUp accepts no pause
		first := r.host.View(r.id).Participants[r.callers[0].User].SSRC
		feed.Until("the first caller is marked", func(_, data string) bool { return slices.Contains(loudSpeakers(data).Limited, first) })
		if took := time.Since(began); took > time.Second {
			t.Errorf("the host saw the blast after %v, want at most 1 s", took)
		}
		heard := map[string][]float32{"catchUp": decodeStereo(t, catchUp(t, r.atCore.Client, catchUpPath(r.id, began.Add(150*time.Millisecond), "")).ogg)}
		r.host.OpenMicrophone(r.id) // the room follows its host
		time.Sleep(2 * time.Second)
		if r.host.Home(r.id) == home {
			t.Error("the home has not moved during the blast")
		}
		callers.Wait()

		heard["rewind"] = r.file(r.atEdge, "/rewind.opus?seconds=60")
		heard["rewind from the recording"] = r.file(r.atCore, "/rewind.opus?recorded=true")
		r.host.EndRoom(r.id)
		time.Sleep(10 * time.Second)
		for name, audio := range live {
			heard[name] = audio()
		}
		for name, suffix := range map[string]string{
			"getRecording": ".opus", "getRecording in Spanish": ".opus?lang=es", "getRecordingMP4": ".m4a", "getRecordingFile": "/files/a.mp3",
		} {
			heard[name] = r.file(r.host, "/recording"+suffix)
		}
		for name, audio := range heard {
			want := limit
			if strings.HasSuffix(name, "in Spanish") { // the floor plays at full volume until the interpreter starts, so one window can have both
				want.Momentary = ceilingtest.Together.Momentary
			}
			wantLimited(t, name, audio, want)
		}
		if heard["getSpeakerTrack"] = r.file(r.host, "/recording/tracks/"+r.callers[0].ID()); loudest(heard["getSpeakerTrack"]) < blastLUFS {
			t.Errorf("the caller's track reaches %.1f LUFS, want the original", loudest(heard["getSpeakerTrack"]))
		}
		voice := r.m.Nth(0).Operator("olga").Expect(http.StatusOK, "GET", "/v1/operator/rooms/"+string(r.id)+"/voices/"+r.callers[0].ID(), "")
		if heard["getUserVoice"] = decodeStereo(t, []byte(voice)); loudest(heard["getUserVoice"]) < blastLUFS {
			t.Errorf("the caller's exported voice reaches %.1f LUFS, want the original", loudest(heard["getUserVoice"]))
		}
		for _, id := range audioOperations(r.host) {
			if heard[id] == nil {
				t.Errorf("this test does not check the audio of %s", id)
			}
		}
	})
}

// An exemption, a promotion and the room's policy each lift the ceiling from a session that is already open.
func TestLoudnessCeilingCanBeLifted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east")
		ada, bob := m.Nth(0).Guest("ada"), m.Nth(0).Guest("bob")
		id := ada.CreateRoom()
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/participants/"+bob.ID()+"/exemption"), "")
		bob.JoinStage(id, ada)
		pub, listener, bobs := bob.OpenMicrophone(id), m.Nth(0).Guest("lou").Receive(string(id), 1), "/participants/"+bob.ID()
		ada.AwaitSpeaker(id, bob)
		for _, step := range []struct {
			method, path, body string
			limited            bool
		}{
			{"GET", "", "", false}, {"DELETE", bobs + "/exemption", "", true}, // the exemption from before the stage
			{"PUT", bobs + "/exemption", "", false}, {"DELETE", bobs + "/exemption", "", true},
			{"PATCH", "", `{"policy":{"loudnessCeiling":"off"}}`, false}, {"PATCH", "", `{"policy":{"loudnessCeiling":"on"}}`, true},
			{"PUT", bobs + "/role", `{"role":"cohost"}`, false},
		} {
			ada.Expect(http.StatusOK, step.method, api.RoomPath(id, step.path), step.body)
			blast(pub, m.Rand("blast"), 0, 8, time.Second)
			if got := loudest(ceilingtest.Stereo(listener.LastSecond()[pcm.Rate/2:])); step.limited && got > -14 || !step.limited && got < blastLUFS {
				t.Errorf("after %+v, the listener receives %.1f LUFS", step, got)
			}
		}
	})
}

func TestLoudSpeakerIsAdvisedAndNotMarked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Features: []feature.Definition{bots.Feature()}}, "us-east")
		ada := m.Nth(0).Guest("ada")
		room := string(ada.CreateRoom())
		feed, socket := ada.FollowEvents(room), m.SpeakerBot(0, "bot", room).SpeakOverSocket(room, "pin&receive=none")
		var wav bytes.Buffer
		noError(t, pcm.WriteWAV(&wav, meshtest.SocketRate, pcm.Resample(ceilingtest.Speech(0, -16)[:8*pcm.Rate], pcm.Rate, meshtest.SocketRate)))
		socket.Write(websocket.MessageBinary, wav.Bytes())
		socket.Await("the bot is advised", func() bool { return slices.Contains(socket.Errors, "too_loud") })
		feed.Until("the bot is listed as loud", func(_, data string) bool {
			if len(loudSpeakers(data).Limited) > 0 {
				t.Errorf("the host was alerted: %s", data)
			}
			return len(loudSpeakers(data).Loud) == 1
		})
	})
}

func TestLoudnessCeilingCoversUploads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada, bob, id, lost := afterOutage(t)
		_, noise := ceilingtest.Blast(ada.Mesh().Rand("blast"), 0, 50)
		var packets []map[string]any
		for i, data := range noise {
			packets = append(packets, map[string]any{"at": lost.UnixMilli() + 2000 + 20*int64(i), "level": 40, "data": data})
		}
		noError(t, bob.Call(t.Context(), "POST", api.RoomPath(id, "/recording/backfill"), map[string]any{"packets": packets}, nil))
		ada.EndRoom(id)
		time.Sleep(10 * time.Second)
		r := loudRoom{id: id}
		wantLimited(t, "the replay", r.file(ada, "/recording.opus"), ceilingtest.Ceiling)
		if got := loudest(r.file(ada, "/recording/tracks/"+bob.ID())); got < blastLUFS {
			t.Errorf("the speaker's track reaches %.1f LUFS, want the original", got)
		}
	})
}
