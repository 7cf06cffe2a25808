package ceiling_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/ceiling/ceilingtest"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/media/egress"
)

// A track on stage carries a loud frame, and then the start of a blast from another speaker or from the same speaker's next session.
func TestTrackThatChangesSpeakers(t *testing.T) {
	const pause = 25
	for seed := range uint64(4 * ceilingtest.Kinds * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 3))
		before, holder := ceilingtest.Blast(rng, int(seed), 1)
		after, blast := ceilingtest.Blast(rng, int(seed/ceilingtest.Kinds), 25)
		var group ceiling.Group
		var played [][]byte
		slots := egress.NewSlots(1, 0, 0)
		send := func(ssrc rotunda.SSRC, epoch rotunda.Epoch, f *rotunda.Frame) {
			if _, p, drop := slots.Frame(start, ssrc, epoch, f); drop == egress.None {
				played = append(played, bytes.Clone(p.Payload))
			}
		}
		send(1, 1, group.NewLimiter(1, "").Limit(start, measured(holder)[0]))
		next := rotunda.SSRC(1 + rng.IntN(2))
		if next != 1 {
			slots.Remove(1)
		}
		limiter := group.NewLimiter(next, "")
		for n, f := range measured(slices.Concat(slices.Repeat([][]byte{opus.Silence()}, pause), blast)) {
			if f = limiter.Limit(start, f); n >= pause {
				send(next, 2, f)
			}
		}
		if len(played) != 1+len(blast) {
			t.Fatalf("seed %d: the track has %d packets, want %d", seed, len(played), 1+len(blast))
		}
		if got := ceilingtest.Loudest(decode(played)[2*opus.FrameSamples:]); !got.Within(ceilingtest.Ceiling) {
			t.Errorf("seed %d, %s after %s: %v", seed, after, before, got)
		}
	}
}

// program collects a mixer's packets.
type program [][]byte

func (p *program) WriteFrame(f *rotunda.Frame) { *p = append(*p, bytes.Clone(f.Payload)) }

// mixed returns the program of some streams with true levels. A stream may start with nil packets, in place of which nothing is sent.
// A speaker is muted when their stream ends.
func mixed(options mix.Options, streams ...[][]byte) (out program) {
	var group ceiling.Group
	mixer := mix.New(options, opus.Codecs(), &out)
	var steps []func(n int, now time.Time)
	for i, packets := range streams {
		first := slices.IndexFunc(packets, func(p []byte) bool { return p != nil })
		ssrc, frames, audio := rotunda.SSRC(i), measured(packets[first:]), decode(packets[first:])
		limiter := group.NewLimiter(ssrc, "")
		mixer.Add(ssrc)
		steps = append(steps, func(n int, now time.Time) {
			if n -= first; n < 0 {
				return
			}
			if n >= len(frames) {
				mixer.Remove(ssrc)
				return
			}
			frames[n].Origin, frames[n].Level = rotunda.Micros(now), pcm.Level(audio[2*n*opus.FrameSamples:][:2*opus.FrameSamples])
			mixer.Push(now, ssrc, limiter.Limit(now, frames[n]))
		})
	}
	for n := range streams[len(streams)-1] {
		now := start.Add(time.Duration(n) * rotunda.FrameDuration)
		for _, step := range steps {
			step(n, now)
		}
		for at := now; at.Before(now.Add(rotunda.FrameDuration)); at = at.Add(time.Millisecond) {
			mixer.Tick(at)
		}
	}
	return out
}

// The program forwards one speaker's words or steady noise, and then the start of another's blast.
func TestProgramThatChangesSpeakers(t *testing.T) {
	const pause = 100
	words := speech(0, -20)
	for seed := range uint64(10 * ceilingtest.Kinds) {
		rng := rand.New(rand.NewPCG(seed, 4))
		name, blast := ceilingtest.Blast(rng, int(seed), 25)
		before, first := "speech", words[rng.IntN(40):][:pause+rng.IntN(2)]
		if rng.IntN(2) == 0 {
			level := -20 - 5*rng.IntN(6)
			hiss := make([]float32, (pause+rng.IntN(2)*len(blast))*opus.FrameSamples)
			for i := range hiss {
				hiss[i] = float32(rng.NormFloat64() * math.Pow(10, float64(level)/20))
			}
			before, first = fmt.Sprintf("noise at %d dBov", level), encode(celt, hiss)
		}
		got := ceilingtest.Loudest(decode(mixed(mix.Options{}, first, slices.Concat(slices.Repeat([][]byte{opus.Silence()}, pause), blast))))
		if !got.Within(ceilingtest.Together) || got.Momentary < -24 {
			t.Errorf("seed %d, %s after %s: %v", seed, name, before, got)
		}
	}
}

