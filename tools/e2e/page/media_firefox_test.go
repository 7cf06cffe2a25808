package page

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

	"rotunda/node/audio/opus"
	"rotunda/tools/e2e"
)

// firefox is a page in Firefox, driven by tools/interop/firefox.mjs.
type firefox struct {
	t      *testing.T
	in     io.Writer
	out    *bufio.Scanner
	stderr *e2e.Lines
}

// firefoxState is what the page displays and plays.
type firefoxState struct {
	Level    float64
	Levels   []float64 // result of the step "listen N": N levels, 50 ms apart
	Phase    string
	Speaking []string
	Text     string

	Connections int // created by the page, including closed ones

	Notifications []string // "title: text" of each notification on the screen
}

// openFirefox joins a room as a listener.
func openFirefox(t *testing.T, link string) *firefox {
	t.Helper()
	f := startFirefox(t, link)
	f.do("open")
	return f
}

// startFirefox starts Firefox and opens a link. env has additional variables for firefox.mjs.
func startFirefox(t *testing.T, link string, env ...string) *firefox {
	t.Helper()
	c := exec.CommandContext(t.Context(), "node", "firefox.mjs", link)
	c.Dir = filepath.Join(e2e.Root(t), "tools", "interop")
	c.Env = append(os.Environ(), env...)
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	f := &firefox{t: t, in: in, out: bufio.NewScanner(out), stderr: &e2e.Lines{}}
	f.out.Buffer(nil, 1<<20)
	c.Stderr = f.stderr
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(); _ = c.Wait() }) // the browser is closed at the end of its input
	return f
}

// do runs a step and returns the page's state afterwards.
func (f *firefox) do(step string) (s firefoxState) {
	f.t.Helper()
	if _, err := io.WriteString(f.in, step+"\n"); err != nil {
		f.t.Fatalf("%s: %v\n%s", step, err, f.stderr.Tail(3000))
	}
	if !f.out.Scan() {
		f.t.Fatalf("%s: Firefox exited\n%s", step, f.stderr.Tail(3000))
	}
	if err := json.Unmarshal(f.out.Bytes(), &s); err != nil {
		f.t.Fatal(err)
	}
	return s
}

// until polls the page until its state satisfies the condition.
func (f *firefox) until(what string, right func(firefoxState) bool) {
	f.t.Helper()
	var last firefoxState
	defer func() {
		if f.t.Failed() {
			f.t.Logf("Firefox hears %.3f, shows %q, %v and\n%s", last.Level, last.Phase, last.Speaking, last.Text)
		}
	}()
	e2e.Until(f.t, "Firefox "+what, func() bool { last = f.do("look"); return right(last) })
}

// TestFirefox opens the address that rotunda up prints in Firefox. The user listens, sees who is speaking, goes on stage, is heard
// and mutes.
func TestFirefox(t *testing.T) {
	mesh := e2e.StartMesh(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("For foxes")
	speak := e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "5m")
	fay := openFirefox(t, mesh.URLs[1]+"/r/"+room)
	fay.until("plays Ada and marks her as speaking", func(s firefoxState) bool {
		return s.Phase == "live" && s.Level > loud && slices.Contains(s.Speaking, "Ada")
	})

	fay.do("press Ask to speak")
	user := ""
	e2e.Until(t, "she has asked", func() bool {
		var v struct{ Requests map[string]any }
		ada.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &v)
		for user = range v.Requests {
		}
		return user != ""
	})
	ada.Call("POST", "/v1/rooms/"+room+"/requests/"+user+"/approve", "{}", http.StatusOK, nil)
	fay.do("press Turn on microphone")
	fay.do("press Unmute")
	fay.until("shows that Fay is heard", func(s firefoxState) bool { return strings.Contains(s.Text, "You are live") })
	_ = speak.Cmd.Process.Kill() // any audio forwarded from now on is Fay's, at whichever node her page chose as the nearest
	speak.Ended <- <-speak.Ended
	passed := func() (n float64) {
		for i := range mesh.IDs {
			n += mesh.Series(t, i, "rotunda_ingest_packets_total") - mesh.Series(t, i, `rotunda_ingest_dropped_total{reason="muted"}`)
		}
		return n
	}
	before := passed()
	e2e.Until(t, "three seconds of Fay pass", func() bool { return passed() > before+150 })
	fay.until("has the confirmation of the node", func(s firefoxState) bool { return strings.Contains(s.Text, "You are live") })
	fay.do("press Mute")
	e2e.Until(t, "she is muted", func() bool { p, _ := ada.Member(room, user); return p.Muted })
}

// encodeWithDTX encodes audio as an Ogg Opus file with DTX: pauses have one packet every 400 ms, as in browsers.
func encodeWithDTX(t *testing.T, sound []float32) string {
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

// TestPageComfortNoiseInFirefox checks that a speaker's background noise stays audible between sentences, because the player
// generates comfort noise from Opus DTX packets. The speaker is a terminal client, because a browser suppresses noise
// by a different amount in each run.
func TestPageComfortNoiseInFirefox(t *testing.T) {
	mesh := sharedNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	link := mesh.URLs[0] + "/r/" + ada.Room("Pauses for foxes")
	e2e.Terminal(t, "speak", link, "--token", ada.Token, "--file", encodeWithDTX(t, slices.Repeat(testSignals()["pauses"][0][0], 40)))
	fay := openFirefox(t, link)
	const speech, room = .05, .002 // level thresholds; Ada's background noise has a level of .005
	fay.until("hears Ada", func(s firefoxState) bool { return s.Level > speech })
	var pauses []float64
	for round := 0; len(pauses) < 100; round++ {
		if round == 10 { // Ada pauses half of the time
			t.Fatalf("%d of 500 samples are from a pause, want at least 100", len(pauses))
		}
		pauses = append(pauses, slices.DeleteFunc(fay.do("listen 50").Levels, func(level float64) bool { return level >= speech })...)
	}
	silent := 0
	for _, level := range pauses {
		if level < room {
			silent++
		}
	}
	if silent > len(pauses)/5 { // two out of three are silent if the player treats the pause as packet loss
		t.Errorf("the background noise is missing in %d of %d samples, want at most a fifth: %.4f", silent, len(pauses), pauses)
	}
}
