package features_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/captions"
	"rotunda/node/meshtest"
)

// The pitches of the test speakers, in hertz. The speech detector accepts both.
const publicPitch, secretPitch = 200.0, 330.0

// fakeRecognizer is an OpenAI-compatible server. It transcribes an utterance as its pitches and the node that sent it,
// such as "public via eu-west-1".
type fakeRecognizer struct {
	keyFile string
	failing atomic.Bool

	mu      sync.Mutex
	results []string
}

func newFakeRecognizer(t *testing.T) *fakeRecognizer {
	f := &fakeRecognizer{keyFile: filepath.Join(t.TempDir(), "speech.key")}
	noError(t, os.WriteFile(f.keyFile, []byte("the-key\r\n"), 0o600))
	return f
}

func (f *fakeRecognizer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	file, _, err := r.FormFile("file")
	if err != nil || f.failing.Load() || r.Header.Get("Authorization") != "Bearer the-key" {
		http.Error(w, "refused", http.StatusBadRequest)
		return
	}
	audio, err := pcm.ReadWAV(file, 60*meshtest.SocketRate)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	text := "via " + strings.TrimPrefix(r.URL.Path, "/")
	for word, pitch := range map[string]float64{"public": publicPitch, "secret": secretPitch} {
		for window := range slices.Chunk(audio.Samples, meshtest.SocketRate/10) {
			if len(window) == meshtest.SocketRate/10 && meshtest.SocketAmplitude(window, pitch) > 0.06 {
				text = word + " " + text
				break
			}
		}
	}
	f.mu.Lock()
	f.results = append(f.results, text)
	f.mu.Unlock()
	_ = json.NewEncoder(w).Encode(map[string]string{"text": text})
}

// received reports whether any result so far contains text.
func (f *fakeRecognizer) received(text string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.ContainsFunc(f.results, func(result string) bool { return strings.Contains(result, text) })
}

// startNodes starts nodes that use f with the given settings.
func (f *fakeRecognizer) startNodes(t *testing.T, count int, c config.Captions) *meshtest.Mesh {
	return meshtest.StartNodesWith(t, count, func(cfg *config.Config, o *node.Options) {
		const address = "127.0.0.1:8000"
		serveBeside(t, o.Env, address, f)
		c.URL, c.KeyFile = "http://"+address+"/"+string(cfg.ID), f.keyFile
		cfg.Captions = c
	}, captions.Feature())
}

// utterance returns the packets of a short tone and a pause.
func utterance(t *testing.T, pitch float64) (packets [][]byte) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	noError(t, err)
	tone, samples, packet := pcm.Tone{Hertz: pitch}, make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
	for i := range 70 {
		if tone.Amplitude = 0.003; i >= 45 {
			tone.Amplitude = 0.12
		}
		tone.Fill(samples)
		n, err := enc.Encode(samples, packet)
		noError(t, err)
		packets = append(packets, bytes.Clone(packet[:n]))
	}
	return packets
}

// sayUtterances repeats an utterance in a room until the test ends. The returned function changes its pitch.
func sayUtterances(p *meshtest.User, id string, pitch float64) (setPitch func(float64)) {
	t := p.T()
	var current atomic.Pointer[[][]byte]
	setPitch = func(pitch float64) { current.Store(new(utterance(t, pitch))) }
	setPitch(pitch)
	pub, err := p.DialMicrophone(id, func() error { return nil })
	noError(t, err)
	p.Do("DELETE", "/rooms/"+id+"/participants/"+p.ID()+"/mute", nil, nil, http.StatusOK)
	var sending sync.WaitGroup
	t.Cleanup(sending.Wait)
	sending.Go(func() {
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i := 0; t.Context().Err() == nil; i++ {
			<-tick.C
			if packets := *current.Load(); pub.Write(packets[i%len(packets)], rotunda.FrameDuration, 20, true) != nil {
				return
			}
		}
	})
	return setPitch
}