// A session starts within a blast, so its decoder's output rises for several frames. The program mixes the first of them, because
// another speaker has just been muted.
func TestProgramThatForwardsARisingBlast(t *testing.T) {
	const pause = 30
	hum := encode(celt, tone(300, .01, 1))[:pause]
	for seed := range uint64(20 * ceilingtest.Kinds) {
		name, blast := ceilingtest.Blast(rand.New(rand.NewPCG(seed, 5)), int(seed), 30)
		late := slices.Concat(make([][]byte, pause), blast[1:])
		if got := ceilingtest.Loudest(decode(mixed(mix.Options{Music: 128_000}, hum, late))); !got.Within(ceilingtest.Ceiling) || got.Momentary < -24 {
			t.Errorf("seed %d, %s: %v", seed, name, got)
		}
	}
}

// A stream has a tone in mono, and then the start of a faint one in stereo.
func TestStreamThatChangesToStereo(t *testing.T) {
	stereo := celt
	stereo.Stereo = true
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 7))
		hertz := 300 + 3000*rng.Float64()
		onset := slices.Concat(make([]float32, 5*opus.FrameSamples), tone(hertz, .005*float64(1+seed), 1)[:10*opus.FrameSamples])
		var group ceiling.Group
		var played [][]byte
		limiter := group.NewLimiter(1, "")
		for _, f := range measured(slices.Concat(encode(celt, tone(hertz, .1, 1)), encode(stereo, ceilingtest.Stereo(onset))[5:])) {
			played = append(played, bytes.Clone(limiter.Limit(start, f).Payload))
		}
		if got := ceilingtest.Loudest(decode(played)); !got.Within(ceilingtest.Ceiling) {
			t.Errorf("seed %d, %.0f Hz: %v", seed, hertz, got)
		}
	}
}

// reordered returns what is played of packets that arrive in the given order: live, and by a replay, which limits them in their own order.
func reordered(packets [][]byte, order []int) (live, replay [][]byte) {
	var meter ceiling.Meter
	limiter, frames := new(ceiling.Group).NewLimiter(1, ""), make([]*rotunda.Frame, len(packets))
	live = make([][]byte, len(packets))
	for _, n := range order {
		frames[n] = frame(n, packets[n])
		meter.Measure(frames[n])
		if f := limiter.Limit(start, frames[n]); f != nil {
			live[n] = bytes.Clone(f.Payload)
		}
	}
	limiter = new(ceiling.Group).NewLimiter(1, "")
	for _, f := range frames {
		replay = append(replay, bytes.Clone(limiter.Limit(start, f).Payload))
	}
	return live, replay
}

func inOrder(packets [][]byte) (order []int) {
	for n := range packets {
		order = append(order, n)
	}
	return order
}

// On a weak uplink, one packet in ten is resent and arrives up to 200 ms late.
func TestReorderedSpeechIsUnchanged(t *testing.T) {
	for seed := range uint64(6 * ceilingtest.Voices) {
		rng := rand.New(rand.NewPCG(seed, 9))
		audio := ceilingtest.Speech(int(seed)%ceilingtest.Voices, -20)
		packets := encode([]opus.EncoderConfig{browser, celt}[seed%2], audio[:min(len(audio), 3*pcm.Rate)])
		order := inOrder(packets)
		for n := len(order) - 12; n > 0; n-- {
			if rng.IntN(10) == 0 {
				order = slices.Insert(slices.Delete(order, n, n+1), n+1+rng.IntN(10), n)
			}
		}
		live, replay := reordered(packets, order)
		if !slices.EqualFunc(live, packets, bytes.Equal) || !slices.EqualFunc(replay, packets, bytes.Equal) {
			t.Errorf("seed %d: the speech was changed", seed)
		}
	}
}

// A stream has a tone, and then the start of a faint one that was encoded after silence. The frames arrive in an order in which silence
// precedes that start, but listeners and the replay restore their order.
func TestStreamThatIsReordered(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 8))
		hertz, pause := 300+3000*rng.Float64(), slices.Repeat([][]byte{opus.Silence()}, 20)
		onset := encode(celt, slices.Concat(make([]float32, 5*opus.FrameSamples), tone(hertz, .01+.1*rng.Float64(), 1)[:15*opus.FrameSamples]))[5:]
		loud := encode(celt, tone(hertz, .1, 1))[:1+rng.IntN(4)]
		packets, joint := slices.Concat(pause, loud, onset), len(pause)+len(loud)
		order := inOrder(packets)
		if seed%2 == 0 { // a frame of the pause arrives just before the start
			order = slices.Insert(slices.Delete(order, 15, 16), joint-1, 15)
		} else { // the tone arrives after the start, or after the frame that precedes it
			late := slices.Clone(order[len(pause):joint])
			if rng.IntN(2) == 0 {
				packets, order = slices.Insert(packets, joint, []byte{loud[0][0] &^ 3}), append(order, len(order))
			}
			order = slices.Insert(slices.Delete(order, len(pause), joint), len(pause)+1+rng.IntN(2)*rng.IntN(10), late...)
		}

		live, replay := reordered(packets, order)
		for name, played := range map[string][][]byte{"live": live, "replay": replay} {
			if got := ceilingtest.Loudest(decode(played)); !got.Within(ceilingtest.Ceiling) {
				t.Errorf("seed %d, %s, order %v: %v", seed, name, order[10:], got)
			}
		}
	}
}
