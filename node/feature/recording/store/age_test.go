package store

import (
	"io"
	"math"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/metrics"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
	"rotunda/node/media/egress"
	"rotunda/node/media/httpstream"
)

// agingRoom connects a mixer, a recorder and an HTTP broadcast as a home does, but on a clock that can skip ahead. A whole
// node cannot skip, because virtual time fires all of its periodic timers.
type agingRoom struct {
	*testing.T
	opened    time.Time
	skipped   atomic.Int64 // ns
	store     *Store
	mixer     *mix.Mixer
	program   *egress.Program
	broadcast *httpstream.Broadcast
}

func (r *agingRoom) now() time.Time     { return time.Now().Add(time.Duration(r.skipped.Load())) }
func (r *agingRoom) age() time.Duration { return r.now().Sub(r.opened) }

// WriteFrame receives the mixer's frames.
func (r *agingRoom) WriteFrame(f *rotunda.Frame) {
	if p, drop := r.program.Frame(r.now(), 1, f); drop == egress.None {
		r.broadcast.Program(r.now(), &p)
	}
}

// speaker returns a function that sends the next frame of a tone, numbered as in a session that is as old as the room.
func (r *agingRoom) speaker(ssrc rotunda.SSRC, hertz float64) func() {
	// The mixer's decoder outlives this encoder. With SILK, that mismatch would make a pure tone waver.
	enc, err := opus.NewEncoder(opus.EncoderConfig{Application: opus.LowDelay, LossPercent: -1})
	must(r.T, err)
	tone, samples, buf := pcm.Tone{Hertz: hertz, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	return func() {
		tone.Fill(samples)
		n, err := enc.Encode(samples, buf)
		must(r.T, err)
		seq := rotunda.Seq(r.age()/rotunda.FrameDuration) + 1
		p := segment.Packet{Seq: seq, Timestamp: uint32(seq) * rotunda.FrameTicks, Origin: r.now().UnixMicro(), Level: pcm.Level(samples), Payload: buf[:n]}
		r.store.Recorder(testRoom).Add(r.now(), segment.Track{SSRC: ssrc, Epoch: 1}, &p)
		r.mixer.Push(r.now(), ssrc, &rotunda.Frame{Seq: p.Seq, Timestamp: p.Timestamp, Origin: p.Origin, Level: p.Level, Payload: p.Payload})
	}
}

// run lets the speakers talk for the duration d.
func (r *agingRoom) run(d time.Duration, speakers ...func()) {
	for range d / rotunda.FrameDuration {
		for !r.mixer.Next().After(r.now()) {
			r.mixer.Tick(r.now())
		}
		for _, speak := range speakers {
			speak()
		}
		time.Sleep(rotunda.FrameDuration)
	}
	r.store.recorders.write(r.now(), false)
}

// longestTone returns the longest time for which a tone is audible without interruption.
func longestTone(audio []float32, hertz float64) (longest time.Duration) {
	for run := time.Duration(0); len(audio) >= rotunda.FrameTicks; audio = audio[rotunda.FrameTicks:] {
		if run += rotunda.FrameDuration; pcm.ToneAmplitude(audio[:rotunda.FrameTicks], hertz) < .1 {
			run = 0
		}
		longest = max(longest, run)
	}
	return longest
}

// One player and one recording last for a year. At each age, one speaker is forwarded and then mixed with a second one.
func TestRecordedRoomPlaysForAYear(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	ages := []time.Duration{
		time.Second,
		1 << 31 * time.Second / rotunda.ClockRate, // differences of timestamps change their sign
		1 << 32 * time.Second / rotunda.ClockRate, // timestamps wrap
		math.MaxInt64 / rotunda.ClockRate,         // 53 hours: the product of ticks and time.Second overflows
		30 * day,
		365 * day,
	}
	tones := func(i int) (first, second float64) { return float64(300 + 200*i), float64(1600 + 200*i) }
	synctest.Test(t, func(t *testing.T) {
		r := &agingRoom{T: t, opened: time.Now(), store: newMesh(t, "a").stores["a"], program: egress.NewProgram(0, 0), broadcast: httpstream.New(metrics.Discard())}
		r.mixer, r.broadcast.Now = mix.New(mix.Options{}, opus.Codecs(), r), r.now
		r.mixer.Add(1)
		r.mixer.Add(2)
		player, response := r.broadcast.Player(), httptest.NewRecorder()
		go player.Serve(t.Context(), response, httpstream.Plain)
		synctest.Wait()
		for i, age := range ages {
			r.skipped.Add(int64(age.Truncate(rotunda.FrameDuration) - time.Second - r.age()))
			first, second := tones(i)
			ada, bob := r.speaker(1, first), r.speaker(2, second)
			r.run(1500*time.Millisecond, ada)
			r.run(time.Second, ada, bob)
			r.run(2*rotunda.FrameDuration, r.speaker(1, 0), r.speaker(2, 0)) // silence, so that no concealment prolongs the tones
			r.run(time.Second)
		}
		player.Close()
		synctest.Wait()
		r.store.Stop(testRoom)
		r.store.recorders.write(r.now(), true)
		file, err := r.store.File(t.Context(), testRoom, "")
		must(t, err)
		defer file.Close()

		for name, ogg := range map[string]io.Reader{"listen.opus": response.Body, "the recording": file} {
			audio, err := opus.DecodeFile(ogg, 60*pcm.Rate)
			must(t, err)
			if got, played := rotunda.DurationOf(len(audio)), time.Since(r.opened); got > played {
				t.Errorf("%s lasts %v, want at most %v", name, got, played)
			}
			for i, age := range ages {
				first, second := tones(i)
				for hertz, want := range map[float64]time.Duration{first: 2500 * time.Millisecond, second: time.Second} {
					if got := longestTone(audio, hertz); (got - want).Abs() > 2*rotunda.FrameDuration {
						t.Errorf("at the age of %v, %s has %v of the %v Hz tone, want %v", age, name, got, hertz, want)
					}
				}
			}
		}
	})
}
