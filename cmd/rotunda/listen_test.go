package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/sink"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// toneAmplitude is that of a guest's speak --tone 880, which the loudness ceiling lowers from 0.5.
const toneAmplitude = 0.15

// What is said in one region is what is heard in another; and whoever asks to speak waits for the host.
func TestSpeakAndListen(t *testing.T) {
	_, rows := startUp(t)
	host, id := openRoom(t, rows[0].url)
	dir := t.TempDir()

	said := pcm.Speech(1, 6*pcm.Rate)
	wav := filepath.Join(dir, "talk.wav")
	writeWAV(t, wav, 16000, pcm.Resample(said, pcm.Rate, 16000))
	heard := filepath.Join(dir, "heard.opus")
	ear := start(t, "listen", rows[2].url+"/r/"+string(id), "--out", heard, "--json")
	ear.stderr.waitFor(t, "listening")
	if status, stdout, stderr := call(t, "speak", rows[0].url+"/r/"+string(id), "--file", wav, "--token", host.Token()); status != exitDone || stdout != "" {
		t.Fatalf("speak: status %d, %q, %s", status, stdout, stderr)
	}

	late := filepath.Join(dir, "late.opus")
	if status, _, stderr := call(t, "listen", rows[2].url+"/r/"+string(id), "--rewind", "20s", "--out", late, "--duration", "500ms", "--json"); status != exitDone {
		t.Fatalf("listen --rewind: status %d, %s", status, stderr)
	}

	guest := start(t, "speak", rows[1].url+"/r/"+string(id), "--tone", "880", "--duration", "2s", "--name", "Bob")
	guest.stderr.waitFor(t, "asked to speak")
	answerRequest(t, host, id, "approve")
	if status := guest.ended(t); status != exitDone {
		t.Errorf("the guest's status is %d", status)
	}
	if err := host.Call(t.Context(), http.MethodPost, api.RoomPath(id, "/end"), nil, nil); err != nil {
		t.Fatal(err)
	}
	if status := ear.ended(t); status != exitDone {
		t.Errorf("the listener's status is %d after the room's end", status)
	}

	var s sink.Summary
	if err := json.Unmarshal([]byte(ear.stdout.String()), &s); err != nil {
		t.Fatalf("%q: %v", ear.stdout, err)
	}
	t.Logf("%s", ear.stdout)
	if s.Node != "ap-south-1" || s.Expected == 0 || s.Join == nil {
		t.Errorf("summary %s", ear.stdout)
	}
	// A mixer skips audio that a stalled machine delivers late, so TestSpeechFromTheTerminal in node/meshtest checks that
	// the speech is complete. This test checks that the flags reach the client.
	got, rewound := decoded(t, heard), decoded(t, late)
	if live, earlier := loudFrames(got), loudFrames(rewound); live < 10 || earlier < 10 {
		t.Errorf("got %d frames of speech live and %d by rewinding, want at least 10 each", live, earlier)
	}
	if len(rewound) > 22*pcm.Rate {
		t.Errorf("--rewind 20s wrote %d s, want at most 22 s", len(rewound)/pcm.Rate)
	}
	if loudest := loudestTone(got, 880); loudest < toneAmplitude*.8 {
		t.Errorf("the guest's tone is heard at %.2f, want about %v", loudest, toneAmplitude)
	}
	for x, window := got, pcm.Rate*4/10; len(x) >= window; x = x[pcm.Rate/10:] { // the ceiling applies to 400 ms
		if a := pcm.ToneAmplitude(x[:window], 880); a > 2*toneAmplitude {
			t.Errorf("the guest's tone is heard at %.2f, want at most %v", a, 2*toneAmplitude)
		}
	}
}

// answerRequest waits until somebody asks to speak in the host's room, and answers.
func answerRequest(t *testing.T, host *api.Client, id rotunda.RoomID, answer string) {
	t.Helper()
	if err := host.Watch(t.Context(), id, api.Events{Changed: func(v room.View) (more bool, err error) {
		for user := range v.Requests {
			return false, host.Call(t.Context(), http.MethodPost, api.RoomPath(id, "/requests/"+string(user)+"/"+answer), nil, nil)
		}
		return true, nil
	}}); err != nil {
		t.Fatal(err)
	}
}

// loudestTone is the amplitude of a tone in the tenth of a second where it is loudest.
func loudestTone(x []float32, hertz float64) (most float64) {
	for ; len(x) >= pcm.Rate/10; x = x[pcm.Rate/10:] {
		most = max(most, pcm.ToneAmplitude(x[:pcm.Rate/10], hertz))
	}
	return most
}

