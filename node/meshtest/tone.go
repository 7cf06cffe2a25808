package meshtest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/client/source"
	"rotunda/node/audio/opus"
)

// HostTone creates a room in which u sends a tone, unmuted.
func (u *User) HostTone(hertz float64) (room string) {
	room = u.CreateTitledRoom("Bots")
	u.SayTone(room, hertz)
	u.Do("DELETE", "/rooms/"+room+"/participants/"+u.ID()+"/mute", nil, nil, http.StatusOK)
	return room
}

// Tone is one second of an encoded tone, which can be repeated without a discontinuity.
type Tone struct {
	Packets [][]byte
	Level   uint8 // -dBov, RFC 6464
}

// ToneOf returns the result of EncodeTone as a Tone.
func ToneOf(hertz float64) (Tone, error) {
	packets, level, err := EncodeTone(int(hertz))
	return Tone{packets, level}, err
}

// SayTone opens u's microphone, muted, and sends a tone until the test ends or stop is called.
func (u *User) SayTone(room string, hertz float64) (stop func()) {
	u.T().Helper()
	tone, err := ToneOf(hertz)
	noError(u.T(), err)
	return u.SayEncoded(room, tone)
}

// SayEncoded is like SayTone, with the given packets.
func (u *User) SayEncoded(room string, tone Tone) (stop func()) {
	u.T().Helper()
	ctx, cancel := context.WithTimeout(context.Background(), WaitMax)
	defer cancel()
	pub, err := rtc.DialPublisher(ctx, rtc.ClientConfig{Network: u.Network, URL: fmt.Sprintf("%s/v1/rooms/%s/whip?muted=1", u.Base, room), Token: u.Token()})
	noError(u.T(), err)
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-quit:
				return
			case <-tick.C:
			}
			if pub.Write(tone.Packets[i%len(tone.Packets)], rotunda.FrameDuration, tone.Level, true) != nil {
				return
			}
		}
	}()
	stop = sync.OnceFunc(func() {
		close(quit)
		<-done
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		pub.Close(ctx)
	})
	u.T().Cleanup(stop)
	return stop
}

// answered is an HTTP transport on which something happens between the answer to an offer and what the client makes of it.
type answered struct {
	next http.RoundTripper
	then func() error
}

func (a answered) RoundTrip(q *http.Request) (*http.Response, error) {
	r, err := a.next.RoundTrip(q)
	if q.Method == http.MethodPost && err == nil {
		err = a.then()
	}
	if err != nil && r != nil {
		r.Body.Close()
		r = nil
	}
	return r, err
}

// DialMicrophone opens a WHIP session. It calls then between the answer and the start of the media.
func (u *User) DialMicrophone(room string, then func() error) (*rtc.Publisher, error) {
	u.T().Helper()
	ctx, cancel := context.WithTimeout(context.Background(), WaitMax)
	defer cancel()
	pub, err := rtc.DialPublisher(ctx, rtc.ClientConfig{
		URL: fmt.Sprintf("%s/v1/rooms/%s/whip", u.Base, room), Token: u.Token(), HTTP: &http.Client{Transport: answered{u.HTTP.Transport, then}}, Network: u.Network,
	})
	if err == nil {
		u.T().Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			_ = pub.Close(ctx)
		})
	}
	return pub, err
}

// ToneFile returns a source with five minutes of an encoded tone. A client that generates a tone encodes every frame, which
// takes more CPU time than a whole mesh.
func (u *User) ToneFile(hertz int) source.Options {
	m := u.mesh
	m.t.Helper()
	packets, _, err := EncodeTone(hertz)
	m.check(err)
	var ogg bytes.Buffer
	w, err := opus.NewWriter(&ogg)
	m.check(err)
	for i, p := range slices.Repeat(packets, 5*60) {
		if err := w.Write(uint32(i*rotunda.FrameTicks), p); err != nil {
			m.t.Fatal(err)
		}
	}
	m.check(w.Close())
	file := filepath.Join(m.t.TempDir(), "tone.opus")
	m.check(os.WriteFile(file, ogg.Bytes(), 0o600))
	return source.Options{File: file}
}
