package mix

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus/packet"
)

// fuzzCodec is a fast codec that fails on request.
type fuzzCodec struct{ err *error }

func (c fuzzCodec) Decode([]byte, []float32) (int, error)     { return window, *c.err }
func (c fuzzCodec) DecodeLost([]byte, []float32) (int, error) { return window, *c.err }
func (fuzzCodec) Pitch() int                                  { return 0 }
func (c fuzzCodec) Conceal([]float32) (int, error)            { return window, *c.err }
func (c fuzzCodec) Encode(_ []float32, b []byte) (int, error) { return copy(b, silence), *c.err }
func (fuzzCodec) LowVoices(bool)                              {}
func (fuzzCodec) Independent(bool)                            {}
func (fuzzCodec) Delay() int                                  { return 120 }

// fuzzRoom drives a mixer and checks its program.
type fuzzRoom struct {
	*testing.T
	m       *Mixer
	now     time.Time
	inputs  [7]rotunda.Frame
	failure error
	jumped  bool            // an input's timestamps may contradict its sequence numbers, which ingest rules out
	program []rotunda.Frame // by sequence number
	burst   int             // frames since the last Push or Tick began
}

func (r *fuzzRoom) WriteFrame(f *rotunda.Frame) {
	if info, err := packet.Parse(f.Payload); err != nil || info.Ticks() != window {
		r.Fatalf("frame %d is not 20 ms of Opus: %x", f.Seq, f.Payload)
	}
	if r.burst++; r.burst > 2*len(r.inputs)*queueMax {
		r.Fatalf("one call has emitted %d frames", r.burst)
	}
	i, repeated := slices.BinarySearchFunc(r.program, f.Seq, func(o rotunda.Frame, seq rotunda.Seq) int { return int(o.Seq - seq) })
	switch {
	case r.jumped && f.Seq < r.m.seq: // a late frame keeps its own position
		return
	case repeated && f.Timestamp == r.program[i].Timestamp: // a duplicate, which the mesh drops
		return
	case i > 0 && int32(f.Timestamp-r.program[i-1].Timestamp) <= 0 && !f.IsKeepalive(r.program[i-1].Timestamp):
		r.Fatalf("frame %d at %d follows frame %d at %d", f.Seq, f.Timestamp, r.program[i-1].Seq, r.program[i-1].Timestamp)
	case repeated, i < len(r.program) && int32(r.program[i].Timestamp-f.Timestamp) <= 0:
		r.Fatalf("late frame %d at %d precedes frame %d at %d", f.Seq, f.Timestamp, r.program[i].Seq, r.program[i].Timestamp)
	}
	r.program = slices.Insert(r.program, i, *f)
}

func (r *fuzzRoom) wait(d time.Duration) {
	r.now = r.now.Add(d)
	for ticks := 0; !r.m.Next().After(r.now); ticks++ {
		if r.burst = 0; ticks > 100 {
			r.Fatal("Next stays in the past")
		}
		r.m.Tick(r.now)
	}
}

// push sends a speaker's next frame, whose payload and level depend on kind.
func (r *fuzzRoom) push(speaker int, kind byte) {
	payloads := [...][]byte{{9 << 3, 1, 2, 3}, {15 << 3, 1, 2, 3}, {31 << 3, 1, 2, 3}, {31<<3 | 4, 1, 2, 3}, {9 << 3}, {8 << 3, 1}, nil}
	f := &r.inputs[speaker]
	f.Seq, f.Timestamp, f.Level, f.Payload, r.burst = f.Seq+1, f.Timestamp+window, kind/2, payloads[int(kind)%len(payloads)], 0
	r.m.Push(r.now, rotunda.SSRC(speaker+1), f)
	for _, s := range r.m.speakers {
		if len(s.frames) > 2*queueMax {
			r.Fatalf("speaker %d holds %d frames", s.ssrc, len(s.frames))
		}
	}
}

func (r *fuzzRoom) step(op, who, arg byte) {
	speaker, signed := int(who)%len(r.inputs), int(int8(arg))
	f, ssrc := &r.inputs[speaker], rotunda.SSRC(speaker+1)
	switch op % 32 {
	case 0:
		r.m.Add(ssrc)
	case 1:
		r.m.AddInterpreter(ssrc)
	case 2:
		r.m.Remove(ssrc)
	case 3:
		r.m.Pause()
	case 4:
		r.m.SetOverloaded(arg%4 == 0)
	case 5:
		r.m.SetOptions(Options{ForwardMax: 100 * int(arg)})
	case 6:
		r.failure = []error{nil, errors.New("codec failure")}[arg%2]
	case 7:
		r.jumped = true
		f.Seq += rotunda.Seq(signed << (op / 32 * 8))
	case 8:
		r.jumped = true
		f.Timestamp += uint32(signed << (op / 32 * 4))
	case 9, 10, 11: // loss or reordering
		f.Seq, f.Timestamp = f.Seq+rotunda.Seq(signed/16), f.Timestamp+uint32(signed/16*window)
	case 12: // the timer is late
		r.now = r.now.Add(time.Duration(arg) * time.Millisecond << (op / 32))
	case 13:
		for range who {
			r.push(speaker, arg)
		}
	case 14, 15, 16, 17, 18:
		r.wait(time.Duration(arg) * time.Millisecond)
	default:
		r.push(speaker, arg)
	}
}

// FuzzMixer runs a script of three bytes for each step.
func FuzzMixer(f *testing.F) {
	for seed := range byte(20) {
		script := make([]byte, 300)
		_, _ = rand.NewChaCha8([32]byte{seed}).Read(script)
		f.Add(script)
	}
	f.Fuzz(func(t *testing.T, script []byte) {
		r := &fuzzRoom{T: t, now: time.Unix(1e9, 0)}
		r.m = New(Options{}, Codecs{
			NewDecoder: func(int) (Decoder, error) { return fuzzCodec{&r.failure}, r.failure },
			NewEncoder: func(int, int) (Encoder, error) { return fuzzCodec{&r.failure}, r.failure },
		}, r)
		for i := range r.inputs {
			r.m.Add(rotunda.SSRC(i + 1))
			r.inputs[i].Seq = 1000
		}
		for script = script[:min(len(script), 600)]; len(script) >= 3; script = script[3:] {
			r.step(script[0], script[1], script[2])
		}
		for range 10 {
			r.wait(100 * time.Millisecond)
		}
	})
}
