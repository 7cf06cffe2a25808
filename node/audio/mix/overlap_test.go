package mix_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/conversation"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// forwardedShare returns the share of the frames after from that are a talker's own packets.
func (h heard) forwardedShare(t *testing.T, from time.Duration, talkers ...talker) float64 {
	sent := map[string]bool{}
	for _, k := range talkers {
		for _, p := range k.packets(t) {
			sent[string(p)] = true
		}
	}
	forwarded, all := 0., 0.
	for i, f := range h.frames {
		if h.times[i] < from {
			continue
		}
		if all++; sent[string(f.Payload)] {
			forwarded++
		}
	}
	return forwarded / all
}

// withNoise adds white noise at -49 dBov, so that the pauses of speech are not silent.
func withNoise(x []float32) []float32 {
	random := rand.New(rand.NewPCG(1, 5))
	for i := range x {
		x[i] += .012 * (random.Float32() - .5)
	}
	return x
}

// Most of a conversation is forwarded, also if one microphone has steady noise, and all of it is heard.
func TestConversationIsMostlyForwarded(t *testing.T) {
	t.Parallel()
	const length = 16 * time.Second
	speech := withNoise(pcm.Speech(3, 10*pcm.Rate))
	for _, noise := range []bool{false, true} {
		var all []talker
		want := make([]float32, length/time.Second*pcm.Rate)
		for i, x := range (conversation.Scene{Speakers: 3, Noise: noise}).Tracks(speech) {
			k := talker{ssrc: rotunda.SSRC(1 + i), audio: x[:len(want)], dtx: !noise || i < 2, delay: jittery(5*time.Millisecond, 10*time.Millisecond, 0)}
			for j, v := range k.direct(t) {
				want[j] += v
			}
			all = append(all, k)
		}
		h := play(t, length+time.Second/5, mix.Options{}, all...)
		if share := h.forwardedShare(t, 5*time.Second, all...); share < .65 {
			t.Errorf("noise %v: %.0f %% of the frames are forwarded, want at least 65 %%", noise, 100*share)
		}
		if got := pcm.Compare(want, h.audio, pcm.Rate/5); got.Correlation < .75 || got.Missing > .001 {
			t.Errorf("noise %v: the program differs from the sum of the speakers: %+v", noise, got)
		}
	}
}

// A second speaker interjects at random moments. Each interjection is heard from its start to its end, however soon it
// follows the return to forwarding.
func TestInterjectionsAreNotClipped(t *testing.T) {
	t.Parallel()
	const hertz, amplitude, step = 1900, .25, pcm.Rate / 200
	ada := talker{ssrc: 1, audio: withNoise(pcm.Speech(4, 8*pcm.Rate))}
	for i := range ada.audio {
		ada.audio[i] /= 4 // so that her formants are not taken for the tone
	}
	for seed := range amount(uint64(6), 2) {
		random := rand.New(rand.NewPCG(seed, 9))
		between := func(least, most int) time.Duration {
			return time.Duration(least+random.IntN(most-least)) * time.Millisecond
		}
		var lengths []time.Duration
		audio := make([]float32, pcm.Rate)
		for len(audio) < 6*pcm.Rate {
			lengths = append(lengths, between(60, 500))
			audio = slices.Concat(audio, tone(hertz, amplitude, lengths[len(lengths)-1]), tone(hertz, 0, between(200, 900)))
		}
		ada.delay = jittery(0, between(1, 60), 0)
		h := play(t, 8*time.Second, mix.Options{}, ada, talker{ssrc: 2, audio: audio, dtx: seed%2 == 0, delay: jittery(0, between(1, 60), 0)})
		var got []time.Duration
		for at, last := 0, -pcm.Rate; at+step <= len(h.audio); at += step {
			if pcm.ToneAmplitude(h.audio[at:at+step], hertz) < amplitude/3 {
				continue
			}
			if at-last > pcm.Rate/10 {
				got = append(got, 0)
			}
			got[len(got)-1], last = got[len(got)-1]+5*time.Millisecond, at
		}
		if len(got) != len(lengths) {
			t.Fatalf("seed %d: heard %v, want %v", seed, got, lengths)
		}
		for i := range got {
			if got[i] < lengths[i]-10*time.Millisecond {
				t.Errorf("seed %d: interjection %d lasts %v, want %v", seed, i, got[i], lengths[i])
			}
		}
	}
}

// A speaker counts as active for a while after their voice ends, but their silent packets are not decoded. The voice is
// heard to its end, and again from its start when it returns.
func TestSilenceAfterAVoiceIsNotDecoded(t *testing.T) {
	t.Parallel()
	const word, gap, words = 200 * time.Millisecond, 300 * time.Millisecond, 4
	bob := talker{ssrc: 2}
	for range words {
		bob.audio = slices.Concat(bob.audio, tone(1900, .25, word), tone(1900, 0, gap))
	}
	h := play(t, words*(word+gap), mix.Options{}, talker{ssrc: 1, audio: tone(400, .1, words*(word+gap))}, bob)
	// All of the first speaker's packets are decoded, and two more than each word of the second.
	if got, most := h.mixer.Stats().Decoded, uint64(words*((2*word+gap)/rotunda.FrameDuration+2)); got > most {
		t.Errorf("%d packets were decoded, want at most %d", got, most)
	}
	var heard time.Duration
	for piece := range slices.Chunk(h.audio, pcm.Rate/200) {
		if pcm.ToneAmplitude(piece, 1900) > .25/3 {
			heard += 5 * time.Millisecond
		}
	}
	if want := words * word; heard < want-rotunda.FrameDuration {
		t.Errorf("the words last %v in the program, want %v", heard, want)
	}
}

