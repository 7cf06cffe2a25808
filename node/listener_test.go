package node

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/rtc"
)

// testListener is a listener's session that decodes the audio it receives.
type testListener struct {
	player *rtc.Player

	mu      sync.Mutex // guards what follows
	samples []float32  // the last second of track 0, decoded
	packets int
	sources rotunda.Sources
	seqs    []uint16
}

func (p *person) whepURL(room string) string {
	return p.url + "/v1/rooms/" + room + "/whep?pass=" + p.pass + "&lang=" + p.language
}

// originTransport is a transport that sends a browser's Origin header. An overloaded node refuses such a request instead of
// redirecting it.
type originTransport struct{ *person }

func (p originTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	q = q.Clone(q.Context())
	q.Header.Set("Origin", p.url)
	return p.m.client.Transport.RoundTrip(q)
}

// listen opens a media session, following redirects from overloaded nodes.
func (p *person) listen(room string, tracks int) *testListener {
	p.m.t.Helper()
	return p.dialListener(room, tracks, nil)
}

// listenHere opens a media session on p's own node.
func (p *person) listenHere(room string, tracks int) *testListener {
	p.m.t.Helper()
	return p.dialListener(room, tracks, &http.Client{Transport: originTransport{p}})
}

func (p *person) dialListener(room string, tracks int, client *http.Client) *testListener {
	p.m.t.Helper()
	e := &testListener{}
	dec, err := opus.NewDecoder()
	must(p.m.t, err)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	onPacket := func(r rtc.Received) {
		e.mu.Lock()
		defer e.mu.Unlock()
		out := make([]float32, 5760)
		n, err := dec.Decode(r.Payload, out)
		if err != nil {
			return
		}
		e.packets++
		e.sources = r.Sources
		e.seqs = append(e.seqs, r.Sequence)
		e.samples = append(e.samples, out[:n]...)
		e.samples = e.samples[max(0, len(e.samples)-pcm.Rate):]
	}
	p.m.request("a WHEP offer", func() (unavailable bool) {
		e.player, err = rtc.DialPlayer(ctx, rtc.ClientConfig{Network: p.m.network, URL: p.whepURL(room), Token: p.Token, Tracks: tracks, HTTP: client}, onPacket)
		refusal, ok := errors.AsType[*rtc.HTTPError](err)
		return ok && refusal.Status == http.StatusServiceUnavailable
	})
	must(p.m.t, err)
	p.m.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		e.player.Close(ctx)
	})
	return e
}

// hasTone reports whether the last half second contains the tone at hertz and none of the other tones.
func (e *testListener) hasTone(hertz float64, others ...float64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.samples) < pcm.Rate/2 {
		return false
	}
	last := e.samples[len(e.samples)-pcm.Rate/2:]
	for _, o := range others {
		if pcm.ToneAmplitude(last, o) > 0.02 {
			return false
		}
	}
	return pcm.ToneAmplitude(last, hertz) > 0.15
}

// amplitude returns the tone's amplitude in the last half second.
func (e *testListener) amplitude(hertz float64) float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return pcm.ToneAmplitude(e.samples[max(0, len(e.samples)-pcm.Rate/2):], hertz)
}

// level returns the audio level of the last tenth of a second.
func (e *testListener) level() uint8 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return pcm.Level(e.samples[max(0, len(e.samples)-pcm.Rate/10):])
}

// gaps counts the sequence numbers that never arrived. Packets may be reordered (RFC 3550 §6.4.1), so the numbers are
// extended first.
func (e *testListener) gaps() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	received := map[int]bool{}
	first, at, last := 0, 0, 0
	for i, s := range e.seqs {
		if i == 0 {
			first, at, last = int(s), int(s), int(s)
		}
		at += int(int16(s - uint16(at)))
		received[at] = true
		first, last = min(first, at), max(last, at)
	}
	return last - first + 1 - len(received)
}

// checkNoLoss checks that the listener received packets and that none were lost.
func (m *testMesh) checkNoLoss(e *testListener) {
	m.t.Helper()
	if e.count() == 0 {
		m.t.Error("the listener received no packets")
	} else if gaps := e.gaps(); gaps != 0 {
		m.t.Errorf("%d packets of the program were lost and %d received, want none lost", gaps, e.count())
	}
}

func (e *testListener) count() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.packets
}