// awaitMachineCaption reads a room's captions until a final line has the given text, and returns that line.
func awaitMachineCaption(p *meshtest.User, id string, texts ...string) (line caption.Line) {
	p.T().Helper()
	client := http.Client{Transport: p.HTTP.Transport, Timeout: meshtest.WaitMax}
	p.Mesh().Await(fmt.Sprintf("a caption reads one of %q", texts), func() bool {
		res, err := client.Get(p.Base + "/v1/rooms/" + id + "/captions")
		noError(p.T(), err)
		defer res.Body.Close()
		for lines := bufio.NewScanner(res.Body); lines.Scan(); {
			line = caption.Line{}
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok && json.Unmarshal([]byte(data), &line) == nil && line.Final && slices.Contains(texts, line.Text) {
				return true
			}
		}
		return false
	})
	return line
}

// switchRecognizer switches a room's recognizer on or off, as the operator's backend.
func switchRecognizer(m *meshtest.Mesh, node int, id string, on bool) {
	m.T().Helper()
	backend, path := recognizerBackend(m, node, id), "/rooms/"+id+"/captions/settings"
	m.Await("the recognizer is available", func() bool {
		_, body := backend.Try("GET", path, nil, "")
		return bytes.Contains(body, []byte(`"recognizerAvailable":true`))
	})
	backend.Do("PATCH", path, map[string]any{"recognizer": on}, nil, http.StatusOK)
}

func recognizerBackend(m *meshtest.Mesh, node int, id string) *meshtest.User {
	return m.Nth(node).SignIn(token.Claims{User: "backend", Room: rotunda.RoomID(id), Manage: true})
}

// recognizerRooms returns the number of rooms in a state of rotunda_recognizer_rooms, summed over nodes.
func recognizerRooms(m *meshtest.Mesh, state string, nodes ...int) (sum float64) {
	for _, node := range nodes {
		sum += m.Nth(node).Metric(`rotunda_recognizer_rooms{state="` + state + `"}`)
	}
	return sum
}

func TestRecognizerInMesh(t *testing.T) {
	start := func(t *testing.T) (*meshtest.Mesh, *fakeRecognizer) {
		f := newFakeRecognizer(t)
		return f.startNodes(t, 3, config.Captions{Residency: "eu-west"}), f
	}
	t.Parallel()
	t.Run("Residency", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			m, f := start(t)
			testRecognizerResidency(t, m, f)
		})
	})
	t.Run("Failover", func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			m, _ := start(t)
			testRecognizerFailover(t, m)
		})
	})
}

// A server in eu-west transcribes a room that is restricted to eu-west, but receives nothing from one in ap-south.
func testRecognizerResidency(t *testing.T, m *meshtest.Mesh, f *fakeRecognizer) {
	restricted := func(node int) (host *meshtest.User, id string) {
		var made struct{ ID string }
		host = m.Nth(node).Guest("Ada")
		host.Do("POST", "/rooms", map[string]any{"title": "Minutes", "regions": meshtest.Regions[node : node+1]}, &made, http.StatusCreated)
		host.FollowEvents(made.ID)
		sayUtterances(host, made.ID, publicPitch)
		return host, made.ID
	}
	host, outside := restricted(2)
	recognizerBackend(m, 2, outside).Do("PATCH", "/rooms/"+outside+"/captions/settings", map[string]any{"recognizer": true}, nil, http.StatusConflict)
	// The switch can be on nevertheless, for example if the home or its configuration has changed since.
	_, err := m.Nth(2).Parts().Control.Do(t.Context(), rotunda.RoomID(outside), room.Actor{User: host.User}, room.SetCaptions{Recognizer: new(true)})
	noError(t, err)
	m.Await("the home refuses to transcribe the room", func() bool { return recognizerRooms(m, "unavailable", 2) == 1 })

	host, inside := restricted(1)
	switchRecognizer(m, 1, inside, true)
	awaitMachineCaption(host, inside, "public via eu-west-1")
	if f.received("us-east") || f.received("ap-south") {
		t.Error("a node outside eu-west sent audio to the server")
	}
	switchRecognizer(m, 1, inside, false)
	m.Await("no node runs the recognizer", func() bool { return recognizerRooms(m, "running", 0, 1, 2) == 0 })
}

