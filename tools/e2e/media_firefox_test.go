package e2e

import (
	"bufio"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rotunda/internal/timing"
	"rotunda/node/audio/opus"
)

// fox is a page in Firefox, driven by tools/interop/firefox.mjs.
type fox struct {
	t    *testing.T
	in   io.Writer
	out  *bufio.Scanner
	said *lines
}

// seen is what the page displays and plays.
type seen struct {
	Level    float64
	Levels   []float64 // result of the step "listen N": N levels, 50 ms apart
	Phase    string
	Speaking []string
	Text     string

	Connections int // created by the page, including closed ones
}

// openFirefox joins a room as a listener.
func openFirefox(t *testing.T, link string) *fox {
	t.Helper()
	f := startFirefox(t, link)
	f.does("open")
	return f
}

// startFirefox starts Firefox and opens a link.
func startFirefox(t *testing.T, link string) *fox {
	t.Helper()
	c := exec.CommandContext(t.Context(), "node", "firefox.mjs", link)
	c.Dir = filepath.Join(root(t), "tools", "interop")
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	f := &fox{t: t, in: in, out: bufio.NewScanner(out), said: &lines{}}
	f.out.Buffer(nil, 1<<20)
	c.Stderr = f.said
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(); _ = c.Wait() }) // the browser is closed at the end of its input
	return f
}

// does runs a step and returns the page's state afterwards.
func (f *fox) does(step string) (s seen) {
	f.t.Helper()
	if _, err := io.WriteString(f.in, step+"\n"); err != nil {
		f.t.Fatalf("%s: %v\n%s", step, err, f.said.tail(3000))
	}
	if !f.out.Scan() {
		f.t.Fatalf("%s: Firefox has ended\n%s", step, f.said.tail(3000))
	}
	if err := json.Unmarshal(f.out.Bytes(), &s); err != nil {
		f.t.Fatal(err)
	}
	return s
}

// until polls the page until its state satisfies the condition.
func (f *fox) until(what string, right func(seen) bool) {
	f.t.Helper()
	var last seen
	defer func() {
		if f.t.Failed() {
			f.t.Logf("Firefox hears %.3f, shows %q, %v and\n%s", last.Level, last.Phase, last.Speaking, last.Text)
		}
	}()
	until(f.t, "Firefox "+what, func() bool { last = f.does("look"); return right(last) })
}

// TestFirefox opens the address that rotunda up prints in Firefox. The user listens, sees who is speaking, goes on stage, is heard
// and mutes.
func TestFirefox(t *testing.T) {
	mesh := startMesh(t)
	ada := newCaller(t, mesh.urls[0], "Ada")
	room := ada.room("For foxes")
	speak := terminal(t, "speak", mesh.urls[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	fay := openFirefox(t, mesh.urls[1]+"/r/"+room)
	fay.until("hears Ada and sees that it is she", func(s seen) bool {
		return s.Phase == "live" && s.Level > loud && slices.Contains(s.Speaking, "Ada")
	})

	fay.does("press Ask to speak")
	user := ""
	until(t, "she has asked", func() bool {
		var v struct{ Requests map[string]any }
		ada.call("GET", "/v1/rooms/"+room, "", http.StatusOK, &v)
		for user = range v.Requests {
		}
		return user != ""
	})
	ada.call("POST", "/v1/rooms/"+room+"/requests/"+user+"/approve", "{}", http.StatusOK, nil)
	fay.does("press Turn on microphone")
	fay.does("press Unmute")
	fay.until("is told that she is heard", func(s seen) bool { return strings.Contains(s.Text, "You are heard") })
	_ = speak.cmd.Process.Kill() // any audio forwarded from now on is Fay's, at whichever node her page chose as the nearest
	speak.ended <- <-speak.ended
	passed := func() (n float64) {
		for i := range mesh.ids {
			n += mesh.series(t, i, "rotunda_ingest_packets_total") - mesh.series(t, i, `rotunda_ingest_dropped_total{reason="muted"}`)
		}
		return n
	}
	before := passed()
	until(t, "a second of Fay passes", func() bool { return passed() > before+50 })
	fay.does("press Mute")
	until(t, "she is muted", func() bool { p, _ := ada.member(room, user); return p.Muted })
}

// discontinuous encodes audio as an Ogg Opus file with DTX: pauses have one packet every 400 ms, as in browsers.
func discontinuous(t *testing.T, sound []float32) string {
	t.Helper()
	encoder, err := opus.NewEncoder(opus.EncoderConfig{DTX: true})
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "pauses.opus"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	out, err := opus.NewWriter(file)
	if err != nil {
		t.Fatal(err)
	}
	packet := make([]byte, opus.PacketMax)
	for at := 0; at+opus.FrameSamples <= len(sound); at += opus.FrameSamples {
		n, err := encoder.Encode(sound[at:at+opus.FrameSamples], packet)
		if err == nil {
			err = out.Write(uint32(at), packet[:n])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Name()
}

// TestAPauseInFirefox checks that a speaker's background noise stays audible between sentences, as the player generates it from Opus
// DTX packets. The speaker is a terminal client, because a browser suppresses noise by a different amount in each run.
func TestAPauseInFirefox(t *testing.T) {
	mesh := startNode(t)
	ada := newCaller(t, mesh.urls[0], "Ada")
	link := mesh.urls[0] + "/r/" + ada.room("Pauses for foxes")
	terminal(t, "speak", link, "--token", ada.Token, "--file", discontinuous(t, slices.Repeat(sounds()["pauses"][0][0], 40)))
	fay := openFirefox(t, link)
	const speech, room = .05, .002 // peak levels; her background noise has .005
	fay.until("hears Ada", func(s seen) bool { return s.Level > speech })
	var pauses []float64
	for round := 0; len(pauses) < 100; round++ {
		if round == 10 { // she pauses half of the time
			t.Fatalf("%d of 500 levels are those of a pause", len(pauses))
		}
		pauses = append(pauses, slices.DeleteFunc(fay.does("listen 50").Levels, func(level float64) bool { return level >= speech })...)
	}
	silent := 0
	for _, level := range pauses {
		if level < room {
			silent++
		}
	}
	if silent > len(pauses)/2 { // two out of three are silent if the player treats the pause as packet loss
		t.Errorf("the background noise is missing in %d of %d samples: %.4f", silent, len(pauses), pauses)
	} else if silent > len(pauses)/5 {
		timing.Errorf(t, "the background noise is missing in %d of %d samples, want at most a fifth: %.4f", silent, len(pauses), pauses)
	}
}
