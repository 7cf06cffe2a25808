package audio_test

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
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// The tones of the backstage tests, in hertz. No listener may ever hear secretTone.
const secretTone, publicTone, otherTone = 440.0, 1000.0, 1500.0

// newBackstage schedules a room on the third node, brings bob on stage by the speaker link, and opens the backstage.
func newBackstage(ada, bob *meshtest.User) (room string) {
	ada.T().Helper()
	var r struct{ ID string }
	ada.AtNth(2).Do("POST", "/rooms", map[string]any{"title": "Tides", "startsAt": time.Now().Add(time.Hour)}, &r, http.StatusCreated)
	path, link := "/rooms/"+r.ID, map[string]any{"key": "a-key-for-the-link-for-speakers"}
	ada.Do("PUT", path+"/speaker-link", link, nil, http.StatusOK)
	bob.Do("POST", path+"/speaker-link", link, nil, http.StatusOK)
	bob.Do("POST", path+"/invitations/"+bob.ID()+"/accept", nil, nil, http.StatusOK)
	ada.Do("PUT", path+"/backstage", nil, nil, http.StatusOK)
	for node := range ada.Mesh().Nodes() {
		ada.Mesh().Await("every node has the backstage", func() bool {
			_, body := ada.AtNth(node).Try("GET", path, nil, "")
			return strings.Contains(string(body), `"backstage"`)
		})
	}
	return r.ID
}

// saySecret sends secretTone unmuted. After a call of goPublic it sends half a second more, which stands for the audio in
// flight when the room starts, and then the tone hertz.
func saySecret(p *meshtest.User, room string, hertz float64) (pub *rtc.Publisher, goPublic func()) {
	secret, err := meshtest.ToneOf(secretTone)
	noError(p.T(), err)
	public, err := meshtest.ToneOf(hertz)
	noError(p.T(), err)
	pub, err = p.DialMicrophone(room, func() error { return nil })
	noError(p.T(), err)
	var switching atomic.Bool
	var sending sync.WaitGroup
	p.T().Cleanup(sending.Wait)
	sending.Go(func() {
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i, left, tone := 0, 25, secret; p.T().Context().Err() == nil; i++ {
			<-tick.C
			if switching.Load() {
				if left--; left == 0 {
					tone = public
				}
			}
			if pub.Write(tone.Packets[i%len(tone.Packets)], rotunda.FrameDuration, tone.Level, true) != nil {
				return
			}
		}
	})
	return pub, func() { switching.Store(true) }
}

