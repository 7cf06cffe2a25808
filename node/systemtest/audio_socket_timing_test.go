package systemtest_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/control/auth/token"
	"rotunda/internal/cputime"
	"rotunda/internal/timing"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/bots"
	"rotunda/node/meshtest"
)

const (
	burstTone   = 1000.0
	burstFrames = 5 // a burst is 100 ms of burstTone, followed by 100 ms of silence

	latencySamples = 40
)

// toneDetector records when a receiver gets burstTone.
type toneDetector struct {
	mu     sync.Mutex // guards what follows
	onsets []time.Time
	last   time.Time // of the latest frame with the tone
	on     bool
}

func (d *toneDetector) frame(amplitude float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	on := amplitude > 0.032
	if on {
		d.last = time.Now()
	}
	if on && !d.on {
		d.onsets = append(d.onsets, d.last)
	}
	d.on = on
}

func (d *toneDetector) lastHeard() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.last
}

// delays returns the time from each of the given times to the next onset, if there is one.
func (d *toneDetector) delays(sent []time.Time) (delays []time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, at := range sent {
		if i := slices.IndexFunc(d.onsets, at.Before); i >= 0 {
			delays = append(delays, d.onsets[i].Sub(at))
		}
	}
	return delays
}

// checkP95 logs the median and the 95th percentile of delays, and compares the latter with the goal, unless that is 0.
func checkP95(t *testing.T, what string, delays []time.Duration, goal time.Duration) {
	t.Helper()
	if len(delays) == 0 {
		t.Errorf("%s: no burst was recognized", what)
		return
	}
	slices.Sort(delays)
	p95 := delays[(len(delays)*95+99)/100-1]
	t.Logf("%s: p50 %v, p95 %v, %d samples", what, delays[len(delays)/2].Round(100*time.Microsecond), p95.Round(100*time.Microsecond), len(delays))
	if goal > 0 && p95 > goal {
		t.Errorf("%s: p95 is %v, want at most %v", what, p95, goal)
	}
}

// TestAudioSocketDelay checks the delay that buffering and pacing add to audio sockets on one node.
func TestAudioSocketDelay(t *testing.T) {
	start := func(t *testing.T) *meshtest.Mesh { return meshtest.StartNodes(t, 1, bots.Feature()) }
	meshtest.RunStories(t, start, meshtest.Stories{"Receiving": measureReceiving, "Sending": measureSending})
}

// TestAudioSocketTiming logs the CPU time of audio sockets. If wall-clock bounds are enforced, it takes more samples, and
// repeats the checks of TestAudioSocketDelay in real time, which includes the processing.
func TestAudioSocketTiming(t *testing.T) {
	rounds := 3
	if timing.Enforced() {
		rounds = 40
		t.Run("Receiving", func(t *testing.T) { measureReceiving(t, startRealNodes(t, 1, nil, bots.Feature())) })
		t.Run("Sending", func(t *testing.T) { measureSending(t, startRealNodes(t, 1, nil, bots.Feature())) })
	} else {
		t.Parallel()
	}
	m := startRealNodes(t, 1, nil, bots.Feature())
	m.Nth(0).SetLimits(func(l *config.Limits) { l.TranscodedSockets = 200 })
	measureSocketCPU(t, m, rounds)
}

// encodeBurst returns the packets of one burst and its pause, and their levels.
func encodeBurst(t *testing.T) (packets [][]byte, levels []uint8) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	noError(t, err)
	tone := pcm.Tone{Hertz: burstTone, Amplitude: 0.12}
	for i := range 2 * burstFrames {
		samples, b := make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
		if i < burstFrames {
			tone.Fill(samples)
		}
		n, err := enc.Encode(samples, b)
		noError(t, err)
		packets, levels = append(packets, b[:n]), append(levels, min(pcm.Level(samples), 70)) // the level of a quiet room
	}
	return packets, levels
}

