package node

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
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/captions"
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
	must(t, os.WriteFile(f.keyFile, []byte("the-key\r\n"), 0o600))
	return f
}

func (f *fakeRecognizer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	file, _, err := r.FormFile("file")
	if err != nil || f.failing.Load() || r.Header.Get("Authorization") != "Bearer the-key" {
		http.Error(w, "refused", http.StatusBadRequest)
		return
	}
	audio, err := pcm.ReadWAV(file, 60*socketRate)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	text := "via " + strings.TrimPrefix(r.URL.Path, "/")
	for word, pitch := range map[string]float64{"public": publicPitch, "secret": secretPitch} {
		for window := range slices.Chunk(audio.Samples, socketRate/10) {
			if len(window) == socketRate/10 && socketAmplitude(window, pitch) > 0.15 {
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
func (f *fakeRecognizer) startNodes(t *testing.T, count int, c config.Captions) *testMesh {
	return startNodesWith(t, count, func(node *config.Config, o *Options) {
		const address = "127.0.0.1:8000"
		serveBeside(t, o.Env, address, f)
		c.URL, c.KeyFile = "http://"+address+"/"+string(node.ID), f.keyFile
		node.Captions = c
	}, captions.Feature())
}

// utterance returns the packets of a short tone and a pause.
func utterance(t *testing.T, pitch float64) (packets [][]byte) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	must(t, err)
	tone, samples, packet := pcm.Tone{Hertz: pitch}, make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
	for i := range 70 {
		if tone.Amplitude = 0.003; i >= 45 {
			tone.Amplitude = 0.3
		}
		tone.Fill(samples)
		n, err := enc.Encode(samples, packet)
		must(t, err)
		packets = append(packets, bytes.Clone(packet[:n]))
	}
	return packets
}

// sayUtterances repeats an utterance in a room until the test ends. The returned function changes its pitch.
func (p *person) sayUtterances(id string, pitch float64) (setPitch func(float64)) {
	t := p.m.t
	var current atomic.Pointer[[][]byte]
	setPitch = func(pitch float64) { current.Store(new(utterance(t, pitch))) }
	setPitch(pitch)
	pub, err := p.microphone(id, func() error { return nil })
	must(t, err)
	p.do("DELETE", "/rooms/"+id+"/participants/"+p.User+"/mute", nil, nil, http.StatusOK)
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
func (p *person) awaitMachineCaption(id string, texts ...string) (line caption.Line) {
	p.m.t.Helper()
	client := http.Client{Transport: p.m.client.Transport, Timeout: patience}
	p.m.every(askAgain, fmt.Sprintf("a caption reads one of %q", texts), func() bool {
		res, err := client.Get(p.url + "/v1/rooms/" + id + "/captions")
		must(p.m.t, err)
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
func (m *testMesh) switchRecognizer(node int, id string, on bool) {
	m.t.Helper()
	backend, path := m.recognizerBackend(node, id), "/rooms/"+id+"/captions/settings"
	m.every(askAgain, "the recognizer is available", func() bool {
		_, body := backend.ask("GET", path, nil, "")
		return bytes.Contains(body, []byte(`"recognizerAvailable":true`))
	})
	backend.do("PATCH", path, map[string]any{"recognizer": on}, nil, http.StatusOK)
}

func (m *testMesh) recognizerBackend(node int, id string) *person {
	return m.withToken(node, token.Claims{User: "backend", Room: rotunda.RoomID(id), Manage: true})
}

// recognizerRooms returns the number of rooms in a state of rotunda_recognizer_rooms, summed over nodes.
func (m *testMesh) recognizerRooms(state string, nodes ...int) (sum float64) {
	for _, node := range nodes {
		sum += m.counted(node, `rotunda_recognizer_rooms{state="`+state+`"}`)
	}
	return sum
}

func TestRecognizerInMesh(t *testing.T) {
	start := func(t *testing.T) (*testMesh, *fakeRecognizer) {
		f := newFakeRecognizer(t)
		return f.startNodes(t, 3, config.Captions{Residency: "eu-west"}), f
	}
	t.Parallel()
	t.Run("Residency", func(t *testing.T) {
		virtual(t, func(t *testing.T) {
			m, f := start(t)
			testRecognizerResidency(t, m, f)
		})
	})
	t.Run("Failover", func(t *testing.T) {
		virtual(t, func(t *testing.T) {
			m, _ := start(t)
			testRecognizerFailover(t, m)
		})
	})
}

// A server in eu-west transcribes a room that is restricted to eu-west, but receives nothing from one in ap-south.
func testRecognizerResidency(t *testing.T, m *testMesh, f *fakeRecognizer) {
	restricted := func(node int) (host *person, id string) {
		var made struct{ ID string }
		host = m.guest(node, "Ada")
		host.do("POST", "/rooms", map[string]any{"title": "Minutes", "regions": testRegions[node : node+1]}, &made, http.StatusCreated)
		host.follow(made.ID)
		host.sayUtterances(made.ID, publicPitch)
		return host, made.ID
	}
	host, outside := restricted(2)
	m.recognizerBackend(2, outside).do("PATCH", "/rooms/"+outside+"/captions/settings", map[string]any{"recognizer": true}, nil, http.StatusConflict)
	// The switch can be on nevertheless, for example if the home or its configuration has changed since.
	_, err := m.nodes[2].services.Load().control.Do(t.Context(), rotunda.RoomID(outside), room.Actor{User: rotunda.UserID(host.User)}, room.SetCaptions{Recognizer: new(true)})
	must(t, err)
	m.eventually("the home refuses to transcribe the room", func() bool { return m.recognizerRooms("unavailable", 2) == 1 })

	host, inside := restricted(1)
	m.switchRecognizer(1, inside, true)
	host.awaitMachineCaption(inside, "public via eu-west-1")
	if f.received("us-east") || f.received("ap-south") {
		t.Error("a node outside eu-west sent audio to the server")
	}
	m.switchRecognizer(1, inside, false)
	m.eventually("no node runs the recognizer", func() bool { return m.recognizerRooms("running", 0, 1, 2) == 0 })
}

// Captions continue on exactly one node after the room's home has stopped.
func testRecognizerFailover(t *testing.T, m *testMesh) {
	ada := m.guest(2, "Ada")
	id := ada.createRoom("Tides")
	bob := m.speakerBot(0, "bob", id)
	m.switchRecognizer(1, id, true)
	ada.at(1).follow(id) // otherwise bob would become the host, and his node the home
	bob.sayUtterances(id, publicPitch)
	line := bob.at(1).awaitMachineCaption(id, "public via ap-south-1")
	if line.Speaker != "bob" || !line.Machine || line.Language != caption.Undetermined || !line.Start.Before(line.End) {
		t.Errorf("got %+v, want a machine caption of bob without a language", line)
	}
	m.stops[2]()
	if line := bob.at(1).awaitMachineCaption(id, "public via us-east-1", "public via eu-west-1"); line.Speaker != "bob" {
		t.Errorf("after the failover, got %+v, want a caption of bob", line)
	}
	m.eventually("one node runs the recognizer", func() bool { return m.recognizerRooms("running", 0, 1) == 1 })
}

// The recognizer receives nothing from backstage, is restarted after a failure, and serves a limited number of rooms.
func TestRecognizerOnOneNode(t *testing.T) {
	virtual(t, func(t *testing.T) {
		f := newFakeRecognizer(t)
		m := f.startNodes(t, 1, config.Captions{Language: "PT_br", Rooms: 1})
		ada := m.guest(0, "Ada")
		var made struct{ ID string }
		ada.do("POST", "/rooms", map[string]any{"title": "Tides", "startsAt": time.Now().Add(time.Hour)}, &made, http.StatusCreated)
		first := made.ID
		ada.follow(first)
		bob, link := m.guest(0, "Bob"), map[string]any{"key": "a-key-for-the-link-for-speakers"}
		ada.do("PUT", "/rooms/"+first+"/speaker-link", link, nil, http.StatusOK)
		bob.do("POST", "/rooms/"+first+"/speaker-link", link, nil, http.StatusOK)
		bob.do("POST", "/rooms/"+first+"/invitations/"+bob.User+"/accept", nil, nil, http.StatusOK)
		ada.do("PUT", "/rooms/"+first+"/backstage", nil, nil, http.StatusOK)
		m.switchRecognizer(0, first, true)
		setPitch := ada.sayUtterances(first, secretPitch)
		ear := bob.listenHere(first, 1)
		m.eventually("two utterances were spoken backstage", func() bool { return ear.count() > 150 })
		setPitch(publicPitch)
		ada.do("POST", "/rooms/"+first+"/start", nil, nil, http.StatusOK)
		if line := ada.awaitMachineCaption(first, "public via us-east-1"); line.Language != "pt-BR" || line.Name != "Ada" {
			t.Errorf("got %+v, want a caption of Ada in pt-BR", line)
		}
		if f.received("secret") {
			t.Error("the recognizer received backstage audio")
		}

		f.failing.Store(true)
		m.eventually("the failure is counted", func() bool { return m.counted(0, "rotunda_recognizer_failures_total") > 0 })
		heard := ear.count()
		m.eventually("the audio continues", func() bool { return ear.count() > heard+10 })
		setPitch(secretPitch)
		f.failing.Store(false)
		ada.awaitMachineCaption(first, "secret via us-east-1")

		second := ada.createRoom("Currents")
		ada.follow(second)
		m.switchRecognizer(0, second, true)
		ada.sayUtterances(second, publicPitch)
		m.eventually("the second room waits", func() bool { return m.recognizerRooms("waiting", 0) == 1 && m.recognizerRooms("running", 0) == 1 })
		ada.do("POST", "/rooms/"+first+"/end", nil, nil, http.StatusOK)
		ada.awaitMachineCaption(second, "public via us-east-1")
	})
}
