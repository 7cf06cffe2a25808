package audiosocket

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/audiosocket/pacer"
)

// bubble runs a subtest in virtual time.
func bubble(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

func TestEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := dial(t, "rate=16000&sendRate=22050&speak=true&receive=speakers", onStage)
		s.startReading()
		s.want(`{"event":"start","start":{"streamSid":"ID","room":"standup","user":"bot","receive":"speakers",` +
			`"mediaFormat":{"encoding":"audio/l16","sampleRate":16000,"channels":1},"sendFormat":{"encoding":"audio/l16","sampleRate":22050,"channels":1},` +
			`"state":{"role":"speaker","muted":false,"canSpeak":true},"speakers":[],"urls":["ws://b/audio"]}}`)
		for range 2 {
			s.SetSpeakers([]Speaker{{User: "ada", Name: `Ada "L"`}})
			s.SetState(State{rotunda.Speaker, MicMuted})
		}
		s.Reconnect("ws://c/audio")
		s.want(`{"event":"speakers","speakers":[{"user":"ada","name":"Ada \"L\"","muted":false,"bot":false}]}`,
			`{"event":"state","state":{"role":"speaker","muted":true,"canSpeak":false}}`,
			`{"event":"reconnect","reconnect":{"url":"ws://c/audio"}}`)
		s.text(`{"event":"ping"}`)
		s.binary([]byte(`{"id": 7, "event": "ping"}`))
		s.text(`{"event":"dtmf"}`)
		s.text(`{"event":"dtmf"}`)
		s.want(`{"event":"pong"}`, `{"event":"pong","id":7}`,
			`{"event":"error","error":{"code":"unknown_event","message":"the event \"dtmf\" was ignored; the events are media, mark, clear, stop and ping"}}`)
		time.Sleep(time.Hour) // pongs keep the socket open, and the HTTP server's timeouts do not apply
		s.SetSpeakers(nil)
		if got, want := s.take(), `{"event":"speakers","speakers":[],"streamSid":"ID","sequenceNumber":8}`; !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestReceiveAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		speakers, mix := connect(t, "receive=speakers", State{}), connect(t, "", State{})
		binarySpeakers, binaryMix := connect(t, "receive=speakers&binary", State{}), connect(t, "binary=1", State{})
		for _, step := range []struct {
			after     time.Duration
			user      rotunda.UserID
			timestamp uint32
			want      string
		}{
			{100, "ada", 1<<32 - 960, `"tag":"ada","user":"ada","chunk":0,"timestamp":100`},
			{27, "ada", 0, `"tag":"ada","user":"ada","chunk":1,"timestamp":120`}, // jitter and wraparound
			{3, "bob", 5000, `"tag":"bob","user":"bob","chunk":0,"timestamp":130`},
			{500, "ada", 24000, `"tag":"ada","user":"ada","chunk":2,"timestamp":620`}, // a pause
			{20, "ada", 1e9, `"tag":"ada","user":"ada","chunk":3,"timestamp":650`},    // a new microphone
		} {
			time.Sleep(step.after * time.Millisecond)
			c := &Chunk{User: step.user, Timestamp: step.timestamp, Payload: []byte("pcm!")}
			speakers.Audio(c)
			binarySpeakers.Audio(c)
			speakers.want(`{"event":"media","media":{"track":"inbound",` + step.want + `,"payload":"cGNtIQ=="}}`)
			binarySpeakers.want("binary:\x03" + string(step.user) + "pcm!")
		}
		c := &Chunk{Payload: []byte("pcm!")}
		mix.Audio(c)
		binaryMix.Audio(c)
		mix.want(`{"event":"media","media":{"track":"inbound","tag":"mix","chunk":0,"timestamp":650,"payload":"cGNtIQ=="}}`)
		binaryMix.want("binary:pcm!")
	})
}