// checkNoAccess checks that p can neither hear nor find the room as a live one.
func checkNoAccess(p *meshtest.User, room string) {
	p.T().Helper()
	_, err := rtc.DialPlayer(p.T().Context(), rtc.ClientConfig{Network: p.Network, URL: p.WHEPURL(room), Token: p.Token()}, func(rtc.Received) {})
	if refusal, ok := errors.AsType[*rtc.HTTPError](err); !ok || refusal.Status != http.StatusConflict {
		p.T().Errorf("WHEP at %s: %v, want status 409", p.Base, err)
	}
	for _, file := range []string{"listen.opus", "rewind.opus", "rewind.opus?recorded=true", "recording.opus"} {
		if status, _ := p.Try("GET", "/rooms/"+room+"/"+file, nil, ""); status < 400 || status >= 500 {
			p.T().Errorf("%s at %s: status %d, want a refusal", file, p.Base, status)
		}
	}
	if _, list := p.Try("GET", "/rooms?state=live", nil, ""); strings.Contains(string(list), room) {
		p.T().Errorf("%s lists the room as live", p.Base)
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
	if secret > 0.02 || public < 0.04 {
		t.Errorf("%s: the backstage tone has amplitude %.3f and the live tone %.3f, want only the live tone", path, secret, public)
	}
}

func decodeOgg(t *testing.T, b []byte) []float32 {
	t.Helper()
	samples, err := opus.DecodeFile(bytes.NewReader(b), 600*pcm.Rate)
	noError(t, err)
	return samples
}

func TestBackstage(t *testing.T) {
	start := func(t *testing.T) *meshtest.Mesh {
		return meshtest.StartNodesWith(t, 3, meshtest.AllowRecording, recording.Feature())
	}
	meshtest.RunStories(t, start, meshtest.Stories{"Abandoned": testAbandonedBackstage, "GoesLive": testBackstageGoesLive})
}

// Speakers on different nodes hear each other and stay connected when the room starts. Nothing that they said before
// reaches the audience.
func testBackstageGoesLive(t *testing.T, m *meshtest.Mesh) {
	ada, bob, cyd := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob"), m.Nth(2).Guest("Cyd")
	room := newBackstage(ada, bob)
	path := "/rooms/" + room
	ada.Do("POST", path+"/recording", nil, nil, http.StatusOK)
	bob.Do("PUT", path+"/recording/agreement", nil, nil, http.StatusOK)
	_, adaGoesPublic := saySecret(ada, room, publicTone)
	_, bobGoesPublic := saySecret(bob, room, otherTone)
	adaHears, bobHears := ada.ReceiveHere(room, 1), bob.ReceiveHere(room, 1)
	m.Await("the speakers hear each other", func() bool { return adaHears.HasTone(secretTone) && bobHears.HasTone(secretTone) })
	for node := range m.Nodes() {
		checkNoAccess(cyd.AtNth(node), room)
		checkNoAccess(m.Nth(node).Bearer(""), room)
	}
	// A recording begins two seconds after it is switched on.
	m.Await("the speakers have talked for three seconds", func() bool { return adaHears.Count() > 150 })

	adaGoesPublic()
	bobGoesPublic()
	ada.Do("POST", path+"/start", nil, nil, http.StatusOK)
	stream, err := m.Client().Get(m.Nth(0).URL + "/v1" + path + "/listen.opus")
	noError(t, err)
	defer stream.Body.Close()
	if stream.StatusCode != http.StatusOK {
		t.Fatalf("opening the HTTP stream: status %d", stream.StatusCode)
	}
	streamed := make(chan []byte, 1)
	go func() {
		b, _ := io.ReadAll(stream.Body) // the checks below fail if audio is missing
		streamed <- b
	}()
	heard := hearAll(cyd, room)
	m.Await("the speakers hear each other live", func() bool { return adaHears.HasTone(otherTone) && bobHears.HasTone(publicTone) })
	var rewound []float32
	m.AwaitEvery(time.Second, "rewind has the live tone", func() bool {
		_, rewound, _ = cyd.AtNth(0).Rewind(room, "seconds=60")
		return len(rewound) > pcm.Rate && pcm.ToneAmplitude(rewound[len(rewound)-pcm.Rate/25:], publicTone) > 0.04
	})
	checkOnlyPublic(t, "rewind", rewound)
	m.Await("the listener hears the live tone", func() bool {
		samples := heard()
		return pcm.ToneAmplitude(samples[max(0, len(samples)-pcm.Rate/25):], publicTone) > 0.04
	})
	checkOnlyPublic(t, "WHEP", heard())

	ada.Do("POST", path+"/end", nil, nil, http.StatusOK)
	checkOnlyPublic(t, "HTTP stream", decodeOgg(t, <-streamed))
	m.Await("the recording is available", func() bool {
		status, b := ada.Try("GET", path+"/recording.opus", nil, "")
		if status == http.StatusOK {
			checkOnlyPublic(t, "recording", decodeOgg(t, b))
		}
		return status == http.StatusOK
	})
}

// hearAll opens a WHEP session. The returned function returns all audio received so far.
func hearAll(p *meshtest.User, room string) func() []float32 {
	var mu sync.Mutex
	all := make([]float32, pcm.Rate/25)
	dec, err := opus.NewDecoder()
	noError(p.T(), err)
	player, err := rtc.DialPlayer(p.T().Context(), rtc.ClientConfig{Network: p.Network, URL: p.WHEPURL(room), Token: p.Token()}, func(r rtc.Received) {
		mu.Lock()
		defer mu.Unlock()
		out := make([]float32, 5760)
		if n, err := dec.Decode(r.Payload, out); err == nil {
			all = append(all, out[:n]...)
		}
	})
	noError(p.T(), err)
	p.T().Cleanup(func() { _ = player.Close(context.Background()) })
	return func() []float32 {
		mu.Lock()
		defer mu.Unlock()
		return all
	}
}

// A speaker who is moved to the audience is disconnected. When everyone has left, no node holds a session, and the room is
// still scheduled.
func testAbandonedBackstage(t *testing.T, m *meshtest.Mesh) {
	ada, bob := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob")
	room := newBackstage(ada, bob)
	path := "/rooms/" + room
	microphone, _ := saySecret(ada, room, publicTone)
	bobHears := bob.ReceiveHere(room, 1)
	m.Await("Bob hears Ada without a microphone of his own", func() bool { return bobHears.HasTone(secretTone) })
	ada.Do("PUT", path+"/participants/"+bob.ID()+"/role", map[string]any{"role": "listener"}, nil, http.StatusOK)
	m.Await("Bob is disconnected", func() bool {
		return meshtest.HasEnded(bobHears.Player.Done()) && m.Nth(1).Metric("rotunda_listeners") == 0
	})
	checkNoAccess(bob, room)

	noError(t, microphone.Close(t.Context()))
	m.Await("the log lists no connection", func() bool {
		s, err := m.Nth(0).Parts().Control.Get(t.Context(), rotunda.RoomID(room))
		noError(t, err)
		if s.Phase != "scheduled" {
			t.Fatalf("the room is %s, want scheduled", s.Phase)
		}
		host, _ := s.Participant(s.Host)
		return !host.Live && !host.Here() && m.Nth(0).Metric("rotunda_speakers") == 0
	})
}
