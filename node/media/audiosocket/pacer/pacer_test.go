package pacer

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"rotunda/node/audio/pcm"
)

const frame = 20 * time.Millisecond

var epoch = time.Unix(1e9, 0)

// bench drives a Pacer in virtual time and records its output.
type bench struct {
	Pacer
	now        time.Duration
	audio      []float32
	times      []time.Duration // of each frame
	timestamps []uint32
	marks      []Mark
	markTimes  []time.Duration
}

// wait calls Pop at the times that the pacer asks for, until d has passed.
func (b *bench) wait(d time.Duration) {
	for end := b.now + d; ; {
		for out, ok := b.Pop(epoch.Add(b.now)); ok; out, ok = b.Pop(epoch.Add(b.now)) {
			if out.Mark != nil {
				b.marks, b.markTimes = append(b.marks, *out.Mark), append(b.markTimes, b.now)
				continue
			}
			b.audio, b.times, b.timestamps = append(b.audio, out.Samples...), append(b.times, b.now), append(b.timestamps, out.Timestamp)
		}
		at, ok := b.NextTimeout()
		if !ok || at.After(epoch.Add(end)) {
			b.now = end
			return
		}
		if at.Sub(epoch) <= b.now {
			panic("NextTimeout is not in the future after Pop has returned false")
		}
		b.now = at.Sub(epoch)
	}
}

func (b *bench) push(x []float32, rate int) {
	if err := b.PushSamples(epoch.Add(b.now), x, rate); err != nil {
		panic(err)
	}
}

func sine(rate int, d time.Duration) []float32 {
	x := make([]float32, int(d*time.Duration(rate)/time.Second))
	for i := range x {
		x[i] = float32(.5 * math.Sin(2*math.Pi*1000*float64(i)/float64(rate)))
	}
	return x
}

// distortion returns the power of everything but a 1 kHz sine of amplitude 0.5, relative to that sine, in dB. x must hold
// whole periods.
func distortion(x []float32) float64 {
	var re, im, rest float64
	for i, v := range x {
		s, c := math.Sincos(2 * math.Pi * float64(i) / 48)
		re, im = re+float64(v)*c, im+float64(v)*s
	}
	phase := math.Atan2(re, im)
	for i, v := range x {
		rest += math.Pow(float64(v)-.5*math.Sin(2*math.Pi*float64(i)/48+phase), 2)
	}
	return 10 * math.Log10(rest/float64(len(x))/.125)
}

func TestBurstIsPacedAndResampled(t *testing.T) {
	for _, rate := range []int{8000, 11025, 16000, 22050, 24000, 44100, 47999, 48000} {
		var b bench
		for chunk := range slices.Chunk(sine(rate, 1005*time.Millisecond), 333) {
			b.push(chunk, rate)
			_ = b.PushMark(Mark{})
		}
		b.wait(2 * time.Second)
		if len(b.times) != 51+hangoverFrames {
			t.Fatalf("%d Hz: got %d frames, want %d", rate, len(b.times), 51+hangoverFrames)
		}
		for i, at := range b.times[:50] {
			if at != time.Duration(i)*frame || b.timestamps[i] != uint32(i*960) {
				t.Fatalf("%d Hz: frame %d left at %v with timestamp %d", rate, i, at, b.timestamps[i])
			}
		}
		if d := distortion(b.audio[960:48000]); d > -60 {
			t.Errorf("%d Hz: distortion = %.1f dB, want at most -60", rate, d)
		}
		if tail, padding := pcm.Power(b.audio[48000:48240]), pcm.Power(b.audio[51*960-paddingMin:]); tail < .1 || padding != 0 {
			t.Errorf("%d Hz: the tail has power %g and the padding %g, want audio and silence", rate, tail, padding)
		}
		if last := b.markTimes[len(b.markTimes)-1]; last != 51*frame {
			t.Errorf("%d Hz: the last mark came at %v, want %v", rate, last, 51*frame)
		}
	}
}