func TestSpeak(t *testing.T) {
	chunks := func(size int, send func(*socket, []byte)) func(*socket, []byte, []float32) {
		return func(s *socket, payload []byte, _ []float32) {
			for chunk := range slices.Chunk(payload, size) {
				send(s, chunk)
			}
		}
	}
	for query, send := range map[string]func(s *socket, payload []byte, samples []float32){
		"sendRate=22050": chunks(1001, (*socket).media),
		"rate=44100":     chunks(4097, (*socket).binary),
		"encoding=mulaw": chunks(160, (*socket).media),
		"rate=16000": func(s *socket, _ []byte, samples []float32) {
			s.media(wav(22050, pcm.Resample(samples, pcm.Rate, 22050)))
		},
		"encoding=opus": func(s *socket, _ []byte, samples []float32) {
			encoder, _ := opus.NewEncoder(opus.EncoderConfig{})
			b := make([]byte, opus.PacketMax)
			for frame := range slices.Chunk(append(samples, make([]float32, 960)...), 960) {
				n, _ := encoder.Encode(frame, b)
				s.binary(b[:n])
			}
		},
	} {
		bubble(t, query, func(t *testing.T) {
			s := connect(t, "speak=true&"+query, onStage)
			payload, samples := speech(s.cfg.Send, time.Second)
			start := time.Now()
			send(s, payload, samples)
			s.mark("end")
			s.text(`{"event":"stop"}`)
			time.Sleep(999 * time.Millisecond)
			s.want()
			time.Sleep(22 * time.Millisecond)
			s.want(`{"event":"mark","mark":{"name":"end"}}`)
			s.wantClosed(Stopped, 1000, "stop")
			packets, loudest := s.published(), uint8(pcm.Silence)
			for i, p := range packets[:50] {
				if at := p.Arrival.Sub(start); at != time.Duration(i)*rotunda.FrameDuration || p.Timestamp != uint32(960*i) {
					t.Fatalf("packet %d left after %v with timestamp %d", i, at, p.Timestamp)
				}
				loudest = min(loudest, p.Level)
			}
			if r, lag := pcm.Correlate(samples, s.heard(), 1000); r < .8 || loudest > 30 {
				t.Errorf("correlation = %.2f at %d samples, level = %d; want the speech that was sent", r, lag, loudest)
			}
		})
	}
}

func TestClearFollowsLongAnswer(t *testing.T) {
	second, _ := speech(Format{PCM16, 24000}, time.Second)
	answer := bytes.Repeat(second, 120)
	for name, size := range map[string]int{"one message": len(answer), "chunks of 20 ms": 960} {
		bubble(t, name, func(t *testing.T) {
			s := connect(t, "speak=true", onStage)
			start := time.Now()
			for chunk := range slices.Chunk(answer, size) {
				s.media(chunk)
			}
			s.mark("answer")
			time.Sleep(210 * time.Millisecond)
			s.text(`{"event":"clear"}`)
			s.want(`{"event":"mark","mark":{"name":"answer","cleared":true}}`)
			time.Sleep(time.Second)
			packets := s.published()
			if last := packets[len(packets)-1].Arrival.Sub(start); len(packets) != 14 || last != 260*time.Millisecond {
				t.Errorf("got %d packets, the last after %v; want 11, a fade-out and two silent ones until 260ms", len(packets), last)
			}
			s.media(second)
			if n := len(s.published()); n != len(packets)+1 {
				t.Errorf("%d packets of the next answer left at once, want 1", n-len(packets))
			}
		})
	}
}

func TestClearEndsOpusWithSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connect(t, "speak&encoding=opus", onStage)
		encoder, _ := opus.NewEncoder(opus.EncoderConfig{})
		b := make([]byte, opus.PacketMax)
		for frame := range slices.Chunk(pcm.Speech(1, pcm.Rate), 960) {
			n, _ := encoder.Encode(frame, b)
			s.binary(b[:n])
		}
		time.Sleep(110 * time.Millisecond)
		s.text(`{"event":"clear"}`)
		time.Sleep(time.Second)
		packets, audio := s.published(), s.heard()
		if last := packets[len(packets)-1]; len(packets) != 8 || last.Level != pcm.Silence || pcm.Level(audio[7*960:]) < 60 {
			t.Errorf("got %d packets, the last with level %d; want 6 and two silent ones", len(packets), last.Level)
		}
	})
}

