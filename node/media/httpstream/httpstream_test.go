package httpstream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/metrics"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/egress"
)

// player is a player's connection: what has come, and when.
type player struct {
	header http.Header

	mu     sync.Mutex
	bytes  bytes.Buffer
	writes int
}

func (p *player) Header() http.Header { return p.header }
func (p *player) WriteHeader(int)     {}
func (p *player) Flush()              {}
func (p *player) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writes++
	return p.bytes.Write(b)
}

// heard is how much sound has come, and in how many bytes.
func (p *player) heard(t *testing.T) (sound []float32, size int) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	sound, err := opus.DecodeFile(bytes.NewReader(p.bytes.Bytes()), 1000*pcm.Rate)
	if err != nil {
		t.Fatal(err)
	}
	return sound, p.bytes.Len()
}

// program is a room's program as a mixer sends it.
type program struct {
	to      *Broadcast
	encoder *opus.Encoder
	tone    pcm.Tone
	at      uint32 // timestamp
	packet  [rotunda.PayloadMax]byte
}

func newProgram(t *testing.T, to *Broadcast) *program {
	t.Helper()
	encoder, err := opus.NewEncoder(opus.EncoderConfig{Application: opus.Music, Bitrate: 40000})
	if err != nil {
		t.Fatal(err)
	}
	return &program{to: to, encoder: encoder, tone: pcm.Tone{Hertz: 440, Amplitude: 0.3}, at: 4294960000}
}

// talk sends a tone for as long as that takes.
func (p *program) talk(t *testing.T, d time.Duration) {
	t.Helper()
	samples := make([]float32, rotunda.FrameTicks)
	for ; d > 0; d -= rotunda.FrameDuration {
		p.tone.Fill(samples)
		n, err := p.encoder.Encode(samples, p.packet[:])
		if err != nil {
			t.Fatal(err)
		}
		p.send(p.packet[:n])
		p.pass(rotunda.FrameDuration)
	}
}

func (p *program) send(payload []byte) {
	p.to.Program(time.Now(), &egress.Packet{Timestamp: p.at, Payload: payload})
}

func (p *program) pass(d time.Duration) {
	time.Sleep(d) // in a bubble
	p.at += uint32(d * rotunda.ClockRate / time.Second)
}

// pause is a silent room, which says every 400 ms that it is still there.
func (p *program) pause(d time.Duration) {
	for ; d > 0; d -= 400 * time.Millisecond {
		p.send([]byte{0xf8, 0xff, 0xfe})
		p.pass(400 * time.Millisecond)
	}
}

// loud is when the tone is heard, in whole tenths of a second.
func loud(x []float32) (when []int) {
	for i := 0; (i+1)*pcm.Rate/10 <= len(x); i++ {
		if pcm.ToneAmplitude(x[i*pcm.Rate/10:(i+1)*pcm.Rate/10], 440) > 0.2 {
			when = append(when, i)
		}
	}
	return when
}

// What is said is heard when it is said, after a pause and after the program was away, and silence takes as many bytes as speech does:
// players buffer by them.
func TestAPlayerKeepsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(metrics.Discard())
		s, w := b.Player(), &player{header: http.Header{}}
		var served sync.WaitGroup
		served.Go(func() { s.Serve(t.Context(), w, Plain) })
		synctest.Wait()
		began := time.Now()
		var said []int
		note := func() { said = append(said, int(time.Since(began)/(100*time.Millisecond))) }
		p := newProgram(t, b)
		p.pass(time.Second) // the program is not here yet
		note()
		p.talk(t, 2*time.Second)
		_, spoken := w.heard(t)
		p.pause(30 * time.Second)
		note()
		p.talk(t, 2*time.Second)
		_, before := w.heard(t)
		for range 5 { // it is away, and silence comes as time passes
			p.pass(4 * time.Second)
			sound, _ := w.heard(t)
			if late := time.Since(began) - time.Duration(len(sound))*time.Second/pcm.Rate; late < 0 || late > 500*time.Millisecond {
				t.Errorf("%v after the beginning %v of sound has come", time.Since(began), late)
			}
		}
		_, after := w.heard(t)
		note()
		p.talk(t, 2*time.Second)
		time.Sleep(2 * pieceEvery)
		s.Close()
		served.Wait()

		sound, _ := w.heard(t)
		when := loud(sound)
		if len(when) < 54 || len(when) > 66 {
			t.Fatalf("the tone is heard in %d tenths of a second, want 60: %v", len(when), when)
		}
		heard := []int{when[0]}
		for i := 1; i < len(when); i++ {
			if when[i] > when[i-1]+1 {
				heard = append(heard, when[i])
			}
		}
		if len(heard) != len(said) {
			t.Fatalf("heard from %v on, said from %v on", heard, said)
		}
		for i := range said {
			if late := heard[i] - said[i]; late < 0 || late > 2 {
				t.Errorf("heard from %v on, said from %v on (tenths of a second)", heard, said)
			}
		}
		if speech, silence := spoken/3, (after-before)/20; silence < speech/2 || silence > speech*2 {
			t.Errorf("a second of silence has %d bytes, one of speech %d", silence, speech)
		}
		if got := w.header.Get("Content-Type"); got != "audio/ogg" {
			t.Errorf("Content-Type %q", got)
		}
	})
}

