package ingest

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// The sender reports the level of its own downmix, which is silent if a channel is inverted.
func TestInvertedChannel(t *testing.T) {
	const frames = 60
	left, other := pcm.Speech(3, frames*frame), pcm.Speech(4, frames*frame)
	for name, c := range map[string]struct {
		right     func(i int) float32
		corrected bool
	}{
		"inverted":           {func(i int) float32 { return -left[i] }, true},
		"varying phase":      {func(i int) float32 { return left[i] * (20*other[i] - .5) }, false},
		"spaced microphones": {func(i int) float32 { return left[max(0, i-100)] }, false},
	} {
		enc, err1 := opus.NewEncoder(opus.EncoderConfig{Application: opus.LowDelay, Bitrate: 128_000, Stereo: true})
		dec, err2 := opus.NewDecoder()
		g, heard := open(), make([]float32, len(left))
		for n := range frames {
			var stereo, mono []float32
			for i := n * frame; i < (n+1)*frame; i++ {
				stereo, mono = append(stereo, left[i], c.right(i)), append(mono, (left[i]+c.right(i))/2)
			}
			b, x := make([]byte, opus.PacketMax), heard[n*frame:][:frame]
			size, err3 := enc.Encode(stereo, b)
			arrival := at(time.Duration(n) * 20 * ms)
			f := g.send(Packet{Sequence: uint16(n), Timestamp: uint32(n * frame), HasLevel: true, Level: pcm.Level(mono), Payload: b[:size], Arrival: arrival}).frames[n]
			_, err4 := dec.Decode(f.Payload, x)
			switch err := errors.Join(err1, err2, err3, err4); {
			case err != nil:
				t.Fatal(err)
			case !c.corrected && (!bytes.Equal(f.Payload, b[:size]) || f.Level != pcm.Level(mono)):
				t.Fatalf("%s: frame %d was changed", name, n)
			case c.corrected && pcm.Level(stereo) < 35 && f.Level > pcm.Level(stereo)+3:
				t.Errorf("%s: frame %d has level %d, want %d", name, n, f.Level, pcm.Level(stereo))
			}
		}
		if like, _ := pcm.Correlate(left, heard, 500); c.corrected && (like < .95 || pcm.Level(heard) > pcm.Level(left)+1) {
			t.Errorf("%s: got correlation %.2f at level %d, want .95 at %d", name, like, pcm.Level(heard), pcm.Level(left))
		}
	}
}
