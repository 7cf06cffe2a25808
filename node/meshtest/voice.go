package meshtest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// Voice is a source of numbered audio. Each 20 ms frame is a symbol: one of ten tones in the voice's own frequency band. No
// sequence of five tones occurs twice, so Hear can number the symbols in any output, even in a mix. A concealed frame
// repeats the previous tone, and therefore counts as missing.
type Voice int

// The voices.
const (
	LowVoice    Voice = iota // begins each Phrase with a Pause
	MiddleVoice              // never pauses
	HighVoice                // never pauses
)

// The timing of a voice.
const (
	Phrase      = 2400 * time.Millisecond // a multiple of every packet length
	Pause       = 600 * time.Millisecond
	VoiceLength = 7 * Phrase // the audio repeats after this time
)

const (
	symbolCount     = int(VoiceLength / rotunda.FrameDuration)
	toneCount       = 10
	uniqueTones     = 5
	symbolAmplitude = 0.1 // below the loudness ceiling
	symbolLevel     = 23  // in -dBov
)

// melody has the tone of each symbol. A tone differs from the three before it.
var melody = sync.OnceValue(func() []byte {
	random, tones := rand.New(rand.NewPCG(1, 1)), []byte{0, 3, 6, 9}
	for len(tones) < symbolCount {
		tone := byte(random.IntN(toneCount))
		longer := append(tones, tone)
		if !slices.Contains(tones[len(tones)-3:], tone) && !bytes.Contains(tones, longer[len(longer)-uniqueTones:]) {
			tones = longer
		}
	}
	return tones
})

// hertz returns the frequency of a tone. A symbol holds a whole number of its periods.
func (v Voice) hertz(tone byte) float64 { return 400 + 1800*float64(v) + 150*float64(tone) }

// silent reports whether the voice pauses for the whole of length, from the position at.
func (v Voice) silent(at, length time.Duration) bool {
	return v == LowVoice && at%Phrase+length <= Pause
}

// Samples returns the voice's audio at 48 kHz.
func (v Voice) Samples() []float32 {
	samples := make([]float32, symbolCount*rotunda.FrameTicks)
	for n, tone := range melody() {
		if !v.silent(time.Duration(n)*rotunda.FrameDuration, rotunda.FrameDuration) {
			(&pcm.Tone{Hertz: v.hertz(tone), Amplitude: symbolAmplitude}).Fill(samples[n*rotunda.FrameTicks:][:rotunda.FrameTicks])
		}
	}
	return samples
}

// encodings caches the results of Voice.encode.
var encodings sync.Map

// packets returns the voice's audio as Opus packets of the given length.
func (v Voice) packets(length time.Duration) ([][]byte, error) {
	once, _ := encodings.LoadOrStore([2]any{v, length}, sync.OnceValues(func() ([][]byte, error) { return v.encode(length) }))
	return once.(func() ([][]byte, error))()
}

// encode uses ffmpeg, because package opus encodes only packets of 20 ms.
func (v Voice) encode(length time.Duration) (packets [][]byte, err error) {
	const lookahead = 120 // of libopus in low-delay mode; skipping it aligns the symbols with the packets
	samples := v.Samples()
	raw, err := binary.Append(nil, binary.LittleEndian, slices.Concat(samples[lookahead:], samples[:lookahead]))
	if err != nil {
		return nil, err
	}
	bitrate := 48000
	if length < 10*time.Millisecond {
		bitrate = 128000
	}
	const args = "-v error -f f32le -ar 48000 -i - -c:a libopus -application lowdelay -compression_level 1 -vbr off -b:a %d -frame_duration %.1f -f ogg -"
	cmd := exec.Command("ffmpeg", strings.Fields(fmt.Sprintf(args, bitrate, 1000*length.Seconds()))...)
	cmd.Stdin = bytes.NewReader(raw)
	file, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("encode packets of %v with ffmpeg, which `make packages` installs: %w", length, err)
	}
	r, err := opus.NewReader(bytes.NewReader(file))
	for err == nil && len(packets) < int(VoiceLength/length) {
		var p opus.FilePacket
		p, err = r.Next()
		packets = append(packets, p.Payload)
	}
	return packets, err
}
