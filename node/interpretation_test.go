package node

import (
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/bots"
)

// The tones of the live interpretation test, in hertz.
const originalHertz, spanishHertz, partnerHertz, frenchHertz = 440.0, 700.0, 1000.0, 1500.0

// isChannel reports whether the last 100 ms of samples contain one tone at full volume and no other, except for the
// ducked original below an interpreter.
func isChannel(samples []float32, want float64) bool {
	if len(samples) < pcm.Rate/10 {
		return false
	}
	for _, hertz := range []float64{originalHertz, spanishHertz, partnerHertz, frenchHertz} {
		low, high := 0.0, 0.02
		switch hertz {
		case want:
			low, high = 0.15, math.Inf(1)
		case originalHertz:
			low, high = 0.025, 0.075
		}
		if got := pcm.ToneAmplitude(samples[len(samples)-pcm.Rate/10:], hertz); got < low || got > high {
			return false
		}
	}
	return true
}

func (m *testMesh) awaitChannel(what string, l *testListener, hertz float64) {
	m.t.Helper()
	m.eventually(what, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return isChannel(l.samples, hertz)
	})
}

// inLanguage returns the same user, who listens to an interpretation channel.
func (p *person) inLanguage(language string) *person {
	q := *p
	q.language = language
	return &q
}

func TestInterpretationChannels(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, bots.Feature())
		ada, bob, cyd, lou := m.guest(0, "Ada"), m.guest(1, "Bob"), m.guest(0, "Cyd"), m.guest(2, "Lou")
		room := ada.hostTone(originalHertz)
		path, bot := "/rooms/"+room, m.speakerBot(1, "bot", room)
		unmute := func(p *person) { p.do("DELETE", path+"/participants/"+p.User+"/mute", nil, nil, http.StatusOK) }
		assign := func(p *person, language string) {
			ada.do("PUT", path+"/languages/"+language, nil, nil, http.StatusOK)
			ada.do("PUT", path+"/interpreters/"+p.User, map[string]any{"language": language}, nil, http.StatusOK)
			p.do("POST", path+"/invitations/"+p.User+"/accept", nil, nil, http.StatusOK)
		}
		assign(bob, "es")
		assign(cyd, "es")
		assign(bot, "fr")
		spanish := lou.inLanguage("ES_mx").listenHere(room, 1)
		m.awaitChannel("a channel without an interpreter has the original", spanish, originalHertz)
		bob.sayTone(room, spanishHertz)
		cyd.sayTone(room, partnerHertz)
		unmute(bob)
		socket := bot.speak(room, "rate=16000")
		socket.sayTone(frenchHertz)
		m.awaitChannel("the listener hears Spanish", spanish, spanishHertz)
		m.awaitChannel("the interpreter hears only the floor", bob.listenHere(room, 1), originalHertz)
		checkNotCarried(m, room, rotunda.ProgramIn("fr"), rotunda.MicIn("bot", "fr"))

		floor, french := lou.listenHere(room, 1), lou.inLanguage("fr").listenHere(room, 1)
		m.awaitChannel("the listener hears the bot's French", french, frenchHertz)
		m.awaitChannel("the floor has no interpreter", floor, originalHertz)
		m.eventually("the bot hears only the floor", func() bool { return socket.receivedTone(originalHertz) && !socket.receivedTone(spanishHertz) })
		onStage := ada.inLanguage("es").listenHere(room, 1)
		m.eventually("the host hears the interpreter", func() bool { return onStage.hasTone(spanishHertz, originalHertz, frenchHertz) })
		checkChannelOverHTTP(lou, room)
		m.eventually("the channels count as usage", func() bool {
			return m.counted(2, "rotunda_listener_seconds_total") > 1 && m.counted(0, `rotunda_cascade_sent_bytes_total{peer_region="`+string(testRegions[2])+`"}`) > 10_000
		})

		unmute(cyd)
		m.awaitChannel("the partner has taken over", spanish, partnerHertz)
		assign(cyd, "fr")
		unmute(cyd)
		m.awaitChannel("the partner has moved to French", french, partnerHertz)
		m.awaitChannel("the original returns to full volume", spanish, originalHertz)
		ada.do("DELETE", path+"/languages/fr", nil, nil, http.StatusOK)
		m.awaitChannel("a removed channel continues with the floor", french, originalHertz)
		assign(bob, "fr")
		unmute(bob)
		m.awaitChannel("the channel resumes when it is added again", french, spanishHertz)
	})
}

// checkNotCarried checks that no node subscribes to the tracks.
func checkNotCarried(m *testMesh, room string, tracks ...rotunda.Track) {
	m.t.Helper()
	for _, n := range m.nodes {
		if slices.ContainsFunc(n.mesh.Trace(rotunda.RoomID(room)), func(c cascade.Carried) bool {
			return slices.Contains(tracks, c.Stream.Track) && len(c.Ways) > 0
		}) {
			m.t.Errorf("%s receives one of %v, which no listener wants", n.cfg.ID, tracks)
		}
	}
}

// streamsChannel reports whether a channel's tone occurs in the first 1,000 packets of an Ogg Opus stream.
func streamsChannel(t *testing.T, stream io.Reader, hertz float64) bool {
	in, err := opus.NewReader(stream)
	must(t, err)
	dec, err := opus.NewDecoder()
	must(t, err)
	var samples []float32
	for frame, n := make([]float32, opus.SamplesMax), 0; n < 1000 && !isChannel(samples, hertz); n++ {
		p, err := in.Next()
		must(t, err)
		size, err := dec.Decode(p.Payload, frame)
		must(t, err)
		samples = append(samples, frame[:size]...)
	}
	return isChannel(samples, hertz)
}

// checkChannelOverHTTP checks the Spanish channel's HTTP stream and rewind buffer, and the error for an unknown language.
func checkChannelOverHTTP(p *person, room string) {
	m, path := p.m, "/rooms/"+room
	m.every(askAgain, "the HTTP stream has Spanish", func() bool {
		res, err := m.client.Get(p.url + "/v1" + path + "/listen.opus?lang=es")
		must(m.t, err)
		defer res.Body.Close()
		return res.StatusCode == http.StatusOK && streamsChannel(m.t, res.Body, spanishHertz)
	})
	m.every(askAgain, "the rewind buffer has Spanish", func() bool {
		_, samples, _ := p.rewind(room, "seconds=2&lang=es")
		return isChannel(samples, spanishHertz)
	})
	var problem struct{ Type, Detail string }
	p.do("GET", path+"/listen.opus?lang=de", nil, &problem, http.StatusNotFound)
	if !strings.HasSuffix(problem.Type, "unknown-language") || !strings.Contains(problem.Detail, "es, fr") {
		m.t.Errorf("an unknown language gives %+v, want an error that lists the channels", problem)
	}
}
