package system

import (
	"encoding/binary"
	"io"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rotunda/node/audio/pcm"
	"rotunda/tools/e2e"
)

// pipeRate is the sample rate of the PCM in these tests.
const pipeRate = 16000

// shell runs a script with bash in dir, with the binary under test in PATH. The script and its children are killed when
// the test ends.
func shell(t *testing.T, dir, script string, stdin io.Reader, env ...string) *e2e.Command {
	t.Helper()
	c := &e2e.Command{T: t, Name: script, Ended: make(chan error, 1)}
	c.Cmd = exec.Command("bash", "-e", "-o", "pipefail", "-c", script)
	c.Cmd.Env = slices.Concat(os.Environ(), []string{"PATH=" + filepath.Join(e2e.Root(t), "bin") + ":" + os.Getenv("PATH")}, env)
	c.Cmd.Dir, c.Cmd.Stdin, c.Cmd.Stdout, c.Cmd.Stderr = dir, stdin, &c.Stdout, &c.Stderr
	c.Cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := c.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { c.Ended <- c.Cmd.Wait() }()
	t.Cleanup(func() {
		_ = syscall.Kill(-c.Cmd.Process.Pid, syscall.SIGKILL) // it may have exited already
		if t.Failed() {
			t.Logf("%s:\n%s", script, c.Stderr.Tail(2000))
		}
	})
	return c
}

// documentedCommand returns the line of a manual page that matches pattern.
func documentedCommand(t *testing.T, page, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(e2e.Root(t), "docs", page))
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^` + pattern + `.*$`).Find(text)
	if line == nil {
		t.Fatalf("%s has no line that matches %s", page, pattern)
	}
	return string(line)
}

// pcmFrames calls f with each 100 ms of s16le PCM at pipeRate, resampled to 48 kHz, and counts the calls that return true.
func pcmFrames(raw string, f func(samples []float32) bool) (n int) {
	for b := range slices.Chunk([]byte(raw), 2*pipeRate/10) {
		var samples []float32
		for i := 0; i+1 < len(b); i += 2 {
			samples = append(samples, float32(int16(binary.LittleEndian.Uint16(b[i:])))/math.MaxInt16)
		}
		if len(samples) == pipeRate/10 && f(pcm.Resample(samples, pipeRate, pcm.Rate)) {
			n++
		}
	}
	return n
}

// watchPCM returns a function that reports whether a command's stdout has since received 300 ms of audio that satisfies f.
func watchPCM(c *e2e.Command, f func(samples []float32) bool) func() bool {
	const frame = 2 * pipeRate / 10
	read, found := len(c.Stdout.String())/frame*frame, 0
	return func() bool {
		raw := c.Stdout.String()
		raw = raw[read : len(raw)/frame*frame]
		read, found = read+len(raw), found+pcmFrames(raw, f)
		return found >= 3
	}
}

// awaitPCM waits for the condition of watchPCM.
func awaitPCM(c *e2e.Command, what string, f func(samples []float32) bool) {
	c.T.Helper()
	e2e.Until(c.T, what, watchPCM(c, f))
}

func hasTone(hertz float64) func([]float32) bool {
	return func(samples []float32) bool { return pcm.ToneAmplitude(samples, hertz) > 0.1 }
}

func isLoud(samples []float32) bool { return pcm.Level(samples) < 40 }

// liveTone is a pipe that delivers a tone as PCM in real time.
type liveTone struct {
	hertz atomic.Int64 // 0: silence
	out   *os.File
}

func newLiveTone(t *testing.T) *liveTone {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close(); _ = w.Close() })
	l := &liveTone{out: r}
	go func() {
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for range tick.C {
			samples := make([]int16, pipeRate/10)
			for i := range samples {
				samples[i] = int16(12000 * math.Sin(2*math.Pi*float64(l.hertz.Load())*float64(i)/pipeRate))
			}
			if binary.Write(w, binary.LittleEndian, samples) != nil {
				return
			}
		}
	}()
	return l
}

// The pipelines in the manual work as they are printed.
func TestDocumentedPipelines(t *testing.T) {
	mesh := e2e.StartNode(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("Pipes")
	dir, link := t.TempDir(), mesh.URLs[0]+"/r/"+room
	run := func(script, fragment string) *e2e.Command { return shell(t, dir, script, nil, "LINK="+link+fragment) }
	documented := func(pattern string) string { return documentedCommand(t, "use/terminal.md", pattern) }

	run(`rotunda listen "$LINK" --pcm 8000 | head -c 1000`, "").Wait(e2e.Patience) // a closed pipe is not an error
	pty, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer pty.Close()
	refused := shell(t, dir, `rotunda listen "$LINK" --pcm 8000 >&0 || rotunda speak "$LINK" --pcm 8000 || true`, pty, "LINK="+link)
	if refused.Wait(e2e.Patience); !refused.Said("refusing to write PCM to a terminal") || !refused.Said("refusing to read audio from a terminal") {
		t.Errorf("with a terminal: %s", refused.Stderr.Tail(1000))
	}

	savers := []*e2e.Command{run(documented(`rotunda listen .*\| sox`), ""), run(documented(`rotunda listen .*\| ffmpeg`), "")}
	for _, c := range savers {
		e2e.Until(t, "the listener has joined", func() bool { return c.Said(`"listening"`) })
	}
	run(`sox -n tone.wav synth 1.5 sine 440 vol 0.5 && ffmpeg -v error -i tone.wav talk.mp3`, "").Wait(e2e.Patience)
	for _, script := range []string{documented(`espeak-ng .*--pcm`), documented(`ffmpeg .*--pcm`), `rotunda speak "$LINK" --file talk.mp3`} {
		speak := run(script, "#token="+ada.Token)
		if speak.Wait(e2e.Patience); !regexp.MustCompile(`"said":"[12][.s]`).MatchString(speak.Stderr.String()) {
			t.Errorf("%s: want between one and three seconds of audio:\n%s", script, speak.Stderr.Tail(1000))
		}
	}
	ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	for i, file := range []string{"heard.flac", "heard.mp3"} {
		if savers[i].Wait(e2e.Patience); !savers[i].Said("packets expected") {
			t.Errorf("%s: the listener printed no summary on stderr", file)
		}
		raw := run(`ffmpeg -v error -i `+file+` -f s16le -ar 16000 -`, "").Wait(e2e.Patience)
		loud, tone := pcmFrames(raw, isLoud), pcmFrames(raw, hasTone(440))
		t.Logf("%s: %.1f s, of which %.1f s are loud and %.1f s are the tone", file, float64(len(raw))/2/pipeRate, float64(loud)/10, float64(tone)/10)
		if tone == 0 || !strings.Contains(raw, strings.Repeat("\x00", 100)) {
			t.Errorf("%s lacks the tone or the silence", file)
		}
	}
}