func TestLiveSourceHasNoGapsAndNoGrowingDelay(t *testing.T) {
	for _, c := range []struct{ rate, chunk int }{{16000, 320}, {16000, 160}, {16000, 2048}, {22050, 441}, {44100, 1024}, {48000, 128}, {8000, 800}} {
		var b bench
		for chunk := range slices.Chunk(sine(c.rate, 3*time.Second), c.chunk) {
			b.push(chunk, c.rate)
			_ = b.PushMark(Mark{})
			b.wait(time.Duration(len(chunk)) * time.Second / time.Duration(c.rate))
		}
		if len(b.times) < 149 {
			t.Fatalf("%+v: %d frames left in 3 s", c, len(b.times))
		}
		if d := distortion(b.audio[960 : 149*960]); d > -60 || b.timestamps[148] != 148*960 {
			t.Errorf("%+v: distortion = %.1f dB, timestamp = %d; want continuous audio", c, d, b.timestamps[148])
		}
		if c.chunk*50 >= c.rate && b.times[0] != 0 {
			t.Errorf("%+v: the first frame left after %v, want at once", c, b.times[0])
		}
	}
}

func TestShortSoundIsPadded(t *testing.T) {
	var b bench
	b.push(sine(24000, 5*time.Millisecond), 24000)
	b.wait(time.Second)
	if !slices.Equal(b.times, []time.Duration{tailWait, tailWait + frame, tailWait + 2*frame}) || pcm.Power(b.audio[:960]) < .02 {
		t.Errorf("frames at %v with power %g, want the sound at %v", b.times, pcm.Power(b.audio), tailWait)
	}
}

func TestStallLosesNoAudio(t *testing.T) {
	var b bench
	b.push(sine(48000, time.Second), 48000)
	b.wait(0)
	b.now += 500 * time.Millisecond
	b.wait(0)
	if !slices.Equal(b.timestamps, []uint32{0, 25 * 960}) {
		t.Errorf("timestamps = %v, want one frame after the stall, with a jump", b.timestamps)
	}
	b.wait(time.Second)
	if d := distortion(b.audio[:48000]); d > -60 {
		t.Errorf("distortion = %.1f dB, want complete audio", d)
	}
}

func TestClearFadesOut(t *testing.T) {
	var b bench
	b.push(sine(48000, 2*frame), 48000)
	_ = b.PushMark(Mark{Name: "played"})
	b.push(sine(48000, time.Second), 48000)
	_ = b.PushMark(Mark{Name: "dropped"})
	b.wait(30 * time.Millisecond)
	marks, unmarked := b.Clear()
	if want := []Mark{{"played", false}, {"dropped", true}}; !slices.Equal(marks, want) || unmarked {
		t.Errorf("Clear = %v, %t; want %v, false", marks, unmarked, want)
	}
	b.wait(time.Second)
	if len(b.times) != 3+hangoverFrames || pcm.Power(b.audio[1920:2000]) < .05 || pcm.Power(b.audio[1920+fadeSamples:]) != 0 {
		t.Errorf("got frames at %v, want two, one that fades out, and silence", b.times)
	}
}

func TestQueueIsBounded(t *testing.T) {
	second := make([]float32, 8000)
	for name, c := range map[string]struct {
		push func(p *Pacer, i int) error
		fits int
		want error
	}{
		"samples": {func(p *Pacer, _ int) error { return p.PushSamples(epoch, second, 8000) }, 180, ErrAudioFull},
		"packets": {func(p *Pacer, _ int) error { return p.PushPacket([]byte{1}) }, 9000, ErrAudioFull},
		"marks":   {func(p *Pacer, _ int) error { return p.PushMark(Mark{}) }, MarksMax, ErrMarksFull},
		"rates":   {func(p *Pacer, i int) error { return p.PushSamples(epoch, second[:1], 8000<<(i%2)) }, itemsMax, ErrAudioFull},
	} {
		var p Pacer
		for range 2 {
			for i := range c.fits {
				if err := c.push(&p, i); err != nil {
					t.Fatalf("%s: push %d: %v", name, i, err)
				}
			}
			if err := c.push(&p, 0); !errors.Is(err, c.want) {
				t.Errorf("%s: push into a full queue = %v, want %v", name, err, c.want)
			}
			p.Clear()
		}
	}
}

