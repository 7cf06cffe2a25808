package meshtest_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/client/api"
	"rotunda/node/client/participant"
	"rotunda/node/client/sink"
	"rotunda/node/client/source"
	"rotunda/node/meshtest"
)

const (
	// correlationMin is how well received speech must correlate with the original. Opus at 32 kbit/s reaches about 0.95.
	correlationMin = 0.85
	// energyMissingMax is the share of the speech's energy that may be missing. It is less than one frame in ten seconds.
	energyMissingMax = 0.001
	// driftMax is how far speech may shift in time. The mixer may adjust a speaker's delay by as much at any time.
	driftMax = 30 * time.Millisecond
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// speakFile starts `rotunda speak --file` with the given content.
func speakFile(t *testing.T, u *meshtest.User, id rotunda.RoomID, content []byte) *meshtest.Participant {
	t.Helper()
	file := filepath.Join(t.TempDir(), "talk")
	noError(t, os.WriteFile(file, content, 0o600))
	return u.SpeakWith(id, participant.SpeakOptions{Source: source.Options{File: file}})
}

// syntheticSpeech returns ten seconds of speech, as samples and as a WAV file.
func syntheticSpeech(t *testing.T) (samples []float32, wav []byte) {
	t.Helper()
	samples = pcm.Speech(1, 10*pcm.Rate)
	var b bytes.Buffer
	noError(t, pcm.WriteWAV(&b, pcm.Rate, samples))
	return samples, b.Bytes()
}

// oggListener is a client of `rotunda listen --out`. Read ogg only after the client has ended.
type oggListener struct {
	*meshtest.FailoverListener
	ogg *bytes.Buffer
}

func listenToOgg(u *meshtest.User, id rotunda.RoomID, rewind time.Duration) oggListener {
	ogg := &bytes.Buffer{}
	return oggListener{u.ListenWith(id, participant.ListenOptions{Rewind: rewind, Sink: sink.Options{File: "-", Stdout: ogg}}), ogg}
}

// wantSpeech checks that the listener's file has all of the speech within its first 14 seconds.
func (l oggListener) wantSpeech(t *testing.T, said []float32) {
	t.Helper()
	got, err := opus.DecodeFile(l.ogg, 22*pcm.Rate)
	noError(t, err)
	like := pcm.Compare(said, got, 4*pcm.Rate)
	drift := time.Duration(like.Drift) * time.Second / pcm.Rate
	if like.Correlation < correlationMin || like.Missing > energyMissingMax || drift.Abs() > driftMax {
		t.Errorf("the speech has a correlation of %.3f, lacks %.4f of its energy and drifts by %v; want %v, %v and %v",
			like.Correlation, like.Missing, drift, correlationMin, energyMissingMax, driftMax)
	}
}

// wantGapless checks that a stream had at least the given number of packets, and that none was missing or late.
func wantGapless(t *testing.T, s sink.Summary, least uint64) {
	t.Helper()
	if s.Missing > 0 || s.LongestGap > 0 || s.Expected < least {
		t.Errorf("%d of %d packets are missing, with a gap of %v ms; want 0 of at least %d, and no gap", s.Missing, s.Expected, s.LongestGap, least)
	}
}

// A file that is played at one node arrives complete at another. So it does for a listener who joins later and rewinds.
func TestSpeechFromTheTerminal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.Start(t, "us-east", "ap-south")
		ada, far := m.Node("us-east").Guest("ada"), m.Node("ap-south")
		room := ada.CreateRoom()
		said, wav := syntheticSpeech(t)
		bob := listenToOgg(far.Guest("bob"), room, 0)
		time.Sleep(time.Second) // the program reaches bob's node
		noError(t, speakFile(t, ada, room, wav).Wait())
		cyd := listenToOgg(far.Guest("cyd"), room, 30*time.Second)
		time.Sleep(time.Second)

		s := bob.Stop()
		wantGapless(t, s, 400)
		if s.Node != string(far.ID) {
			t.Errorf("bob listened at %s, want %s", s.Node, far.ID)
		}
		bob.wantSpeech(t, said)
		cyd.Stop()
		cyd.wantSpeech(t, said)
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