func writeWAV(t *testing.T, path string, rate int, samples []float32) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := pcm.WriteWAV(f, rate, samples); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// With a node's bare address speak makes a room, prints its link, and ends it; Ctrl-C is a polite end for both.
func TestSpeakOpensARoom(t *testing.T) {
	t.Parallel()
	_, rows := startUp(t, "--regions", "us-east")
	speaker := start(t, "speak", rows[0].url, "--tone", "440", "--title", "From here", "--name", "Ada")
	link := strings.TrimSpace(speaker.stdout.waitFor(t, `http\S+/r/\S+\n`)[0])
	heard := filepath.Join(t.TempDir(), "heard.opus")
	ear := start(t, "listen", link, "--out", heard)
	ear.stderr.waitFor(t, `"title":"From here"`)
	awaitPackets(t, heard, 10)
	ear.cancel()
	if status := ear.ended(t); status != exitDone || !strings.HasPrefix(ear.stdout.String(), "from us-east-1: ") {
		t.Errorf("listen: status %d, %s", status, ear.stdout)
	}
	speaker.cancel()
	if status := speaker.ended(t); status != exitDone {
		t.Errorf("speak: status %d", status)
	}
	if status, stdout, _ := call(t, "rooms", "--admin", strings.TrimPrefix(rows[0].admin, "http://")); status != exitDone || !strings.Contains(stdout, "ended") {
		t.Errorf("the room afterwards: %s", stdout)
	}
	if status, _, stderr := call(t, "listen", link); status != exitFailed || stderr == "" {
		t.Errorf("listen to a room that has ended: status %d, %s", status, stderr)
	}
}

// A host who says no is understood: to a speaker, and to a listener, who does not come back by themselves.
func TestHostSaysNo(t *testing.T) {
	t.Parallel()
	_, rows := startUp(t, "--regions", "us-east")
	host, id := openRoom(t, rows[0].url)
	guest := start(t, "speak", rows[0].url+"/r/"+string(id), "--tone", "880")
	guest.stderr.waitFor(t, "asked to speak")
	answerRequest(t, host, id, "deny")
	if status := guest.ended(t); status != exitFailed || !strings.Contains(guest.stderr.String(), "the host declined") {
		t.Errorf("status %d, %s", status, guest.stderr)
	}
	eve, err := api.SignIn(t.Context(), api.Target{Base: rows[0].url}, "Eve")
	if err != nil {
		t.Fatal(err)
	}
	ear := start(t, "listen", rows[0].url+"/r/"+string(id), "--token", eve.Token())
	ear.stderr.waitFor(t, "listening")
	if err := host.Call(t.Context(), http.MethodDelete, api.RoomPath(id, "/participants/"+string(eve.User)), nil, nil); err != nil {
		t.Fatal(err)
	}
	if status := ear.ended(t); status != exitFailed || !strings.Contains(ear.stderr.String(), "a host removed you from the room") {
		t.Errorf("a listener who was removed: status %d, %s", status, ear.stderr)
	}
	if status, _, stderr := call(t, "listen", rows[0].url+"/r/nosuchroom"); status != exitFailed || !strings.Contains(stderr, "there is no room nosuchroom") {
		t.Errorf("a room that is not there: status %d, %s", status, stderr)
	}
}

// decoded is what a file of Opus holds.
func decoded(t *testing.T, file string) []float32 {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	got, err := opus.DecodeFile(f, 120*pcm.Rate)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// awaitPackets waits until a listener has written n packets to an Ogg Opus file.
func awaitPackets(t *testing.T, file string, n int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		b, _ := os.ReadFile(file) // it may not exist yet
		r, err := opus.NewReader(bytes.NewReader(b))
		for found := 0; err == nil; {
			var p opus.FilePacket
			if p, err = r.Next(); len(p.Payload) > 2 { // shorter ones only fill gaps
				found++
			}
			if found == n {
				return
			}
		}
	}
	t.Fatalf("%s has fewer than %d packets", file, n)
}

// loudFrames counts the frames that are no silence, and not the guest's tone.
func loudFrames(x []float32) (n int) {
	for ; len(x) >= rotunda.FrameTicks; x = x[rotunda.FrameTicks:] {
		if frame := x[:rotunda.FrameTicks]; pcm.Level(frame) < 40 && pcm.ToneAmplitude(frame, 880) < toneAmplitude/4 {
			n++
		}
	}
	return n
}
