package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/rtc"
	"rotunda/node/feature/recording"
)

// The tones of the backstage tests, in hertz. No listener may ever hear secretTone.
const secretTone, publicTone, otherTone = 440.0, 1000.0, 1500.0

// newBackstage schedules a room on the third node, brings bob on stage by the speaker link, and opens the backstage.
func newBackstage(ada, bob *person) (room string) {
	ada.m.t.Helper()
	var r struct{ ID string }
	ada.at(2).do("POST", "/rooms", map[string]any{"title": "Tides", "startsAt": time.Now().Add(time.Hour)}, &r, http.StatusCreated)
	path, link := "/rooms/"+r.ID, map[string]any{"key": "a-key-for-the-link-for-speakers"}
	ada.do("PUT", path+"/speaker-link", link, nil, http.StatusOK)
	bob.do("POST", path+"/speaker-link", link, nil, http.StatusOK)
	bob.do("POST", path+"/invitations/"+bob.User+"/accept", nil, nil, http.StatusOK)
	ada.do("PUT", path+"/backstage", nil, nil, http.StatusOK)
	for node := range ada.m.nodes {
		ada.m.every(askAgain, "every node has the backstage", func() bool {
			_, body := ada.at(node).ask("GET", path, nil, "")
			return strings.Contains(string(body), `"backstage"`)
		})
	}
	return r.ID
}

// saySecret sends secretTone unmuted. After a call of goPublic it sends half a second more, which stands for the audio in
// flight when the room starts, and then the tone hertz.
func (p *person) saySecret(room string, hertz float64) (pub *rtc.Publisher, goPublic func()) {
	secret, err := toneOf(secretTone)
	must(p.m.t, err)
	public, err := toneOf(hertz)
	must(p.m.t, err)
	pub, err = p.microphone(room, func() error { return nil })
	must(p.m.t, err)
	var switching atomic.Bool
	var sending sync.WaitGroup
	p.m.t.Cleanup(sending.Wait)
	sending.Go(func() {
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i, left, tone := 0, 25, secret; p.m.t.Context().Err() == nil; i++ {
			<-tick.C
			if switching.Load() {
				if left--; left == 0 {
					tone = public
				}
			}
			if pub.Write(tone.packets[i%len(tone.packets)], rotunda.FrameDuration, tone.level, true) != nil {
				return
			}
		}
	})
	return pub, func() { switching.Store(true) }
}

// checkNoAccess checks that p can neither hear nor find the room as a live one.
func (p *person) checkNoAccess(room string) {
	p.m.t.Helper()
	_, err := rtc.DialPlayer(p.m.t.Context(), rtc.ClientConfig{Network: p.m.network, URL: p.whepURL(room), Token: p.Token}, func(rtc.Received) {})
	if refusal, ok := errors.AsType[*rtc.HTTPError](err); !ok || refusal.Status != http.StatusConflict {
		p.m.t.Errorf("WHEP at %s: %v, want status 409", p.url, err)
	}
	for _, file := range []string{"listen.opus", "rewind.opus", "rewind.opus?recorded=true", "recording.opus"} {
		if status, _ := p.ask("GET", "/rooms/"+room+"/"+file, nil, ""); status < 400 || status >= 500 {
			p.m.t.Errorf("%s at %s: status %d, want a refusal", file, p.url, status)
		}
	}
	if _, list := p.ask("GET", "/rooms?state=live", nil, ""); strings.Contains(string(list), room) {
		p.m.t.Errorf("%s lists the room as live", p.url)
	}
}

// checkOnlyPublic checks that samples contain publicTone, and that no 40 ms of them contain secretTone.
func checkOnlyPublic(t *testing.T, path string, samples []float32) {
	t.Helper()
	const window = pcm.Rate / 25
	var secret, public float64
	for i := 0; i+window <= len(samples); i += window / 2 {
		secret = max(secret, pcm.ToneAmplitude(samples[i:i+window], secretTone))
		public = max(public, pcm.ToneAmplitude(samples[i:i+window], publicTone))
	}
	if secret > 0.05 || public < 0.1 {
		t.Errorf("%s: the backstage tone has amplitude %.3f and the live tone %.3f, want only the live tone", path, secret, public)
	}
}

func decodeOgg(t *testing.T, b []byte) []float32 {
	t.Helper()
	samples, err := opus.DecodeFile(bytes.NewReader(b), 600*pcm.Rate)
	must(t, err)
	return samples
}

func TestBackstage(t *testing.T) {
	start := func(t *testing.T) *testMesh { return startNodesWith(t, 3, allowRecording, recording.Feature()) }
	runStories(t, start, []story{{"Abandoned", testAbandonedBackstage}, {"GoesLive", testBackstageGoesLive}})
}

