package audio_test

import (
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/cascade"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/bots"
	"rotunda/node/meshtest"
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
		low, high := 0.0, 0.008
		switch hertz {
		case want:
			low, high = 0.06, math.Inf(1)
		case originalHertz:
			low, high = 0.01, 0.03
		}
		if got := pcm.ToneAmplitude(samples[len(samples)-pcm.Rate/10:], hertz); got < low || got > high {
			return false
		}
	}
	return true
}

func awaitChannel(m *meshtest.Mesh, what string, l *meshtest.Receiver, hertz float64) {
	m.T().Helper()
	m.Await(what, func() bool { return isChannel(l.LastSecond(), hertz) })
}

// inLanguage returns the same user, who listens to an interpretation channel.
func inLanguage(p *meshtest.User, language string) *meshtest.User {
	q := *p
	q.Language = language
	return &q
}

func TestInterpretationChannels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, bots.Feature())
		ada, bob, cyd, lou := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Bob"), m.Nth(0).Guest("Cyd"), m.Nth(2).Guest("Lou")
		room := ada.HostTone(originalHertz)
		path, bot := "/rooms/"+room, m.SpeakerBot(1, "bot", room)
		unmute := func(p *meshtest.User) { p.Do("DELETE", path+"/participants/"+p.ID()+"/mute", nil, nil, http.StatusOK) }
		assign := func(p *meshtest.User, language string) {
			ada.Do("PUT", path+"/languages/"+language, nil, nil, http.StatusOK)
			ada.Do("PUT", path+"/interpreters/"+p.ID(), map[string]any{"language": language}, nil, http.StatusOK)
			p.Do("POST", path+"/invitations/"+p.ID()+"/accept", nil, nil, http.StatusOK)
		}
		assign(bob, "es")
		assign(cyd, "es")
		assign(bot, "fr")
		spanish := inLanguage(lou, "ES_mx").ReceiveHere(room, 1)
		awaitChannel(m, "a channel without an interpreter has the original", spanish, originalHertz)
		bob.SayTone(room, spanishHertz)
		cyd.SayTone(room, partnerHertz)
		unmute(bob)
		socket := bot.SpeakOverSocket(room, "rate=16000")
		socket.SayTone(frenchHertz)
		awaitChannel(m, "the listener hears Spanish", spanish, spanishHertz)
		awaitChannel(m, "the interpreter hears only the floor", bob.ReceiveHere(room, 1), originalHertz)
		checkNotCarried(m, room, rotunda.ProgramIn("fr"), rotunda.MicIn("bot", "fr"))

		floor, french := lou.ReceiveHere(room, 1), inLanguage(lou, "fr").ReceiveHere(room, 1)
		awaitChannel(m, "the listener hears the bot's French", french, frenchHertz)
		awaitChannel(m, "the floor has no interpreter", floor, originalHertz)
		m.Await("the bot hears only the floor", func() bool { return socket.ReceivedTone(originalHertz) && !socket.ReceivedTone(spanishHertz) })
		onStage := inLanguage(ada, "es").ReceiveHere(room, 1)
		m.Await("the host hears the interpreter", func() bool { return onStage.HasTone(spanishHertz, originalHertz, frenchHertz) })
		checkChannelOverHTTP(lou, room)
		m.Await("the channels count as usage", func() bool {
			return m.Nth(2).Metric("rotunda_listener_seconds_total") > 1 &&
				m.Nth(0).Metric(`rotunda_cascade_sent_bytes_total{peer_region="`+string(meshtest.Regions[2])+`"}`) > 10_000
		})

		unmute(cyd)
		awaitChannel(m, "the partner has taken over", spanish, partnerHertz)
		assign(cyd, "fr")
		unmute(cyd)
		awaitChannel(m, "the partner has moved to French", french, partnerHertz)
		awaitChannel(m, "the original returns to full volume", spanish, originalHertz)
		ada.Do("DELETE", path+"/languages/fr", nil, nil, http.StatusOK)
		awaitChannel(m, "a removed channel continues with the floor", french, originalHertz)
		assign(bob, "fr")
		unmute(bob)
		awaitChannel(m, "the channel resumes when it is added again", french, spanishHertz)
	})
}

// checkNotCarried checks that no node subscribes to the tracks.
func checkNotCarried(m *meshtest.Mesh, room string, tracks ...rotunda.Track) {
	m.T().Helper()
	for _, n := range m.Nodes() {
		if slices.ContainsFunc(n.Parts().Mesh.Trace(rotunda.RoomID(room)), func(c cascade.Carried) bool {
			return slices.Contains(tracks, c.Stream.Track) && len(c.Ways) > 0
		}) {
			m.T().Errorf("%s receives one of %v, which no listener wants", n.ID, tracks)
		}
	}
}

// streamsChannel reports whether a channel's tone occurs in the first 1,000 packets of an Ogg Opus stream.
func streamsChannel(t *testing.T, stream io.Reader, hertz float64) bool {
	in, err := opus.NewReader(stream)
	noError(t, err)
	dec, err := opus.NewDecoder()
	noError(t, err)
	var samples []float32
	for frame, n := make([]float32, opus.SamplesMax), 0; n < 1000 && !isChannel(samples, hertz); n++ {
		p, err := in.Next()
		noError(t, err)
		size, err := dec.Decode(p.Payload, frame)
		noError(t, err)
		samples = append(samples, frame[:size]...)
	}
	return isChannel(samples, hertz)
}

// checkChannelOverHTTP checks the Spanish channel's HTTP stream and rewind buffer, and the error for an unknown language.
func checkChannelOverHTTP(p *meshtest.User, room string) {
	m, path := p.Mesh(), "/rooms/"+room
	m.Await("the HTTP stream has Spanish", func() bool {
		res, err := m.Client().Get(p.Base + "/v1" + path + "/listen.opus?lang=es")
		noError(m.T(), err)
		defer res.Body.Close()
		return res.StatusCode == http.StatusOK && streamsChannel(m.T(), res.Body, spanishHertz)
	})
	m.Await("the rewind buffer has Spanish", func() bool {
		_, samples, _ := p.Rewind(room, "seconds=2&lang=es")
		return isChannel(samples, spanishHertz)
	})
	var problem struct{ Type, Detail string }
	p.Do("GET", path+"/listen.opus?lang=de", nil, &problem, http.StatusNotFound)
	if !strings.HasSuffix(problem.Type, "unknown-language") || !strings.Contains(problem.Detail, "es, fr") {
		m.T().Errorf("an unknown language gives %+v, want an error that lists the channels", problem)
	}
}
