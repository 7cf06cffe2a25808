package tap

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/audiosocket"
)

var (
	origin  = time.Unix(1_800_000_000, 0)
	pcm48k  = audiosocket.Format{Encoding: audiosocket.PCM16, Rate: 48000}
	pcm16k  = audiosocket.Format{Encoding: audiosocket.PCM16, Rate: 16000}
	rawOpus = audiosocket.Format{Encoding: audiosocket.Opus, Rate: 48000}
	ada     = Speaker{"ada", 1, 1}
	bob     = Speaker{"bob", 2, 1}
	bot     = Speaker{"bot", 3, 1}
)

// tone is a second of a tone, as Opus packets.
type tone [][]byte

func encodeTone(t testing.TB, hertz float64) (packets tone) {
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		t.Fatal(err)
	}
	source, samples, b := pcm.Tone{Hertz: hertz, Amplitude: 0.3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	for range 50 {
		source.Fill(samples)
		n, err := enc.Encode(samples, b)
		if err != nil {
			t.Fatal(err)
		}
		packets = append(packets, bytes.Clone(b[:n]))
	}
	return packets
}

// packet returns the ith packet. Sequence numbers and timestamps wrap within the first second.
func (t tone) packet(i int) Packet {
	return Packet{Sequence: uint16(65520 + i), Timestamp: uint32((i - 20) * rotunda.FrameTicks), Payload: t[i%len(t)]}
}

func (t tone) frame(i int) *rotunda.Frame {
	return &rotunda.Frame{Seq: rotunda.Seq(i + 1), Timestamp: uint32(i * rotunda.FrameTicks), Level: 13, Payload: t[i%len(t)]}
}

// world is a Router with a virtual clock.
type world struct {
	*Router
	now time.Time
}

func newWorld() *world { return &world{NewRouter(origin), origin} }

// wait advances the clock, and calls Tick whenever the router asks for it.
func (w *world) wait(d time.Duration) {
	end := w.now.Add(d)
	for next := w.Tick(w.now); !next.IsZero() && !next.After(end); next = w.Tick(w.now) {
		if !next.After(w.now) {
			panic("Tick asks to be called in the past")
		}
		w.now = next
	}
	w.now = end
}

type recorder struct {
	Output
	chunks []*audiosocket.Chunk
}

func (w *world) record(f audiosocket.Format, from Source) *recorder {
	r := &recorder{Format: f}
	r.Sink = func(c *audiosocket.Chunk) { r.chunks = append(r.chunks, c) }
	w.Route(w.now, &r.Output, from)
	return r
}

func (r *recorder) samples(user rotunda.UserID) (x []float32) {
	for _, c := range r.chunks {
		for i := 0; c.User == user && i < len(c.Payload); i += 2 {
			x = append(x, float32(int16(binary.LittleEndian.Uint16(c.Payload[i:])))/32768)
		}
	}
	return x
}

// tones returns those of the test tones that the last half second of a stream at 48 kHz contains.
func (r *recorder) tones(user rotunda.UserID) (found []float64) {
	x := r.samples(user)
	for _, hertz := range []float64{440, 1000, 1500} {
		if len(x) > 0 && pcm.ToneAmplitude(x[max(0, len(x)-pcm.Rate/2):], hertz) > 0.05 {
			found = append(found, hertz)
		}
	}
	return found
}

func TestOutputsShareDecodingAndResampling(t *testing.T) {
	w, a := newWorld(), encodeTone(t, 440)
	var outputs []*recorder
	for _, f := range []audiosocket.Format{pcm16k, pcm16k, pcm16k, pcm48k, rawOpus} {
		outputs = append(outputs, w.record(f, Source{Kind: Program}))
	}
	for i := range 50 {
		w.PushProgram(w.now, a.packet(i))
		if got := len(outputs[0].chunks); got != i+1 {
			t.Fatalf("%d chunks directly after packet %d, want %d", got, i, i+1)
		}
		w.wait(rotunda.FrameDuration)
	}
	if got, want := w.TakeStats(), (Stats{Decoded: 50, Converted: 100}); got != want {
		t.Errorf("stats = %+v, want %+v", got, want)
	}
	if got := len(outputs[2].samples("")); got != 16000 || outputs[2].chunks[7] != outputs[0].chunks[7] {
		t.Errorf("%d samples at 16 kHz, want 16000 in chunks that are shared", got)
	}
	if got := outputs[3].tones(""); !slices.Equal(got, []float64{440}) {
		t.Errorf("tones = %v, want 440", got)
	}
	if !bytes.Equal(outputs[4].chunks[7].Payload, a[7]) {
		t.Error("the Opus output did not receive the original packet")
	}
	for _, o := range outputs[:4] {
		w.Route(w.now, &o.Output, Source{})
	}
	w.PushProgram(w.now, a.packet(50))
	if got := w.TakeStats(); got != (Stats{}) {
		t.Errorf("stats = %+v with only an Opus output, want no work", got)
	}
}

