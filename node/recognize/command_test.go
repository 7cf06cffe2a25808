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
)

func shell(t *testing.T, script string, args ...string) Recognizer {
	return mustNew(t, Config{Command: append([]string{"sh", "-c", script, "sh"}, args...)})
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