// Speakers on different nodes hear each other and stay connected when the room starts. Nothing that they said before
// reaches the audience.
func testBackstageGoesLive(t *testing.T, m *testMesh) {
	ada, bob, cyd := m.guest(0, "Ada"), m.guest(1, "Bob"), m.guest(2, "Cyd")
	room := newBackstage(ada, bob)
	path := "/rooms/" + room
	ada.do("POST", path+"/recording", nil, nil, http.StatusOK)
	bob.do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
	_, adaGoesPublic := ada.saySecret(room, publicTone)
	_, bobGoesPublic := bob.saySecret(room, otherTone)
	adaHears, bobHears := ada.listenHere(room, 1), bob.listenHere(room, 1)
	m.eventually("the speakers hear each other", func() bool { return adaHears.hasTone(secretTone) && bobHears.hasTone(secretTone) })
	for node := range m.nodes {
		cyd.at(node).checkNoAccess(room)
		(&person{m: m, url: m.urls[node]}).checkNoAccess(room)
	}
	// A recording begins two seconds after it is switched on.
	m.eventually("the speakers have talked for three seconds", func() bool { return adaHears.count() > 150 })

	adaGoesPublic()
	bobGoesPublic()
	ada.do("POST", path+"/start", nil, nil, http.StatusOK)
	stream, err := m.client.Get(m.urls[0] + "/v1" + path + "/listen.opus")
	must(t, err)
	defer stream.Body.Close()
	if stream.StatusCode != http.StatusOK {
		t.Fatalf("opening the HTTP stream: status %d", stream.StatusCode)
	}
	streamed := make(chan []byte, 1)
	go func() {
		b, _ := io.ReadAll(stream.Body) // the checks below fail if audio is missing
		streamed <- b
	}()
	heard := cyd.hearAll(room)
	m.eventually("the speakers hear each other live", func() bool { return adaHears.hasTone(otherTone) && bobHears.hasTone(publicTone) })
	var rewound []float32
	m.every(time.Second, "rewind has the live tone", func() bool {
		_, rewound, _ = cyd.at(0).rewind(room, "seconds=60")
		return len(rewound) > pcm.Rate && pcm.ToneAmplitude(rewound[len(rewound)-pcm.Rate/25:], publicTone) > 0.1
	})
	checkOnlyPublic(t, "rewind", rewound)
	m.eventually("the listener hears the live tone", func() bool {
		samples := heard()
		return pcm.ToneAmplitude(samples[max(0, len(samples)-pcm.Rate/25):], publicTone) > 0.1
	})
	checkOnlyPublic(t, "WHEP", heard())

	ada.do("POST", path+"/end", nil, nil, http.StatusOK)
	checkOnlyPublic(t, "HTTP stream", decodeOgg(t, <-streamed))
	m.every(askAgain, "the recording is available", func() bool {
		status, b := ada.ask("GET", path+"/recording.opus", nil, "")
		if status == http.StatusOK {
			checkOnlyPublic(t, "recording", decodeOgg(t, b))
		}
		return status == http.StatusOK
	})
}

// hearAll opens a WHEP session. The returned function returns all audio received so far.
func (p *person) hearAll(room string) func() []float32 {
	var mu sync.Mutex
	all := make([]float32, pcm.Rate/25)
	dec, err := opus.NewDecoder()
	must(p.m.t, err)
	player, err := rtc.DialPlayer(p.m.t.Context(), rtc.ClientConfig{Network: p.m.network, URL: p.whepURL(room), Token: p.Token}, func(r rtc.Received) {
		mu.Lock()
		defer mu.Unlock()
		out := make([]float32, 5760)
		if n, err := dec.Decode(r.Payload, out); err == nil {
			all = append(all, out[:n]...)
		}
	})
	must(p.m.t, err)
	p.m.t.Cleanup(func() { _ = player.Close(context.Background()) })
	return func() []float32 {
		mu.Lock()
		defer mu.Unlock()
		return all
	}
}

// A speaker who is moved to the audience is disconnected. When everyone has left, no node holds a session, and the room is
// still scheduled.
func testAbandonedBackstage(t *testing.T, m *testMesh) {
	ada, bob := m.guest(0, "Ada"), m.guest(1, "Bob")
	room := newBackstage(ada, bob)
	path := "/rooms/" + room
	microphone, _ := ada.saySecret(room, publicTone)
	bobHears := bob.listenHere(room, 1)
	m.eventually("Bob hears Ada without a microphone of his own", func() bool { return bobHears.hasTone(secretTone) })
	ada.do("PUT", path+"/participants/"+bob.User+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	m.eventually("Bob is disconnected", func() bool { return m.counted(1, "rotunda_listeners") == 0 })
	bob.checkNoAccess(room)

	must(t, microphone.Close(t.Context()))
	m.eventually("the log lists no connection", func() bool {
		s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(room))
		must(t, err)
		if s.Phase != "scheduled" {
			t.Fatalf("the room is %s, want scheduled", s.Phase)
		}
		host, _ := s.Participant(s.Host)
		return !host.Live && !host.Here() && m.counted(0, "rotunda_speakers") == 0
	})
}