// Captions continue on exactly one node after the room's home has stopped.
func testRecognizerFailover(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(2).Guest("Ada")
	id := ada.CreateTitledRoom("Tides")
	bob := m.SpeakerBot(0, "bob", id)
	switchRecognizer(m, 1, id, true)
	ada.AtNth(1).FollowEvents(id) // otherwise bob would become the host, and his node the home
	sayUtterances(bob, id, publicPitch)
	line := awaitMachineCaption(bob.AtNth(1), id, "public via ap-south-1")
	if line.Speaker != "bob" || !line.Machine || line.Language != caption.Undetermined || !line.Start.Before(line.End) {
		t.Errorf("got %+v, want a machine caption of bob without a language", line)
	}
	m.Stop(m.Nth(2))
	if line := awaitMachineCaption(bob.AtNth(1), id, "public via us-east-1", "public via eu-west-1"); line.Speaker != "bob" {
		t.Errorf("after the failover, got %+v, want a caption of bob", line)
	}
	m.Await("one node runs the recognizer", func() bool { return recognizerRooms(m, "running", 0, 1) == 1 })
}

// The recognizer receives nothing from backstage, is restarted after a failure, and serves a limited number of rooms.
func TestRecognizerOnOneNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFakeRecognizer(t)
		m := f.startNodes(t, 1, config.Captions{Language: "PT_br", Rooms: 1})
		ada := m.Nth(0).Guest("Ada")
		var made struct{ ID string }
		ada.Do("POST", "/rooms", map[string]any{"title": "Tides", "startsAt": time.Now().Add(time.Hour)}, &made, http.StatusCreated)
		first := made.ID
		ada.FollowEvents(first)
		bob, link := m.Nth(0).Guest("Bob"), map[string]any{"key": "a-key-for-the-link-for-speakers"}
		ada.Do("PUT", "/rooms/"+first+"/speaker-link", link, nil, http.StatusOK)
		bob.Do("POST", "/rooms/"+first+"/speaker-link", link, nil, http.StatusOK)
		bob.Do("POST", "/rooms/"+first+"/invitations/"+bob.ID()+"/accept", nil, nil, http.StatusOK)
		ada.Do("PUT", "/rooms/"+first+"/backstage", nil, nil, http.StatusOK)
		switchRecognizer(m, 0, first, true)
		setPitch := sayUtterances(ada, first, secretPitch)
		ear := bob.ReceiveHere(first, 1)
		m.Await("two utterances were spoken backstage", func() bool { return ear.Count() > 150 })
		setPitch(publicPitch)
		ada.Do("POST", "/rooms/"+first+"/start", nil, nil, http.StatusOK)
		if line := awaitMachineCaption(ada, first, "public via us-east-1"); line.Language != "pt-BR" || line.Name != "Ada" {
			t.Errorf("got %+v, want a caption of Ada in pt-BR", line)
		}
		if f.received("secret") {
			t.Error("the recognizer received backstage audio")
		}

		f.failing.Store(true)
		m.Await("the failure is counted", func() bool { return m.Nth(0).Metric("rotunda_recognizer_failures_total") > 0 })
		heard := ear.Count()
		m.Await("the audio continues", func() bool { return ear.Count() > heard+10 })
		setPitch(secretPitch)
		f.failing.Store(false)
		awaitMachineCaption(ada, first, "secret via us-east-1")

		second := ada.CreateTitledRoom("Currents")
		ada.FollowEvents(second)
		switchRecognizer(m, 0, second, true)
		sayUtterances(ada, second, publicPitch)
		m.Await("the second room waits", func() bool { return recognizerRooms(m, "waiting", 0) == 1 && recognizerRooms(m, "running", 0) == 1 })
		ada.Do("POST", "/rooms/"+first+"/end", nil, nil, http.StatusOK)
		awaitMachineCaption(ada, second, "public via us-east-1")
	})
}
