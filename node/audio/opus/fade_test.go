package opus

import (
	"testing"

	"rotunda/node/audio/pcm"
)

// At the bitrate of a stereo fade, the start of a sound can take more than PacketMax bytes.
func TestFadeOutOfSuddenStereoSound(t *testing.T) {
	const frames = 8
	for start := 2; start < frames; start++ {
		e, x := encoder(t, reframedConfig(2)), make([]float32, 2*frames*FrameSamples)
		left, right := pcm.Tone{Hertz: 440, Amplitude: .5}, pcm.Tone{Hertz: 3000, Amplitude: .5}
		for i := 2*start*FrameSamples + FrameSamples/2; i < len(x); i += 2 {
			left.Fill(x[i : i+1])
			right.Fill(x[i+1 : i+2])
		}
		var stream [][]byte
		for i := range frames {
			b := make([]byte, PacketMax)
			n, err := e.Encode(x[i*e.size:][:e.size], b)
			if err != nil {
				t.Fatal(err)
			}
			stream = append(stream, b[:n])
		}
		faded, err := FadeOut(stream[:frames-1], stream[frames-1])
		if err != nil {
			t.Fatalf("a sound from frame %d: %v", start, err)
		}
		if n, err := decoder(t).Decode(faded, x); n != FrameSamples || err != nil {
			t.Errorf("a sound from frame %d: Decode = %d, %v", start, n, err)
		}
	}
}
