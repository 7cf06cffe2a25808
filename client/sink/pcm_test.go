package sink

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/rtc"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// tonePackets returns n packets of a 440 Hz tone with an amplitude of 0.5.
func tonePackets(t *testing.T, n int) (packets [][]byte) {
	t.Helper()
	encoder, err := opus.NewEncoder(opus.EncoderConfig{Application: opus.Music})
	if err != nil {
		t.Fatal(err)
	}
	tone, samples := pcm.Tone{Hertz: 440, Amplitude: 0.5}, make([]float32, opus.FrameSamples)
	for range n {
		tone.Fill(samples)
		b := make([]byte, opus.PacketMax)
		size, err := encoder.Encode(samples, b)
		if err != nil {
			t.Fatal(err)
		}
		packets = append(packets, b[:size])
	}
	return packets
}

// The output follows the clock: silence before the first packet and during an outage, and no gap for a lost or a
// reordered packet. The audio after the outage comes from another session.
func TestPCMIsContinuous(t *testing.T) {
	packets := tonePackets(t, 50)
	for _, rate := range []int{8000, 11025, 16000, 44100, 48000} {
		var out bytes.Buffer
		e, err := New(Options{PCM: rate, Stdout: &out})
		if err != nil {
			t.Fatal(err)
		}
		start := time.Unix(1000, 0)
		e.Advance(start)
		for _, second := range []int{1, 4} {
			session := e.AddSession(&reports{})
			for slot := range packets {
				i := slot
				switch slot {
				case 10:
					continue
				case 30, 31:
					i = 61 - slot
				}
				e.Receive(session, rtc.Received{
					Sequence: uint16(1000*second + i), Timestamp: uint32(7777777*second + i*rotunda.FrameTicks), Payload: packets[i],
					Arrival: start.Add(time.Duration(second)*time.Second + time.Duration(slot)*rotunda.FrameDuration),
				})
			}
		}
		e.Advance(start.Add(6 * time.Second))
		if err := e.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		var samples []float32
		for b := range slices.Chunk(out.Bytes(), 2) {
			samples = append(samples, float32(int16(binary.LittleEndian.Uint16(b)))/32767)
		}
		if missing := 6*rate - len(samples); missing < 0 || missing > rate/100 { // the resampler holds a few milliseconds
			t.Fatalf("%d Hz: got %d samples in 6 s", rate, len(samples))
		}
		samples = pcm.Resample(samples, rate, pcm.Rate)
		for ms := 0; ms < 5900; ms += 20 {
			frame := samples[ms*48:][:opus.FrameSamples]
			tone := ms >= 1200 && ms < 2000 || ms >= 4300 && ms < 5000
			silence := ms < 980 || ms >= 2400 && ms < 3980 || ms >= 5600
			if got := pcm.ToneAmplitude(frame, 440); tone && got < 0.15 || silence && pcm.Level(frame) != pcm.Silence {
				t.Errorf("%d Hz: at %d ms the tone's amplitude is %.2f", rate, ms, got)
			}
		}
	}
}

// A reader that stops does not block the sink. The backlog is bounded, and an interrupt ends the wait for the reader.
func TestPCMReaderStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, out := io.Pipe()
		overruns := 0
		e, err := New(Options{PCM: pcm.Rate, Stdout: out, Overrun: func() { overruns++ }})
		if err != nil {
			t.Fatal(err)
		}
		for range 120 {
			e.Advance(time.Now())
			time.Sleep(time.Second)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := e.Drain(ctx); err != nil || overruns != 1 {
			t.Errorf("Drain = %v after %d overruns, want nil after 1", err, overruns)
		}
		go func() { <-e.output.done; _ = out.Close() }()
		n, _ := io.Copy(io.Discard, in)
		if got := time.Duration(n/2) * time.Second / pcm.Rate; got != BacklogMax+rotunda.FrameDuration {
			t.Errorf("%v of audio was waiting, want the backlog and the frame that was being written", got)
		}
	})
}