// A browser begins with so many bytes, and so much sound, that it can play at once; other players are not made late by that.
func TestABrowserBeginsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := New(metrics.Discard()), t.Context()
		var served sync.WaitGroup
		p := newProgram(t, b)
		for _, c := range []struct {
			what  string
			after time.Duration // of talk
			tone  int           // tenths of a second of it that are heard at once
		}{{"first", 0, 0}, {"in mid-talk", 10 * time.Second, 25}} {
			p.talk(t, c.after)
			asked := httptest.NewRequest(http.MethodGet, "/", nil)
			asked.Header.Set("User-Agent", "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36")
			s, browser := b.Player(), &player{header: http.Header{}}
			defer s.Close()
			served.Go(func() { s.Serve(ctx, browser, KindOf(asked)) })
			synctest.Wait()
			const atOnce, block = 64 << 10, 32 << 10
			sound, size := browser.heard(t)
			if size < atOnce || len(b.headers) > block-1000 {
				t.Errorf("the browser that comes %s has %d bytes, %d of them headers; want %d and sound among the first %d", c.what, size, len(b.headers), atOnce, block)
			}
			// The newest piece may have been cut at this very moment, and another one as it begins.
			const most = (browserPieces + 2) * pieceEvery
			if lasts := time.Duration(len(sound)) * time.Second / pcm.Rate; lasts < 2500*time.Millisecond || lasts > most {
				t.Errorf("the browser that comes %s has %v of sound", c.what, lasts)
			}
			if heard := len(loud(sound)); heard < c.tone {
				t.Errorf("the browser that comes %s hears %d tenths of a second of talk, want %d", c.what, heard, c.tone)
			}
		}
		plain, w := b.Player(), &player{header: http.Header{}}
		defer plain.Close()
		served.Go(func() { plain.Serve(ctx, w, KindOf(httptest.NewRequest(http.MethodGet, "/", nil))) })
		synctest.Wait()
		if sound, _ := w.heard(t); len(sound) > pcm.Rate/2 {
			t.Errorf("another player has %v of sound at once", time.Duration(len(sound))*time.Second/pcm.Rate)
		}
	})
}

// Packets that come late in a burst are heard, and the next pause makes up for the time; what is lost leaves a hole that is as long.
func TestATimelineCatchesUp(t *testing.T) {
	line := timeline{pages: opus.NewPages(1, 0)}
	now := time.Unix(1000, 0)
	line.begin(now)
	at, speech := uint32(0), bytes.Repeat([]byte{15 << 3}, 90)
	step := func(arrives time.Duration, payload []byte) {
		if !line.add(now.Add(arrives), at, payload) {
			t.Errorf("a packet %v late is left out", arrives)
		}
		now, at = now.Add(rotunda.FrameDuration), at+rotunda.FrameTicks
		line.cut(now)
	}
	for range 50 {
		step(0, speech)
	}
	if ahead := line.ahead(now); ahead < -rotunda.FrameDuration || ahead > 2*rotunda.FrameDuration {
		t.Errorf("a steady program is %v ahead of the clock", ahead)
	}
	now, at = now.Add(3*rotunda.FrameDuration), at+3*rotunda.FrameTicks // three are lost
	step(0, speech)
	if ahead := line.ahead(now); ahead < -rotunda.FrameDuration || ahead > 2*rotunda.FrameDuration {
		t.Errorf("%v ahead of the clock after a loss", ahead)
	}
	for range 20 { // nothing comes for 400 ms, and then all of it
		now = now.Add(rotunda.FrameDuration)
		line.cut(now)
	}
	for range 20 {
		if !line.add(now, at, speech) {
			t.Error("a packet that comes late is left out")
		}
		at += rotunda.FrameTicks
	}
	if ahead := line.ahead(now); ahead < 200*time.Millisecond || ahead > 400*time.Millisecond {
		t.Errorf("%v ahead of the clock after a stall, want what came late", ahead)
	}
	now, at = now.Add(time.Second), at+rotunda.ClockRate // a pause
	line.cut(now)
	step(0, speech)
	if ahead := line.ahead(now); ahead > aheadMax+rotunda.FrameDuration {
		t.Errorf("%v ahead of the clock after a pause", ahead)
	}
}

