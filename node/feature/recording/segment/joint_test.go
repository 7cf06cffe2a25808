package segment_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

// joint is the time after began at which a cell starts.
const joint = 13 * time.Second

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// decodeReplay writes the program as an Ogg file and decodes that.
func decodeReplay(t *testing.T, sources ...segment.Source) []float32 {
	t.Helper()
	var file bytes.Buffer
	w, err := opus.NewWriter(&file)
	check(t, err)
	_, err = play(sources, opus.Codecs(), func(at time.Time, f *rotunda.Frame) error {
		return w.Write(uint32(segment.TicksOf(at.UnixMicro())), f.Payload)
	})
	check(t, err)
	check(t, w.Close())
	audio, err := opus.DecodeFile(&file, 60*pcm.Rate)
	check(t, err)
	return audio
}

// decodePackets decodes consecutive packets as a file's player would.
func decodePackets(t *testing.T, packets []segment.Packet) (audio []float32) {
	t.Helper()
	dec, err := opus.NewDecoder()
	check(t, err)
	buf := make([]float32, opus.SamplesMax)
	for _, p := range packets {
		n, err := dec.Decode(p.Payload, buf)
		check(t, err)
		audio = append(audio, buf[:n]...)
	}
	return audio[opus.Lookahead:]
}

func changed(packets []segment.Packet, change func(i int, p *segment.Packet)) []segment.Packet {
	packets = slices.Clone(packets)
	for i := range packets {
		change(i, &packets[i])
	}
	return packets
}

// Two sources overlap across a joint. Every 5 ms of the replay equals their sum, so it has no shift, dropout or click.
func TestReplayMatchesSourcesAcrossJoint(t *testing.T) {
	const before = 3 * time.Second
	// The first source prevents a cut in a pause. Neither period divides a frame.
	ada, bob := tone(t, 233, joint-before, before+10*time.Second), tone(t, 617, joint-before, before+time.Second)
	first, second, random := decodePackets(t, ada), decodePackets(t, bob), rand.New(rand.NewPCG(1, 2))
	interpreter := sourceOf(2, 1, bob)
	interpreter.Label = "es_1"
	drifting := changed(bob, func(i int, p *segment.Packet) { p.Origin += 9900 + int64(i) })
	var long []segment.Packet // 40 ms each, without levels
	for pair := range slices.Chunk(bob, 2) {
		a, b := pair[0].Payload, pair[1].Payload
		long = append(long, segment.Packet{
			Seq: pair[1].Seq / 2, Timestamp: pair[0].Timestamp, Origin: pair[1].Origin, Level: rotunda.LevelUnknown,
			Payload: slices.Concat([]byte{a[0] | 2, byte(len(a) - 1)}, a[1:], b[1:]),
		})
	}
	for name, others := range map[string][]segment.Source{
		"between two slots": {sourceOf(2, 1, drifting)},
		"two homes":         {sourceOf(2, 1, bob[:140]), sourceOf(2, 1, bob[120:])},
		"new session": {sourceOf(2, 1, drifting[:130]), sourceOf(2, 2, changed(drifting[130:], func(_ int, p *segment.Packet) {
			p.Seq, p.Timestamp, p.Origin = p.Seq-130, p.Timestamp+123_456, p.Origin+7000
		}))},
		"arrival times and uneven timestamps": {sourceOf(2, 1, changed(bob, func(_ int, p *segment.Packet) {
			p.Origin, p.Timestamp = p.Origin+random.Int64N(120_000), p.Timestamp+random.Uint32N(100)
		}))},
		"long packets": {sourceOf(2, 1, long)},
		"interpreter":  {interpreter},
	} {
		t.Run(name, func(t *testing.T) {
			gain := float32(1)
			if others[0].Label != "" {
				gain = .16
			}
			got := decodeReplay(t, append(others, sourceOf(1, 1, ada))...)
			worst, where := math.Inf(1), 0
			for at := pcm.Rate; at < len(second)-pcm.Rate/10; at += 240 {
				var want, diff [240]float32
				for i := range want {
					want[i] = gain*first[at+i] + second[at+i]
					diff[i] = got[at+i] - want[i]
				}
				if ratio := 10 * math.Log10(pcm.Power(want[:])/pcm.Power(diff[:])); ratio < worst {
					worst, where = ratio, at
				}
			}
			if t.Logf("the error is at least %.1f dB below the signal, %v from the joint", worst, rotunda.DurationOf(where)-before); worst < 20 {
				t.Error("want 20 dB")
			}
		})
	}
}