func TestReorderingAndLoss(t *testing.T) {
	w, a := newWorld(), encodeTone(t, 440)
	decoded, raw := w.record(pcm48k, Source{Kind: Program}), w.record(rawOpus, Source{Kind: Program})
	// Each row arrives 20 ms after the previous one. Packet 11 is reordered and duplicated, and 14 is too late.
	arrivals := [][]int{{0}, {1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}, {9}, {10}, {12}, {11, 11}, {13}, {}, {15}, {16}, {17}, {18, 14}, {19}}
	for _, row := range arrivals {
		for _, i := range row {
			w.PushProgram(w.now, a.packet(i))
		}
		w.wait(rotunda.FrameDuration)
	}
	want := slices.Delete(slices.Clone(a[:20]), 14, 15)
	if !slices.EqualFunc(raw.chunks, want, func(c *audiosocket.Chunk, b []byte) bool { return bytes.Equal(c.Payload, b) }) {
		t.Errorf("the Opus output received %d packets, want all but the late one, in order", len(raw.chunks))
	}
	x := decoded.samples("")
	if len(x) != 20*rotunda.FrameTicks {
		t.Fatalf("%d samples, want 20 frames", len(x))
	}
	if got := pcm.ToneAmplitude(x[14*rotunda.FrameTicks:15*rotunda.FrameTicks], 440); got < 0.1 {
		t.Errorf("the lost frame has amplitude %.3f, want it concealed", got)
	}
}

func TestMixAndSpeakersLeaveOutTheOwnVoice(t *testing.T) {
	w, a, b, c := newWorld(), encodeTone(t, 440), encodeTone(t, 1000), encodeTone(t, 1500)
	mixed, separate := w.record(pcm48k, Source{Mix, "bot"}), w.record(pcm48k, Source{Speakers, "bot"})
	check := func(r *recorder, user rotunda.UserID, want ...float64) {
		t.Helper()
		if got := r.tones(user); !slices.Equal(got, want) {
			t.Errorf("stream %q has the tones %v, want %v", user, got, want)
		}
	}
	for i := range 150 {
		if i == 60 {
			check(mixed, "", 440, 1000)
			check(separate, "bob", 1000)
			w.Remove("bob")
		}
		w.PushSpeaker(w.now, ada, a.frame(i))
		w.PushSpeaker(w.now, bot, c.frame(i))
		if i < 60 {
			w.PushSpeaker(w.now, bob, b.frame(i))
		}
		w.wait(rotunda.FrameDuration)
	}
	check(mixed, "", 440)
	check(separate, "ada", 440)
	check(separate, "bob")
	if n := len(separate.samples("bot")); n > 0 {
		t.Errorf("received %d samples of the own voice", n)
	}
	if got := len(separate.samples("bob")) / rotunda.FrameTicks; got < 105 || got > 115 || w.speakers["bob"] != nil {
		t.Errorf("a muted speaker's stream has %d frames, want 60 and a second of silence, and its state released", got)
	}
	for i := range 50 { // a new session numbers its frames from the start
		w.PushSpeaker(w.now, Speaker{"ada", 1, 2}, b.frame(i))
		w.wait(rotunda.FrameDuration)
	}
	check(mixed, "", 1000)
	check(separate, "ada", 1000)
}