// Steady noise stops counting as a voice after two seconds. A steady sound that is loud, or coded as music, never does.
func TestSteadyNoiseIsNotAVoice(t *testing.T) {
	t.Parallel()
	const hybrid, celt, stereo = 0x78, 0xf8, 0x7c
	for _, c := range []struct {
		name       string
		toc, level byte
		swing      int
		voice      bool
	}{
		{"a fan", hybrid, 45, 2, false}, {"a loud tone", hybrid, 35, 0, true}, {"a whisper", hybrid, 42, 10, true},
		{"a quiet note", celt, 45, 0, true}, {"quiet stereo", stereo, 45, 0, true},
	} {
		m := tap(mix.Options{}, mix.Codecs{})
		m.Add(1)
		push := func(i int, level byte) bool {
			f := rotunda.Frame{Seq: rotunda.Seq(1 + i), Timestamp: uint32(i * frame), Level: level, Payload: []byte{c.toc, 1, 2, 3}}
			m.Push(start.Add(time.Duration(i)*rotunda.FrameDuration), 1, &f)
			return len(m.sources) == 1
		}
		for i := range 150 {
			if got := push(i, c.level+byte(i/5%2*c.swing)); i < 99 && !got || i > 125 && got != c.voice {
				t.Fatalf("%s: packet %d counts as a voice: %v", c.name, i, got)
			}
		}
		if !push(150, 40) || len(m.frames) != 151 {
			t.Errorf("%s: speech is not detected, or only %d of 151 packets were forwarded", c.name, len(m.frames))
		}
	}
}

// On a path with much jitter, overlaps do not put the program ahead of the clock.
func TestOverlapsDoNotMakeTheProgramDrift(t *testing.T) {
	t.Parallel()
	const length = 20 * time.Second
	var interjections []float32
	for range length / (2 * time.Second) {
		interjections = slices.Concat(interjections, tone(900, 0, 1700*time.Millisecond), tone(900, .1, 300*time.Millisecond))
	}
	ada := talker{ssrc: 1, audio: withNoise(pcm.Speech(7, len(interjections))), delay: jittery(0, 80*time.Millisecond, 0)}
	h := play(t, length, mix.Options{}, ada, talker{ssrc: 2, audio: interjections, dtx: true})
	for i, f := range h.frames {
		if lead := time.Duration(f.Timestamp)*time.Second/pcm.Rate - h.times[i]; lead > 100*time.Millisecond {
			t.Fatalf("at %v the program is %v ahead of the clock", h.times[i], lead)
		}
	}
	if share := h.forwardedShare(t, 0, ada); share < .5 {
		t.Errorf("%.0f %% of the frames are forwarded, want at least half", 100*share)
	}
}

// Remarks that follow each other closely do not make the program switch to forwarding between them.
func TestCrosstalkStaysMixed(t *testing.T) {
	t.Parallel()
	const length = 5 * time.Second
	ada := talker{ssrc: 1, audio: withNoise(pcm.Speech(4, 5*pcm.Rate))}
	remark := slices.Concat(tone(1900, .1, 500*time.Millisecond), tone(1900, 0, 500*time.Millisecond))
	bob := talker{ssrc: 2, audio: slices.Repeat(remark, 5)}
	if share := play(t, length, mix.Options{}, ada, bob).forwardedShare(t, 2*time.Second, ada, bob); share > 0 {
		t.Errorf("%.0f %% of the frames are forwarded, want none", 100*share)
	}
}

// lowVoiceCounter counts the frames that are encoded as low voices.
type lowVoiceCounter struct {
	mix.Encoder
	frames *uint64
}

func (c lowVoiceCounter) LowVoices(yes bool) {
	if c.Encoder.LowVoices(yes); yes {
		*c.frames++
	}
}

// The encoder keeps its pitch filter while any voice in the mix is high, and in crosstalk.
func TestOnlyLowVoicesAreEncodedCheaply(t *testing.T) {
	t.Parallel()
	const length = time.Second
	vowel := func(hertz float64) []float32 {
		x := make([]float32, pcm.Rate)
		for harmonic := 1.; harmonic <= 8; harmonic++ {
			for i, v := range tone(harmonic*hertz, .1/harmonic, length) {
				x[i] += v
			}
		}
		return x
	}
	for second, want := range map[float64]bool{120: true, 210: false} {
		var low uint64
		codecs := opus.Codecs()
		codecs.NewEncoder = func(channels, bitrate int) (mix.Encoder, error) {
			encoder, err := opus.Codecs().NewEncoder(channels, bitrate)
			return lowVoiceCounter{encoder, &low}, err
		}
		h := playOn(t, tap(mix.Options{}, codecs), length, talker{ssrc: 1, audio: vowel(100)}, talker{ssrc: 2, audio: vowel(second)})
		if mixed := h.mixer.Stats().Mixed; mixed < 45 || want && (low < 35 || low > 40) || !want && low > 2 {
			t.Errorf("100 and %v Hz: %d of %d frames were encoded as low voices", second, low, mixed)
		}
	}
}