// measureReceiving measures from a WHIP client's first packet of a burst to the first PCM chunk that contains it.
func measureReceiving(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("Bursts")
	pub, err := ada.DialMicrophone(room, func() error { return nil })
	noError(t, err)
	sockets := map[string]*meshtest.Socket{
		"the program": m.Nth(0).Guest("Notes").OpenSocket(room, ""), "its own mix": m.SpeakerBot(0, "agent", room).SpeakOverSocket(room, ""),
		"separate speakers": m.Nth(0).Guest("Captions").OpenSocket(room, "receive=speakers"),
	}
	detectors := map[string]*toneDetector{}
	for name, s := range sockets {
		d := new(toneDetector)
		detectors[name] = d
		s.OnAudio(func(tag string, x []float32) {
			if tag != "singer" {
				d.frame(meshtest.SocketAmplitude(x, burstTone))
			}
		})
	}
	packets, levels := encodeBurst(t)
	tick := time.NewTicker(rotunda.FrameDuration)
	defer tick.Stop()
	burst := func() (sent time.Time) {
		for i, b := range packets {
			if <-tick.C; i == 0 {
				sent = time.Now()
			}
			noError(t, pub.Write(b, rotunda.FrameDuration, levels[i], i < burstFrames))
		}
		return sent
	}
	measure := func(stage string, mixGoal time.Duration) {
		for name, d := range detectors {
			since := time.Now()
			m.AwaitEvery(10*time.Millisecond, "a socket receives "+name, func() bool { burst(); return d.lastHeard().After(since) })
		}
		var sent []time.Time
		for range latencySamples {
			sent = append(sent, burst())
		}
		for name, d := range detectors {
			goal := mixGoal
			if name == "separate speakers" {
				goal = 40 * time.Millisecond
			}
			checkP95(t, stage+", packet to PCM of "+name, d.delays(sent), goal)
		}
	}
	measure("one speaker", 40*time.Millisecond)
	m.SpeakerBot(0, "singer", room).SpeakOverSocket(room, "receive=none").SayTone(440)
	measure("two speakers at once", 0) // mixing adds a jitter buffer and a codec, as it does for every listener
}

// measureSending measures from a socket's PCM to a WebRTC listener's first packet with it, and from clear to the last one.
func measureSending(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("Answers")
	agent, d := m.SpeakerBot(0, "agent", room).SpeakOverSocket(room, ""), new(toneDetector)
	dec, err := opus.NewDecoder()
	noError(t, err)
	samples := make([]float32, opus.SamplesMax)
	player, err := rtc.DialPlayer(t.Context(), rtc.ClientConfig{Network: m.Network(), URL: ada.WHEPURL(room)}, func(r rtc.Received) {
		if n, err := dec.Decode(r.Payload, samples); err == nil {
			d.frame(pcm.ToneAmplitude(samples[:n], burstTone))
		}
	})
	noError(t, err)
	t.Cleanup(func() { player.Close(context.Background()) })
	answer := slices.Repeat(meshtest.PCMTone(burstTone, time.Second), 2)
	var sent []time.Time
	var cleared []time.Duration
	for i := range latencySamples + 1 {
		var began time.Time
		m.AwaitEvery(10*time.Millisecond, "the listener hears the bot", func() bool {
			if time.Since(began) > 2*time.Second {
				began = time.Now()
				agent.Write(websocket.MessageBinary, answer)
			}
			return d.lastHeard().After(began.Add(100 * time.Millisecond))
		})
		interrupted := time.Now()
		agent.Write(websocket.MessageText, []byte(`{"event":"clear"}`))
		m.AwaitEvery(10*time.Millisecond, "the bot is silent", func() bool {
			return time.Since(interrupted) > 250*time.Millisecond && time.Since(d.lastHeard()) > 200*time.Millisecond
		})
		if i > 0 { // the first round includes opening the microphone
			sent, cleared = append(sent, began), append(cleared, max(0, d.lastHeard().Sub(interrupted)))
		}
	}
	checkP95(t, "PCM to a listener's packet", d.delays(sent), 40*time.Millisecond)
	checkP95(t, "clear to a listener's last audio", cleared, 100*time.Millisecond)
}

// measureSocketCPU logs the CPU time that more sockets add to this process, which includes their clients.
func measureSocketCPU(t *testing.T, m *meshtest.Mesh, rounds int) {
	room := m.Nth(0).Guest("Ada").HostTone(440)
	m.Nth(0).Guest("First").OpenSocket(room, "").AwaitTones("mix", 440)
	percent := func() float64 {
		began, used := time.Now(), cputime.CPU()
		time.Sleep(time.Duration(rounds) * 100 * time.Millisecond) // the period of the measurement
		return 100 * float64(cputime.CPU()-used) / float64(time.Since(began))
	}
	add := func(what string, n int, open func(i int) *websocket.Conn) {
		before := percent()
		for i := range n {
			conn := open(i)
			go func() {
				for _, r, err := conn.Reader(context.Background()); err == nil; _, r, err = conn.Reader(context.Background()) {
					io.Copy(io.Discard, r)
				}
			}()
		}
		t.Logf("%s: %.2f %% of a core each, with %d sockets", what, (percent()-before)/float64(n), n)
	}
	add("receiving PCM", 2*rounds, func(i int) *websocket.Conn {
		return m.Nth(0).SignIn(token.Claims{User: rotunda.UserID(fmt.Sprint("notes", i))}).ConnectSocket(room, "rate=16000")
	})
	add("sending PCM, each in its own room", rounds/4+1, func(i int) *websocket.Conn {
		own := m.Nth(0).Guest("Host").CreateTitledRoom("Music")
		conn := m.SpeakerBot(0, fmt.Sprint("singer", i), own).ConnectSocket(own, "rate=16000&speak=true")
		noError(t, conn.Write(t.Context(), websocket.MessageBinary, slices.Repeat(meshtest.PCMTone(440, time.Second), 30)))
		return conn
	})
}