// Whatever the pauses, stalls and losses, a mix has no holes and is as long as the time that has passed.
func TestMixFollowsTheClock(t *testing.T) {
	a := encodeTone(t, 440)
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		r := w.record(pcm48k, Source{Kind: Program})
		var sequence uint16
		var stalled []Packet
		for range rapid.IntRange(1, 6).Draw(t, "periods") {
			kind := rapid.SampledFrom([]string{"talk", "pause", "stall", "loss"}).Draw(t, "kind")
			for range rapid.IntRange(1, 30).Draw(t, "frames") {
				p := Packet{Sequence: sequence, Timestamp: uint32(w.now.Sub(origin) / rotunda.FrameDuration * rotunda.FrameTicks), Payload: a[sequence%50]}
				if kind != "pause" {
					sequence++
				}
				if kind == "talk" {
					w.PushProgram(w.now, p)
				} else if kind == "stall" {
					stalled = append(stalled, p)
				}
				w.wait(rotunda.FrameDuration)
			}
			for _, p := range stalled {
				w.PushProgram(w.now, p)
			}
			if len(stalled) > 0 { // a pause takes back the delay
				w.wait(time.Second)
			}
			stalled = nil
		}
		w.wait(time.Second)
		for i, c := range r.chunks {
			if c.Timestamp != uint32(i*rotunda.FrameTicks) || len(c.Payload) != 2*rotunda.FrameTicks {
				t.Fatalf("chunk %d has timestamp %d and %d bytes", i, c.Timestamp, len(c.Payload))
			}
		}
		if behind := w.now.Sub(origin) - time.Duration(len(r.chunks))*rotunda.FrameDuration; behind < 0 || behind > fillDelay {
			t.Fatalf("the stream is %v behind the clock", behind)
		}
	})
}

// A sender cannot make the outputs receive much more audio than it sends, whatever its numbers and payloads.
func TestArbitraryPacketsAreBounded(t *testing.T) {
	a := encodeTone(t, 440)
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		r := w.record(pcm48k, Source{Kind: Speakers})
		const packets = 20
		for i := range packets {
			f := a.frame(i)
			f.Seq += rotunda.Seq(rapid.OneOf(rapid.IntRange(0, 3), rapid.IntRange(0, 1<<16)).Draw(t, "skip"))
			f.Timestamp = rapid.OneOf(rapid.Just(f.Timestamp), rapid.Uint32()).Draw(t, "timestamp")
			f.Payload = rapid.OneOf(rapid.Just(f.Payload), rapid.SliceOfN(rapid.Byte(), 0, 4)).Draw(t, "payload")
			w.PushSpeaker(w.now, ada, f)
			w.wait(rotunda.FrameDuration)
		}
		w.wait(time.Minute)
		if most := packets*(2+concealMax) + 60; len(r.chunks) > most || !w.Tick(w.now).IsZero() {
			t.Fatalf("%d chunks, want at most %d and then no more work", len(r.chunks), most)
		}
	})
}

// BenchmarkFrame measures the work for 20 ms of a room in which two users speak.
func BenchmarkFrame(b *testing.B) {
	first, second := encodeTone(b, 440), encodeTone(b, 1000)
	for name, from := range map[string]Source{"program": {Kind: Program}, "speakers": {Kind: Speakers}, "mix": {Mix, "bot"}} {
		for _, outputs := range []int{1, 100} {
			b.Run(fmt.Sprintf("%s/%d", name, outputs), func(b *testing.B) {
				w := newWorld()
				for range outputs {
					w.Route(w.now, &Output{pcm16k, func(*audiosocket.Chunk) {}}, from)
				}
				for i := 0; b.Loop(); i++ {
					w.PushProgram(w.now, first.packet(i))
					w.PushSpeaker(w.now, ada, first.frame(i))
					w.PushSpeaker(w.now, bob, second.frame(i))
					w.wait(rotunda.FrameDuration)
				}
			})
		}
	}
}

// After a speaker stops, a mix waits once for a late packet. It then delivers silence at a steady rate, although the mixer
// emits a keepalive from time to time.
func TestSilenceAfterSpeechIsPaced(t *testing.T) {
	w, a := newWorld(), encodeTone(t, 440)
	var times []time.Time
	w.Route(w.now, &Output{Format: pcm16k, Sink: func(*audiosocket.Chunk) { times = append(times, w.now) }}, Source{Kind: Mix})
	for i := range 50 {
		w.PushSpeaker(w.now, Speaker{User: "ada", SSRC: 1, Epoch: 1}, a.frame(i))
		w.wait(rotunda.FrameDuration)
	}
	times = nil
	w.wait(5 * time.Second)
	if want := int((5*time.Second - fillDelay) / rotunda.FrameDuration); len(times) < want-2 || len(times) > want+2 {
		t.Fatalf("got %d chunks, want about %d", len(times), want)
	}
	for i := 2; i < len(times); i++ {
		if times[i].Sub(times[i-1]) > 2*rotunda.FrameDuration || times[i].Equal(times[i-2]) {
			t.Fatalf("chunks at %v, %v and %v, want a steady rate", times[i-2].Sub(origin), times[i-1].Sub(origin), times[i].Sub(origin))
		}
	}
}