// All players of a room are sent the same bytes, a few times a second, whenever they come.
func TestPlayersShareTheirPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(metrics.Discard())
		p := newProgram(t, b)
		var served sync.WaitGroup
		players := make([]*player, 3)
		streams := make([]*Stream, len(players))
		for i := range players {
			players[i], streams[i] = &player{header: http.Header{}}, b.Player()
			served.Go(func() { streams[i].Serve(t.Context(), players[i], Plain) })
			p.talk(t, 2*time.Second)
		}
		synctest.Wait()
		for _, s := range streams {
			s.Close()
		}
		served.Wait()
		first, last := players[0].bytes.Bytes(), players[2].bytes.Bytes()
		if pages := last[len(b.headers):]; len(pages) < 5000 || !bytes.HasSuffix(first, pages) {
			t.Errorf("who came last was sent %d bytes that are not what the first one was sent", len(pages))
		}
		if a, c := players[0].writes, players[2].writes; a > 30 || c > 14 {
			t.Errorf("%d and %d writes in six and in two seconds", a, c)
		}
		if b.players != 0 {
			t.Errorf("%d players when all have left", b.players)
		}
	})
}

// stuck is a connection whose player has stopped reading.
type stuck struct {
	player
	until chan struct{}
}

func (s *stuck) Write(b []byte) (int, error) {
	if s.writes > 3 {
		<-s.until
	}
	return s.player.Write(b)
}

// A player that falters goes on with what is new.
func TestAPlayerThatFaltersMissesSome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(metrics.Discard())
		s, w := b.Player(), &stuck{player{header: http.Header{}}, make(chan struct{})}
		var served sync.WaitGroup
		served.Go(func() { s.Serve(t.Context(), w, Plain) })
		p := newProgram(t, b)
		p.talk(t, 8*time.Second)
		close(w.until)
		synctest.Wait()
		p.talk(t, time.Second)
		s.Close()
		served.Wait()
		if sound, _ := w.heard(t); len(sound) > 4*pcm.Rate {
			t.Errorf("%d s of sound in the second after seven of nothing", len(sound)/pcm.Rate)
		}
	})
}

// A player that does not read is cut.
func TestSilentReaderIsCut(t *testing.T) {
	ended := make(chan error, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		out := &writer{to: w, control: http.NewResponseController(w)}
		out.renewed = time.Now() // and the deadline is a short one
		if err := out.control.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
			ended <- err
			return
		}
		for {
			if err := out.write(make([]byte, 1<<16)); err != nil {
				ended <- err
				return
			}
		}
	}))
	defer server.Close()
	c, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil {
		t.Error("who does not read is written to for ever")
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("the player has left"))
	New(metrics.Discard()).Player().Serve(ctx, httptest.NewRecorder(), Plain) // returns
}

// Chromium gets the same sound as other browsers, in enough bytes to fill its buffer by the next piece.
func TestChromiumsBufferIsFilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(metrics.Discard())
		var served sync.WaitGroup
		defer served.Wait()
		p := newProgram(t, b)
		for _, talked := range []time.Duration{0, 3 * time.Second} {
			p.talk(t, talked)
			synctest.Wait()
			chromium, other := &player{header: http.Header{}}, &player{header: http.Header{}}
			for agent, w := range map[string]*player{"Mozilla/5.0 Chrome/140.0.0.0 Safari/537.36": chromium, "Mozilla/5.0 Firefox/140.0": other} {
				s, kind := b.Player(), KindOf(&http.Request{Header: http.Header{"User-Agent": {agent}}})
				defer s.Close()
				served.Go(func() { s.Serve(t.Context(), w, kind) })
				synctest.Wait()
			}
			p.talk(t, pieceEvery+50*time.Millisecond)
			synctest.Wait()
			got, size := chromium.heard(t)
			want, _ := other.heard(t)
			if size < 128<<10 || !slices.Equal(got, want) {
				t.Errorf("after %v of talk: %d samples in %d bytes, want the other browser's %d in 128 KiB or more", talked, len(got), size, len(want))
			}
		}
	})
}