// A drifting track stays near the clock. It moves only in pauses if it has any, and a premixer that starts later finds the same spans.
func TestDriftIsCorrectedInPauses(t *testing.T) {
	for _, c := range []struct {
		ppm    int64
		pauses bool
	}{{200, true}, {-200, true}, {100, false}, {-100, false}} {
		packets := changed(make([]segment.Packet, 10*3000), func(i int, p *segment.Packet) {
			at := int64(i) * 20_000
			p.Seq, p.Timestamp, p.Origin = rotunda.Seq(i+1), uint32(i*rotunda.FrameTicks), began.UnixMicro()+at+at*c.ppm/1e6
			if p.Level, p.Payload = 20, binary.BigEndian.AppendUint32([]byte{0xf8}, uint32(i)); c.pauses && i%700 >= 660 {
				p.Level = 60
			}
		})
		var sources []segment.Source
		for minute := range slices.Chunk(packets, 3000) {
			sources = append(sources, sourceOf(1, 1, minute))
		}
		moves, last, offset := 0, 0, time.Duration(0)
		_, err := play(sources, opus.Codecs(), func(at time.Time, f *rotunda.Frame) error {
			if f.Level != 20 {
				return nil
			}
			last = int(binary.BigEndian.Uint32(f.Payload[1:]))
			if off := at.Sub(time.UnixMicro(packets[last].Origin)); off.Abs() > 25*time.Millisecond {
				t.Fatalf("%+v: packet %d is %v from its time", c, last, off)
			}
			now := at.Sub(began) - time.Duration(last)*rotunda.FrameDuration
			if now != offset && last%700 != 0 {
				moves++
			}
			offset = now
			return nil
		})
		if err != nil || last != len(packets)-1 || moves > 3 || c.pauses && moves > 0 {
			t.Errorf("%+v: %d moves within sound, last packet %d, error %v", c, moves, last, err)
		}
		spans := segment.NewSpans(sources, 0)
		for span, ok := spans.Next(); ok && c.pauses; span, ok = spans.Next() {
			if late, _ := segment.NewSpans(sources, span.Cell).Next(); late.Digest() != span.Digest() {
				t.Errorf("%+v: the span at %v depends on where reading starts", c, span.Cell.Time())
			}
		}
	}
}

// A lone source is not re-encoded, even above the bitrate that a live room forwards.
func TestLoneSourceKeepsItsBitrate(t *testing.T) {
	payload, forwarded := append([]byte{0xfc}, make([]byte, 900)...), 0
	packets := changed(make([]segment.Packet, 1500), func(i int, p *segment.Packet) {
		*p = segment.Packet{Seq: rotunda.Seq(i + 1), Timestamp: uint32(i * rotunda.FrameTicks), Origin: began.UnixMicro() + int64(i)*20_000, Payload: payload}
	})
	_, err := play([]segment.Source{sourceOf(1, 1, packets)}, opus.Codecs(), func(_ time.Time, f *rotunda.Frame) error {
		if bytes.Equal(f.Payload, payload) {
			forwarded++
		}
		return nil
	})
	if err != nil || forwarded != len(packets) {
		t.Errorf("%d of %d packets are unchanged, error %v", forwarded, len(packets), err)
	}
}

// A soft start of a turn is played, after DTX and after steady silence.
func TestSoftOnsetIsKept(t *testing.T) {
	ada, said := tone(t, 233, 0, 3*time.Second), tone(t, 617, 0, 4*time.Second)
	const onset = 165
	for _, silence := range [][]byte{{0xf8}, {0xf8, 0xff, 0xfe}} {
		bob, played := changed(said, func(i int, p *segment.Packet) {
			if p.Level = 47; i < onset {
				p.Level, p.Payload = 93, silence
			}
		}), 0
		_, err := play([]segment.Source{sourceOf(1, 1, ada), sourceOf(2, 1, bob)}, opus.Codecs(), func(_ time.Time, f *rotunda.Frame) error {
			if f.Sources.Len() > 0 && f.Sources.At(0) == 2 {
				played++
			}
			return nil
		})
		if err != nil || played != len(bob)-onset {
			t.Errorf("after %x: %d of %d frames are played, error %v", silence, played, len(bob)-onset, err)
		}
	}
}
