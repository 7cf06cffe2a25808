//go:build unix

package recognize

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda/node/audio/pcm"
)

func shell(t *testing.T, script string, args ...string) Recognizer {
	return mustNew(t, Config{Command: append([]string{"sh", "-c", script, "sh"}, args...)})
}

// librivox returns a sentence from the Debian package pocketsphinx-testdata.
func librivox(t *testing.T, number string) []float32 {
	t.Helper()
	f, err := os.Open("/usr/share/pocketsphinx/test/data/librivox/sense_and_sensibility_01_austen_64kb-" + number + ".wav")
	if err != nil {
		t.Fatalf("%v: install pocketsphinx, pocketsphinx-en-us and pocketsphinx-testdata", err)
	}
	defer f.Close()
	wav, err := pcm.ReadWAV(f, 60*Rate)
	if err != nil {
		t.Fatal(err)
	}
	return wav.Samples
}

func TestPocketSphinx(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a real recognizer")
	}
	r := run(t, Options{Recognizer: mustNew(t, Config{Command: []string{"pocketsphinx_continuous", "-infile", "/dev/stdin"}})})
	for i, c := range []struct{ number, words string }{{"0880", "young man"}, {"0930", "might even"}} {
		at, audio := epoch.Add(time.Duration(i)*time.Minute), librivox(t, c.number)
		r.Write("ada", at, append(audio, silence(time.Second)...))
		l := next(t, r.finals)
		t.Logf("%v to %v: %s", l.Start.Sub(at), l.End.Sub(at), l.Text)
		if !strings.Contains(l.Text, c.words) || l.Start.Sub(at).Abs() > time.Second || l.End.Sub(at.Add(duration(len(audio)))).Abs() > time.Second {
			t.Errorf("line %+v, want %q from %v for %v", l, c.words, at, duration(len(audio)))
		}
	}
}

func TestCommandOutput(t *testing.T) {
	t.Setenv("ROTUNDA_SECRET", "secret")
	got, err := transcribe(t, shell(t, `cat >/dev/null; echo '{"partial": "a"}'; printf '%s\r\n' "$CAPTION_LANGUAGE$ROTUNDA_SECRET"; head -c 200000 /dev/zero; printf '\nlast'`), utterance())
	if err != nil || len(got) != 4 {
		t.Fatalf("%d results, %v; want 4", len(got), err)
	}
	if got[0].Final || got[0].Text != "a" || got[1].Text != "pt-BR" || !got[1].Final || !near(got[1].Start, epoch) || len(got[2].Text) > lineMax || got[3].Text != "last" {
		t.Errorf("results %+v, %+v, %d bytes, %+v", got[0], got[1], len(got[2].Text), got[3])
	}
}

func TestCommandErrors(t *testing.T) {
	err := Check(t.Context(), shell(t, `seq 5000 >&2; echo no such model >&2; exit 3`), "")
	if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.HasSuffix(err.Error(), "no such model") || len(err.Error()) > 2*stderrMax {
		t.Errorf("error %v, want the status and the end of standard error", err)
	}
	missing := filepath.Join(t.TempDir(), "missing")
	if err := Check(t.Context(), mustNew(t, Config{Command: []string{missing}}), ""); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("error %v, want the name of the missing program", err)
	}
}

func TestCommandIsRestarted(t *testing.T) {
	script := `if mkdir "$1"; then exit 1; fi; while [ $(head -c 32000 | wc -c) -gt 0 ]; do echo hello; done`
	r := run(t, Options{Recognizer: shell(t, script, filepath.Join(t.TempDir(), "started"))})
	r.Write("ada", epoch, utterance())
	next(t, r.errs)
	r.Write("ada", epoch.Add(time.Minute), utterance())
	if l := next(t, r.finals); l.Text != "hello" || l.Speaker != "ada" {
		t.Errorf("line %+v after the restart", l)
	}
}

// The command's child holds a FIFO open, so the end of the FIFO shows that the child was killed.
func TestCommandIsKilledWithItsChildren(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	r := run(t, Options{Recognizer: shell(t, `sleep 600 >"$1" & wait`, fifo)})
	r.Write("ada", epoch, utterance())
	f, err := os.Open(fifo)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r.stop()
	closed := make(chan error, 1)
	go func() { _, err := io.ReadAll(f); closed <- err }()
	if err := next(t, closed); err != nil {
		t.Error(err)
	}
}
