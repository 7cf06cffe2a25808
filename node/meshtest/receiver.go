package meshtest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// Receiver is a listener's session that decodes the audio it receives.
type Receiver struct {
	Player *rtc.Player

	mu      sync.Mutex // guards what follows
	samples []float32  // the last second of track 0, decoded
	packets int
	sources rotunda.Sources
	seqs    []uint16
}

// WHEPURL returns the address of u's WHEP sessions in a room.
func (u *User) WHEPURL(room string) string {
	return u.Base + "/v1/rooms/" + room + "/whep?pass=" + u.Pass + "&lang=" + u.Language
}

// originTransport is a transport that sends a browser's Origin header. An overloaded node refuses such a request instead of
// redirecting it.
type originTransport struct{ *User }

func (p originTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	q = q.Clone(q.Context())
	q.Header.Set("Origin", p.Base)
	return p.HTTP.Transport.RoundTrip(q)
}

// Receive opens a media session, following redirects from overloaded nodes.
func (u *User) Receive(room string, tracks int) *Receiver {
	u.T().Helper()
	return u.dialListener(room, tracks, nil)
}

// ReceiveHere opens a media session on u's own node.
func (u *User) ReceiveHere(room string, tracks int) *Receiver {
	u.T().Helper()
	return u.dialListener(room, tracks, &http.Client{Transport: originTransport{u}})
}

func (u *User) dialListener(room string, tracks int, client *http.Client) *Receiver {
	u.T().Helper()
	e := &Receiver{}
	dec, err := opus.NewDecoder()
	noError(u.T(), err)
	ctx, cancel := context.WithTimeout(context.Background(), WaitMax)
	defer cancel()
	out := make([]float32, opus.SamplesMax)
	onPacket := func(r rtc.Received) {
		e.mu.Lock()
		defer e.mu.Unlock()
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
	u.mesh.send("a WHEP offer", func() (unavailable bool) {
		e.Player, err = rtc.DialPlayer(ctx, rtc.ClientConfig{Network: u.Network, URL: u.WHEPURL(room), Token: u.Token(), Tracks: tracks, HTTP: client}, onPacket)
		refusal, ok := errors.AsType[*rtc.HTTPError](err)
		return ok && refusal.Status == http.StatusServiceUnavailable
	})
	noError(u.T(), err)
	u.T().Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		e.Player.Close(ctx)
	})
	return e
}

// HasTone reports whether the last half second contains the tone at hertz and none of the other tones.
func (e *Receiver) HasTone(hertz float64, others ...float64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.samples) < pcm.Rate/2 {
		return false
	}
	last := e.samples[len(e.samples)-pcm.Rate/2:]
	for _, o := range others {
		if pcm.ToneAmplitude(last, o) > 0.008 {
			return false
		}
	}
	return pcm.ToneAmplitude(last, hertz) > 0.06
}

// Amplitude returns the tone's amplitude in the last half second.
func (e *Receiver) Amplitude(hertz float64) float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return pcm.ToneAmplitude(e.samples[max(0, len(e.samples)-pcm.Rate/2):], hertz)
}

// Level returns the audio level of the last tenth of a second.
func (e *Receiver) Level() uint8 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return pcm.Level(e.samples[max(0, len(e.samples)-pcm.Rate/10):])
}

// Gaps counts the sequence numbers that never arrived. Packets may be reordered (RFC 3550 §6.4.1), so the numbers are
// extended first.
func (e *Receiver) Gaps() int {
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

// CheckNoLoss checks that the listener received packets and that none were lost.
func (m *Mesh) CheckNoLoss(e *Receiver) {
	m.t.Helper()
	if e.Count() == 0 {
		m.t.Error("the listener received no packets")
	} else if gaps := e.Gaps(); gaps != 0 {
		m.t.Errorf("%d packets of the program were lost and %d received, want none lost", gaps, e.Count())
	}
}

// Count returns the number of packets received.
func (e *Receiver) Count() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.packets
}

// SourceCount returns the number of speakers in the latest packet.
func (e *Receiver) SourceCount() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.sources.Len()
}

// Sequences returns the sequence numbers of all packets, in order of arrival.
func (e *Receiver) Sequences() []uint16 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.seqs
}

// LastSecond returns the latest second of audio. The caller must not modify it.
func (e *Receiver) LastSecond() []float32 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.samples
}
