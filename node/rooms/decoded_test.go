package rooms

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/ceiling"
	"rotunda/node/audio/mix"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// mixMeasured mixes two measured voices, of which the second loses one packet. It returns the decoded program and the mixer's counts.
func mixMeasured(t *testing.T, cached bool) (audio []float32, stats mix.Stats) {
	t.Helper()
	const frames, lost = 100, 50
	var cache decodedCache
	mics := []*mic{{user: "ada", meter: new(ceiling.Meter), decoded: &cache}, {user: "bob", meter: new(ceiling.Meter), decoded: &cache}}
	codecs := opus.Codecs()
	if cached {
		codecs.Cached = func(speaker rotunda.SSRC, packet []byte, loudness uint8, samples []float32) (pitch int, ok bool) {
			return cache.get(mics[speaker-1].user, packet, loudness, samples)
		}
	}
	decoder, err := opus.NewDecoder()
	must(t, err)
	mixer := mix.New(mix.Options{}, codecs, rotunda.FrameWriterFunc(func(f *rotunda.Frame) {
		samples := make([]float32, rotunda.FrameTicks)
		_, err := decoder.Decode(f.Payload, samples)
		must(t, err)
		audio = append(audio, samples...)
	}))
	var encoders [2]*opus.Encoder
	for i := range encoders {
		encoders[i], err = opus.NewEncoder(opus.EncoderConfig{})
		must(t, err)
		mixer.Add(rotunda.SSRC(1 + i))
	}
	tones := [2]pcm.Tone{{Hertz: 300, Amplitude: .1}, {Hertz: 700, Amplitude: .1}}
	samples, packet, start := make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax), time.Unix(1e9, 0)
	for n := range frames {
		for i, m := range mics {
			tones[i].Fill(samples)
			size, err := encoders[i].Encode(samples, packet)
			if must(t, err); i == 1 && n == lost {
				continue
			}
			f := rotunda.Frame{Seq: rotunda.Seq(1 + n), Timestamp: uint32(n * rotunda.FrameTicks), Level: pcm.Level(samples), Payload: packet[:size]}
			m.measure(&f)
			mixer.Push(start.Add(time.Duration(n)*rotunda.FrameDuration), rotunda.SSRC(1+i), &f)
		}
	}
	return audio, mixer.Stats()
}

func TestMixerReusesMeasuredAudio(t *testing.T) {
	t.Parallel()
	want, plain := mixMeasured(t, false)
	got, cached := mixMeasured(t, true)
	if plain.Decoded < 190 || cached.Decoded > 20 {
		t.Errorf("the mixer decoded %d packets with the cache and %d without it, want at most 20 and at least 190", cached.Decoded, plain.Decoded)
	}
	if c := pcm.Compare(want, got, 0); c.Correlation < .99 || c.Missing > 0 {
		t.Errorf("the cache changes the program: %+v", c)
	}
}

func TestDecodedCacheMatchesUserPacketAndLoudness(t *testing.T) {
	t.Parallel()
	var cache decodedCache
	packet, samples := []byte{1, 2, 3}, make([]float32, 1)
	cache.put("ada", &rotunda.Frame{Payload: packet, Loudness: 200}, []float32{.5}, 0)
	_, quieter := cache.get("ada", packet, 100, samples)
	_, otherUser := cache.get("bob", packet, 200, samples)
	_, otherPacket := cache.get("ada", packet[:2], 200, samples)
	if quieter || otherUser || otherPacket {
		t.Errorf("matches another loudness: %v, user: %v, packet: %v", quieter, otherUser, otherPacket)
	}
	if _, ok := cache.get("ada", packet, 200, samples); !ok || !slices.Equal(samples, []float32{.5}) {
		t.Errorf("got %v, %v, want the stored audio", samples, ok)
	}
}
