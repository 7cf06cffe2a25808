package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// caller is somebody without a browser: a guest who uses the API and the terminal.
type caller struct {
	t     *testing.T
	url   string
	User  string `json:"user"`
	Token string `json:"token"`
}

func newCaller(t *testing.T, url, name string) *caller {
	t.Helper()
	c := &caller{t: t, url: url}
	c.call("POST", "/v1/guests", fmt.Sprintf(`{"name":%q}`, name), http.StatusCreated, c)
	return c
}

// call sends one request, checks its status, and decodes the response into into unless that is nil.
func (c *caller) call(method, path, body string, want int, into any) {
	c.t.Helper()
	status, answer := c.ask(method, path, "application/json", body)
	if status != want {
		c.t.Fatalf("%s %s: %d %s, want %d", method, path, status, answer, want)
	}
	if into != nil {
		if err := json.Unmarshal(answer, into); err != nil {
			c.t.Fatal(err)
		}
	}
}

// ask asks once, with more headers by name and value.
func (c *caller) ask(method, path, contentType, body string, headers ...string) (status int, answer []byte) {
	c.t.Helper()
	q, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	if body != "" {
		q.Header.Set("Content-Type", contentType)
	}
	if c.Token != "" {
		q.Header.Set("Authorization", "Bearer "+c.Token)
	}
	for pair := range slices.Chunk(headers, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		c.t.Fatal(err)
	}
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return a.StatusCode, answer
}

// awaitLog waits until a node can write to the control log again. Call it after a fault that causes a leader election.
func awaitLog(t *testing.T, url string) {
	t.Helper()
	until(t, url+" can write to the control log", func() bool {
		status, _ := newCaller(t, url, "Probe").ask("POST", "/v1/rooms", "application/json", `{"title":"Probe"}`)
		return status == http.StatusCreated
	})
}

// room opens a room whose host is c.
func (c *caller) room(title string) string { return c.hitlessRoom(title, "") }

// hitlessRoom opens a room whose sound travels so between nodes; empty: as they are configured.
func (c *caller) hitlessRoom(title, hitless string) string {
	c.t.Helper()
	body := fmt.Sprintf(`{"title":%q}`, title)
	if hitless != "" {
		body = fmt.Sprintf(`{"title":%q,"hitless":%q}`, title, hitless)
	}
	var r struct {
		ID string `json:"id"`
	}
	c.call("POST", "/v1/rooms", body, http.StatusCreated, &r)
	return r.ID
}

// terminal starts the binary and returns what it says. It is stopped when the test ends.
func terminal(t *testing.T, args ...string) *command {
	t.Helper()
	c := &command{t: t, name: "rotunda " + args[0], ended: make(chan error, 1)}
	c.cmd = exec.Command(filepath.Join(root(t), "bin", "rotunda"), args...)
	if args[0] == "speak" || args[0] == "listen" {
		c.cmd.Env = append(os.Environ(), "GOMAXPROCS=1") // a second thread would be woken for every packet
	}
	c.cmd.Stdout, c.cmd.Stderr = &c.stdout, &c.stderr
	ownShare(c.cmd)
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { c.ended <- c.cmd.Wait() }()
	t.Cleanup(func() { _ = c.cmd.Process.Kill() })
	return c
}

type command struct {
	t              *testing.T
	name           string
	cmd            *exec.Cmd
	stdout, stderr lines
	ended          chan error
}

// said reports whether the program has logged that.
func (c *command) said(what string) bool { return strings.Contains(c.stderr.String(), what) }

// wait waits for the end, which must be a good one.
func (c *command) wait(timeout time.Duration) string {
	c.t.Helper()
	select {
	case err := <-c.ended:
		if err != nil {
			c.t.Fatalf("%s: %v\n%s", c.name, err, c.stderr.tail(2000))
		}
	case <-time.After(timeout):
		c.t.Fatalf("%s does not end within %v:\n%s", c.name, timeout, c.stderr.tail(2000))
	}
	return c.stdout.String()
}

// listened is `rotunda listen --json`'s summary.
type listened struct {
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

// series reads one series of a node's /metrics.
func (m *mesh) series(t *testing.T, node int, name string) float64 {
	t.Helper()
	admin, _ := m.row(t, node)
	return scraped(t, admin, name)
}

// scraper spares the nodes the compression of series that tests read many times a second.
var scraper = &http.Client{Transport: &http.Transport{DisableCompression: true}}

// scraped reads one series at a node's admin address.
func scraped(t *testing.T, admin, name string) float64 {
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

// until waits for a condition that comes about by itself.
func until(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for asked := time.Now(); !holds(); asked = rest(asked) {
		if asked.After(deadline) {
			t.Fatalf("not after %v: %s", patience, what)
		}
	}
}

// rest pauses between two looks at a condition, and returns when the next look begins. The pause grows with the time that the last look took:
// twenty scrapes a second would cost a node more than the room that it serves.
func rest(asked time.Time) time.Time {
	time.Sleep(min(max(20*time.Since(asked), 40*time.Millisecond), 200*time.Millisecond))
	return time.Now()
}
