package audio_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/sink"
	"rotunda/client/source"
	"rotunda/internal/network/memnet"
	"rotunda/node/audio/pcm"
	"rotunda/node/meshtest"
)

// A file that is played at one node arrives complete at another. So it does for a listener who joins later and rewinds.
func TestSpeechFromTheTerminal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "ap-south")
		ada, far := m.Node("us-east").Guest("ada"), m.Node("ap-south")
		room := ada.CreateRoom()
		said, wav := meshtest.SyntheticSpeech(t)
		bob := meshtest.ListenToOgg(far.Guest("bob"), room, 0)
		time.Sleep(time.Second) // the program reaches bob's node
		noError(t, meshtest.SpeakFile(t, ada, room, wav).Wait())
		cyd := meshtest.ListenToOgg(far.Guest("cyd"), room, 30*time.Second)
		time.Sleep(time.Second)

		s := bob.Stop()
		meshtest.WantGapless(t, s, 400)
		if s.Node != string(far.ID) {
			t.Errorf("bob listened at %s, want %s", s.Node, far.ID)
		}
		bob.WantSpeech(t, said)
		cyd.Stop()
		cyd.WantSpeech(t, said)
	})
}

const (
	pipeRate  = 16000
	pipeChunk = 100 * time.Millisecond
)

// pipeTone writes a tone as PCM in real time.
func pipeTone(t *testing.T, w io.Writer, hertz float64, length time.Duration) {
	t.Helper()
	chunk := make([]int16, pipeRate*pipeChunk/time.Second)
	for i := range chunk {
		chunk[i] = int16(12000 * math.Sin(2*math.Pi*hertz*float64(i)/pipeRate))
	}
	for range length / pipeChunk {
		noError(t, binary.Write(w, binary.LittleEndian, chunk))
		time.Sleep(pipeChunk)
	}
}

// pipedToneLength returns for how long PCM contains a tone.
func pipedToneLength(raw []byte, hertz float64) (length time.Duration) {
	for chunk := range slices.Chunk(raw, int(2*pipeRate*pipeChunk/time.Second)) {
		samples := make([]float32, len(chunk)/2)
		for i := range samples {
			samples[i] = float32(int16(binary.LittleEndian.Uint16(chunk[2*i:]))) / math.MaxInt16
		}
		if pcm.ToneAmplitude(samples, hertz*pcm.Rate/pipeRate) > 0.1 {
			length += pipeChunk
		}
	}
	return length
}

// Both ends of a PCM pipeline continue at another node when theirs is killed. The listener exits when the room ends.
func TestPCMPipesFailOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "us-east", "us-east")
		survivor, victim := m.Nodes()[0], m.Nodes()[2]
		ada := survivor.Guest("ada")
		room := ada.CreateRoom()
		var out bytes.Buffer
		bob := victim.Guest("bob").ListenWith(room, participant.ListenOptions{Sink: sink.Options{PCM: pipeRate, Stdout: &out}})
		stdin, in := io.Pipe()
		defer in.Close()
		speaker := ada.At(victim).SpeakWith(room, participant.SpeakOptions{Source: source.Options{File: "-", PCM: pipeRate, Stdin: stdin}})

		pipeTone(t, in, 440, 3*time.Second)
		m.Kill(victim)
		pipeTone(t, in, 880, 4*time.Second)
		noError(t, in.Close())
		noError(t, speaker.Wait())
		noError(t, ada.Call(t.Context(), http.MethodPost, api.RoomPath(room, "/end"), nil, nil))
		noError(t, bob.Wait())

		if s := bob.Stop(); s.Sessions != 2 || out.Len()%2 != 0 {
			t.Errorf("bob wrote %d bytes in %d sessions, want whole samples in 2 sessions", out.Len(), s.Sessions)
		}
		for _, hertz := range []float64{440, 880} {
			if got := pipedToneLength(out.Bytes(), hertz); got < 2*time.Second {
				t.Errorf("bob received %v Hz for %v, want at least 2s", hertz, got)
			}
		}
	})
}

// The path between two continents loses 5 % of its packets, delays 1 % by up to 300 ms, and duplicates 1 %.
func TestSpeechCrossesABadPath(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "ap-south")
		near, far := m.Nth(0), m.Nth(1)
		ada := near.Guest("ada")
		room := ada.CreateRoom()
		m.Lose(near, far, .05)
		m.Disturb(near, far, memnet.Disorder{Late: .01, LateMax: 300 * time.Millisecond, Duplicate: .01, Random: m.Rand("disorder")})
		var wav bytes.Buffer
		noError(t, pcm.WriteWAV(&wav, pcm.Rate, pcm.Speech(1, 70*pcm.Rate)))
		speaker := meshtest.SpeakFile(t, ada, room, wav.Bytes())
		far.Guest("bob").Listen(room)
		time.Sleep(10 * time.Second) // the link measures the loss
		cyd := far.Guest("cyd").ListenWith(room, participant.ListenOptions{Pin: true})
		noError(t, speaker.Wait())
		s := cyd.Stop()
		if s.Expected < 2000 || 1000*(s.Missing+s.Late) > s.Expected || near.LinkTo(far).Disturbed().Late < 10 {
			t.Errorf("got %+v on a path with %+v, want at most 0.1 %% missing or late", s, near.LinkTo(far).Disturbed())
		}
	})
}
