package egress

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

const moveFrames = 100

// noiseVoice is encoded noise, whose position can be measured in every frame.
type noiseVoice struct {
	frames  []rotunda.Frame
	decoded [moveFrames][rotunda.FrameTicks]float32
}

func newNoiseVoice(t *testing.T, seed uint64, gain float32) *noiseVoice {
	enc, err1 := opus.NewEncoder(opus.EncoderConfig{Application: opus.LowDelay, Bitrate: 64_000, LossPercent: -1})
	dec, err2 := opus.NewDecoder()
	v, r, low := new(noiseVoice), rand.New(rand.NewPCG(seed, 0)), float32(0)
	for i := range moveFrames {
		x, b := v.decoded[i][:], make([]byte, opus.PacketMax)
		for j := range x {
			low = .7*low + gain*(r.Float32()-.5)
			x[j] = low
		}
		n, err3 := enc.Encode(x, b)
		_, err4 := dec.Decode(b[:n], x)
		if err := errors.Join(err1, err2, err3, err4); err != nil {
			t.Fatal(err)
		}
		origin := rotunda.Micros(start) + int64(i*20_000+r.IntN(200)-100) // ingest keeps adjusting the time of speech
		v.frames = append(v.frames, rotunda.Frame{Seq: rotunda.Seq(i + 1), Timestamp: uint32(i * len(x)), Origin: origin, Level: pcm.Level(x), Payload: b[:n]})
	}
	return v
}

// find returns the frame of the voice that x contains, or -1.
func (v *noiseVoice) find(x []float32) int {
	for i := range v.decoded {
		var product float32
		for j, y := range &v.decoded[i] {
			product += x[j] * y
		}
		if float64(product)/rotunda.FrameTicks > .4*math.Sqrt(pcm.Power(x)*pcm.Power(v.decoded[i][:])) {
			return i
		}
	}
	return -1
}

// testHome is a home's mixer and its paths. Its times are in milliseconds.
type testHome struct {
	from, until int
	up          []int // the delay from each speaker
	down        int   // the delay to the listener
}

type homeFrame struct {
	at    int
	epoch rotunda.Epoch
	rotunda.Frame
}

func (h testHome) run(epoch rotunda.Epoch, voices []*noiseVoice, interpreted bool) (out []homeFrame) {
	at, r := h.from, rand.New(rand.NewPCG(uint64(epoch), 0))
	m := mix.New(mix.Options{}, opus.Codecs(), rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
		f.Payload = bytes.Clone(f.Payload)
		if f.Sources.Len() > 0 { // a new home suppresses silence
			out = append(out, homeFrame{at + h.down + r.IntN(10), epoch, *f})
		}
	}))
	for i := range h.up {
		m.Add(rotunda.SSRC(i + 1))
	}
	if interpreted {
		m.AddInterpreter(1)
	}
	for ; at < h.until; at++ {
		now := start.Add(time.Duration(at) * ms)
		for i, delay := range h.up {
			if sent := at - delay; sent >= 0 && sent%20 == 0 {
				m.Push(now, rotunda.SSRC(i+1), &voices[i].frames[sent/20])
			}
		}
		for !m.Next().After(now) {
			m.Tick(now)
		}
	}
	return out
}

// A listener decodes the joined programs of two mixers. The main voice has the same position in every packet.
func TestHandoverKeepsTimeline(t *testing.T) {
	first, quieter, louder := newNoiseVoice(t, 1, .1), newNoiseVoice(t, 2, .06), newNoiseVoice(t, 3, .13)
	for name, c := range map[string]struct {
		old, next          testHome
		interpreted, fails bool
	}{
		"alone, longer path":    {old: testHome{up: []int{3}}, next: testHome{up: []int{20}, down: 10}},
		"alone, shorter path":   {old: testHome{up: []int{90}, down: 110}, next: testHome{up: []int{3}}},
		"overlap, longer path":  {old: testHome{up: []int{3, 48}, down: 140}, next: testHome{up: []int{95, 7}, down: 70}},
		"overlap, shorter path": {old: testHome{up: []int{95, 7}, down: 70}, next: testHome{up: []int{3, 48}}},
		"interpretation":        {old: testHome{up: []int{3, 48}, down: 140}, next: testHome{up: []int{95, 7}, down: 70}, interpreted: true},
		"failure, alone":        {old: testHome{up: []int{90}, down: 45}, next: testHome{up: []int{3}}, fails: true},
		"failure in an overlap": {old: testHome{up: []int{3, 48}}, next: testHome{up: []int{85, 7}, down: 70}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			voices := []*noiseVoice{first, quieter}
			if c.interpreted {
				voices[1] = louder
			}
			if c.old.until, c.next.from, c.next.until = 1800, 800, 20*moveFrames; c.fails {
				c.old.until = 550
			}
			frames := append(c.old.run(1, voices, c.interpreted), c.next.run(2, voices, c.interpreted)...)
			slices.SortStableFunc(frames, func(a, b homeFrame) int { return a.at - b.at })
			dec, err := opus.NewDecoder()
			if err != nil {
				t.Fatal(err)
			}
			var h Handover[rotunda.Epoch]
			program, x, offsets, previous := NewProgram(0, 0), make([]float32, rotunda.FrameTicks), map[int]int{}, -1
			for _, f := range frames {
				h.Frame(start.Add(time.Duration(f.at)*ms), f.epoch, f.epoch, &f.Frame, func(due time.Time, epoch rotunda.Epoch, f *rotunda.Frame) {
					p, drop := program.Frame(due, epoch, f)
					if _, err := dec.Decode(p.Payload, x); err != nil {
						t.Fatalf("drop %q: %v", drop, err)
					}
					if i := first.find(x); i >= 0 {
						if previous > 5 && i != previous+1 && !c.fails {
							t.Errorf("frame %d follows frame %d", i, previous)
						}
						offsets[int(p.Timestamp)-i*rotunda.FrameTicks]++
						previous = i
					}
				})
			}
			if len(offsets) != 1 || previous < moveFrames-10 || program.Epoch() != 2 {
				t.Errorf("got offsets %v up to frame %d of epoch %d, want one offset up to the end of epoch 2", offsets, previous, program.Epoch())
			}
		})
	}
}