// TestRandomInput checks pacing, the order and timing of marks, and that no audio is lost or invented. The audio is a
// constant, so the sum of the output measures how much of it has been played.
func TestRandomInput(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var b bench
		var pushed, slack, lowerBound float64 // in samples at 48 kHz
		var before []float64                  // for each mark, the audio before it since the last Clear
		var from []int                        // for each mark, the number of frames before the last Clear
		var cleared int
		mayClear := rapid.Bool().Draw(t, "mayClear")
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			switch step := rapid.IntRange(0, 9).Draw(t, "step"); {
			case step < 4:
				rate := rapid.SampledFrom([]int{8000, 22050, 22050, 48000}).Draw(t, "rate")
				n := rapid.IntRange(1, 5000).Draw(t, "samples")
				b.push(slices.Repeat([]float32{.5}, n), rate)
				pushed += float64(n) * 48000 / float64(rate)
				lowerBound += float64(n) * 48000 / float64(rate)
				slack += 4 // the resampler's ripple at both ends
			case step < 6:
				_ = b.PushMark(Mark{Name: strconv.Itoa(len(before))})
				before, from = append(before, lowerBound), append(from, cleared)
			case step == 6 && mayClear:
				marks, _ := b.Clear()
				b.marks, b.markTimes = append(b.marks, marks...), append(b.markTimes, slices.Repeat([]time.Duration{b.now + frame}, len(marks))...)
				cleared, lowerBound = len(b.times), 0
				if b.wait(time.Second); len(b.times) > cleared+1+hangoverFrames || played(b.audio[min(len(b.audio), cleared*960+fadeSamples):]) != 0 {
					t.Fatalf("%d frames after Clear, want only the fade-out and the hangover", len(b.times)-cleared)
				}
			default:
				b.wait(time.Duration(rapid.IntRange(0, 300).Draw(t, "ms")) * time.Millisecond)
			}
		}
		b.wait(time.Minute)
		if _, ok := b.NextTimeout(); ok || b.queued != 0 || b.Pacer.marks != 0 {
			t.Fatalf("the pacer is not empty: %v of audio, %d marks", b.queued, b.Pacer.marks)
		}
		if got := played(b.audio); got > pushed+slack || got < lowerBound-slack {
			t.Fatalf("played %.1f samples, want %.1f to %.1f", got, lowerBound, pushed)
		}
		checkSchedule(t, &b)
		if len(b.marks) != len(before) {
			t.Fatalf("got %d marks, want %d", len(b.marks), len(before))
		}
		for i, m := range b.marks {
			sent, _ := slices.BinarySearch(b.times, b.markTimes[i]+1)
			if got := played(b.audio[from[i]*960 : sent*960]); m.Name != strconv.Itoa(i) || !m.Cleared && got < before[i]-slack || m.Cleared && !mayClear {
				t.Fatalf("mark %d is %+v after %.1f samples, want at least %.1f", i, m, got, before[i])
			}
		}
	})
}

func played(x []float32) (samples float64) {
	for _, v := range x {
		samples += 2 * float64(v)
	}
	return samples
}

// checkSchedule checks that timestamps increase by whole frames, and that no frame is ahead of the clock or far behind it.
func checkSchedule(t *rapid.T, b *bench) {
	for i, timestamp := range b.timestamps {
		if timestamp%960 != 0 || i > 0 && timestamp <= b.timestamps[i-1] {
			t.Fatalf("timestamps = %v", b.timestamps[:i+1])
		}
		if late := b.times[i] - b.times[0] - time.Duration(timestamp/960)*frame; late < -frame/2 || late > lateMax+frame/2 {
			t.Fatalf("frame %d is %v behind its timestamp", i, late)
		}
	}
}
