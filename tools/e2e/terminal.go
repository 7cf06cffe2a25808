package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Terminal starts the binary and returns what it says. It is stopped when the test ends.
func Terminal(t *testing.T, args ...string) *Command {
	t.Helper()
	c := &Command{T: t, Name: "rotunda " + args[0], Ended: make(chan error, 1)}
	c.Cmd = exec.Command(filepath.Join(Root(t), "bin", "rotunda"), args...)
	if args[0] == "speak" || args[0] == "listen" {
		c.Cmd.Env = append(os.Environ(), "GOMAXPROCS=1") // a second thread would be woken for every packet
	}
	c.Cmd.Stdout, c.Cmd.Stderr = &c.Stdout, &c.Stderr
	ownShare(c.Cmd)
	if err := c.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { c.Ended <- c.Cmd.Wait() }()
	t.Cleanup(func() { _ = c.Cmd.Process.Kill() })
	return c
}

type Command struct {
	T              *testing.T
	Name           string
	Cmd            *exec.Cmd
	Stdout, Stderr Lines
	Ended          chan error
}

// Said reports whether the program has logged that.
func (c *Command) Said(what string) bool { return strings.Contains(c.Stderr.String(), what) }

// Wait waits for the end, which must be a good one.
func (c *Command) Wait(timeout time.Duration) string {
	c.T.Helper()
	select {
	case err := <-c.Ended:
		if err != nil {
			c.T.Fatalf("%s: %v\n%s", c.Name, err, c.Stderr.Tail(2000))
		}
	case <-time.After(timeout):
		c.T.Fatalf("%s does not end within %v:\n%s", c.Name, timeout, c.Stderr.Tail(2000))
	}
	return c.Stdout.String()
}

// Listened is `rotunda listen --json`'s summary.
type Listened struct {
	Expected     int     `json:"expected"`
	Missing      int     `json:"missing"`
	Late         int     `json:"late"`
	LongestGapMS float64 `json:"longest_gap_ms"`
	JoinMS       float64 `json:"join_ms"`
	Node         string  `json:"node"`
	Sessions     int     `json:"sessions"`
	Age          struct {
		P50, P95, P99 *float64
	} `json:"age_ms"`
}

// Series reads one series of a node's /metrics.
func (m *Mesh) Series(t *testing.T, node int, name string) float64 {
	t.Helper()
	admin, _ := m.Row(t, node)
	return Scraped(t, admin, name)
}

// scraper spares the nodes the compression of series that tests read many times a second.
var scraper = &http.Client{Transport: &http.Transport{DisableCompression: true}}

// Scraped reads one series at a node's admin address.
func Scraped(t *testing.T, admin, name string) float64 {
	t.Helper()
	a, err := scraper.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(body)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			var v float64
			if _, err := fmt.Sscan(value, &v); err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("%s has no series %s", admin, name)
	return 0
}

// Until waits for a condition that comes about by itself.
func Until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(Patience)
	for asked := time.Now(); !holds(); asked = Rest(asked) {
		if asked.After(deadline) {
			t.Fatalf("not after %v: %s", Patience, what)
		}
	}
}

// Rest pauses between two looks at a condition, and returns when the next look begins. The pause grows with the time that the last look took:
// twenty scrapes a second would cost a node more than the room that it serves.
func Rest(asked time.Time) time.Time {
	time.Sleep(min(max(20*time.Since(asked), 40*time.Millisecond), 200*time.Millisecond))
	return time.Now()
}

// Patience is the timeout of every wait for something that must happen. Only a failing test reaches it.
const Patience = time.Minute

func (m *Mesh) Ask(t *testing.T, into any, args ...string) {
	t.Helper()
	out, err := exec.Command(filepath.Join(Root(t), "bin", "rotunda"), args...).Output()
	if err != nil {
		t.Fatalf("rotunda %s: %v", strings.Join(args, " "), err)
	}
	if err := json.Unmarshal(out, into); err != nil {
		t.Fatalf("rotunda %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