func TestAudioIsDroppedUnlessAllowed(t *testing.T) {
	second, _ := speech(Format{PCM16, 24000}, time.Second)
	for _, c := range []struct {
		query string
		mic   Mic
		want  errorBody
	}{{"speak", MicMuted, errorMuted}, {"speak", MicOffStage, errorNotOnStage}, {"", MicOpen, errorNoMicrophone}} {
		bubble(t, c.want.Code, func(t *testing.T) {
			s := connect(t, c.query, State{Mic: c.mic})
			s.media(second[:960])
			s.media(bytes.Repeat(second, 10))
			s.mark("a")
			body, _ := json.Marshal(c.want)
			s.want(`{"event":"error","error":`+string(body)+`}`, `{"event":"mark","mark":{"name":"a","cleared":true}}`)
			s.SetState(onStage)
			if time.Sleep(time.Second); len(s.published()) != 0 {
				t.Errorf("%d packets were published", len(s.published()))
			}
		})
	}
	bubble(t, "pending, open, muted", func(t *testing.T) {
		s := connect(t, "speak", State{rotunda.Speaker, MicPending})
		s.media(second)
		s.mark("a")
		s.media(second)
		time.Sleep(time.Second)
		s.SetState(onStage)
		time.Sleep(110 * time.Millisecond)
		s.SetState(State{rotunda.Speaker, MicMuted})
		s.mark("b")
		time.Sleep(time.Second)
		s.want(`{"event":"state","state":{"role":"speaker","muted":true,"canSpeak":false}}`,
			`{"event":"mark","mark":{"name":"a","cleared":true}}`, `{"event":"mark","mark":{"name":"b","cleared":true}}`)
		s.SetState(onStage)
		if time.Sleep(time.Second); len(s.published()) != 6 {
			t.Errorf("got %d packets, want the 6 between opening and muting", len(s.published()))
		}
	})
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestHourOfAudioAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, other := connect(t, "speak&rate=48000", onStage), connect(t, "speak", onStage)
		second, before, seconds := make([]byte, 96000), liveHeap(), 0
		for ; seconds < 3600 && s.conn.Write(t.Context(), websocket.MessageBinary, second) == nil; seconds++ {
			if seconds == 179 {
				if grown := liveHeap() - before; grown > 24<<20 {
					t.Errorf("a full queue uses %d MiB, want about 17", grown>>20)
				}
			}
		}
		if seconds < 180 {
			t.Errorf("the socket closed after %d s of audio", seconds)
		}
		s.wantClosed(QueueFull, 4004, "3 minutes")
		if grown := liveHeap() - before; grown > 4<<20 {
			t.Errorf("the closed session holds %d MiB", grown>>20)
		}
		if other.binary(second); len(other.published()) != 1 {
			t.Error("another session cannot speak")
		}
	})
}

func TestInvalidInputClosesTheSocket(t *testing.T) {
	for _, c := range []struct{ query, message, want string }{
		{"", "hello", "one JSON object"},
		{"", `[1]`, "one JSON object"},
		{"", `{}`, "no event"},
		{"", `{"event":1}`, "event has the wrong type"},
		{"", `{"event":"media","payload":"AAAA"}`, "media.payload is missing"},
		{"", `{"event":"media","media":{"payload":[1]}}`, "media.payload has the wrong type"},
		{"", `{"event":"media","media":{"payload":"b'AAAA'"}}`, "not base64"},
		{"", `{"event":"mark"}`, "mark.name is missing"},
		{"", `{"event":"mark","mark":{"name":"` + strings.Repeat("é", 129) + `"}}`, "exceeds 256 bytes"},
		{"", mediaMessage([]byte("fLaC\x00\x00\x00\x22")), "a FLAC file"},
		{"", mediaMessage(wav(96000, nil)), "96000 Hz"},
		{"encoding=opus", mediaMessage([]byte("OggS\x00 page")), "an Ogg file"},
		{"encoding=opus", mediaMessage([]byte{0x18, 1, 2}), "60 ms"},
		{"encoding=opus", mediaMessage([]byte{0x0b}), "not an Opus packet"},
	} {
		bubble(t, c.want, func(t *testing.T) {
			s := connect(t, "speak&"+c.query, onStage)
			s.text(c.message)
			s.wantClosed(Malformed, 4000, c.want)
		})
	}
	for name, state := range map[string]State{"too large on stage": onStage, "too large off stage": {}} {
		bubble(t, name, func(t *testing.T) {
			s := connect(t, "speak", state)
			_ = s.conn.Write(t.Context(), websocket.MessageBinary, make([]byte, messageMax+1))
			s.wantClosed(TooLarge, 1009, "16 MiB")
		})
	}
}

func TestMarksAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connect(t, "speak", State{Mic: MicPending})
		for range pacer.MarksMax {
			s.mark("m")
		}
		s.text(`{"event":"clear"}`)
		if n := len(s.take()); n != pacer.MarksMax {
			t.Errorf("clear returned %d marks, want %d", n, pacer.MarksMax)
		}
		for range pacer.MarksMax + 1 {
			s.mark("m")
		}
		s.wantClosed(QueueFull, 4004, "marks")
	})
}

func TestInputIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, start := connect(t, "", State{}), time.Now()
		for range messageBurst + 2*messageRate {
			s.binary([]byte{0})
		}
		if d := time.Since(start).Round(100 * time.Millisecond); d != 2*time.Second {
			t.Errorf("the messages took %v, want 2s", d)
		}
	})
}

func TestClientStopsReading(t *testing.T) {
	flood := func(sockets ...*socket) {
		for range outboxChunksMax + 1 {
			c := &Chunk{Payload: make([]byte, 960)}
			for _, s := range sockets {
				s.Audio(c)
			}
			time.Sleep(time.Millisecond)
		}
	}
	bubble(t, "and resumes", func(t *testing.T) {
		s, other := dial(t, "", State{}), connect(t, "", State{})
		flood(s, other)
		if n := len(other.take()); n != outboxChunksMax+1 || !s.ended() || len(s.outbox.messages) != 0 {
			t.Errorf("the other client got %d chunks; the slow one has %d queued, ended: %t", n, len(s.outbox.messages), s.ended())
		}
		time.Sleep(linger - time.Second)
		s.startReading()
		s.wantClosed(TooSlow, 4005, "does not read")
	})
	bubble(t, "permanently", func(t *testing.T) {
		s := dial(t, "", State{})
		flood(s)
		start := time.Now()
		if reason := <-s.served; reason != TooSlow || time.Since(start) > linger {
			t.Errorf("Serve = %s after %v", reason, time.Since(start))
		}
	})
	bubble(t, "in a silent room", func(t *testing.T) {
		s, start := dial(t, "", State{}), time.Now()
		if <-s.Done(); time.Since(start) != 45*time.Second {
			t.Errorf("the session ended after %v, want 45s", time.Since(start))
		}
		s.startReading()
		s.wantClosed(Timeout, 4006, "pings")
	})
	bubble(t, "while the node shuts down", func(t *testing.T) {
		s, start := dial(t, "", State{}), time.Now()
		s.shutdown()
		if reason := <-s.served; reason != Draining || time.Since(start) > shutdownLinger {
			t.Errorf("Serve = %s after %v", reason, time.Since(start))
		}
	})
}

func TestCloseCodesAreDocumented(t *testing.T) {
	doc, err := os.ReadFile("../../../docs/reference/audio-socket.md")
	if err != nil {
		t.Fatal(err)
	}
	for reason, c := range closures {
		if reason == Disconnected {
			continue
		}
		row := "| " + strconv.Itoa(int(c.code)) + " | `" + string(reason) + "` | " + map[bool]string{true: "yes", false: "no"}[c.retry] + " |"
		if !bytes.Contains(doc, []byte(row)) {
			t.Errorf("the reference lacks the row %s", row)
		}
		bubble(t, string(reason), func(t *testing.T) {
			s := connect(t, "", State{})
			s.Close(reason)
			s.Close(Unavailable)
			s.wantClosed(reason, c.code, c.message)
		})
	}
}

func TestClientCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := connect(t, "speak", onStage)
		s.binary(make([]byte, 48000))
		synctest.Wait()
		if err := s.conn.Close(websocket.StatusNormalClosure, ""); err != nil {
			t.Error(err)
		}
		if reason := <-s.served; reason != Disconnected || len(s.published()) != 1 {
			t.Errorf("Serve = %s after %d packets, want disconnected after 1", reason, len(s.published()))
		}
	})
}

func TestPlainRequestIsRefused(t *testing.T) {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/audio", nil)
	s := New(Config{})
	if reason := s.Serve(t.Context(), w, r); IsUpgrade(r) || reason != Disconnected || w.Code != http.StatusUpgradeRequired || !s.ended() {
		t.Errorf("Serve = %s with status %d", reason, w.Code)
	}
}
