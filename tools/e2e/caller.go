package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// Caller is somebody without a browser: a guest who uses the API and the terminal.
type Caller struct {
	T     *testing.T
	URL   string
	User  string `json:"user"`
	Token string `json:"token"`
}

func NewCaller(t *testing.T, url, name string) *Caller {
	t.Helper()
	c := &Caller{T: t, URL: url}
	c.Call("POST", "/v1/guests", fmt.Sprintf(`{"name":%q}`, name), http.StatusCreated, c)
	return c
}

// Call sends one request, checks its status, and decodes the response into into unless that is nil.
func (c *Caller) Call(method, path, body string, want int, into any) {
	c.T.Helper()
	status, answer := c.Ask(method, path, "application/json", body)
	if status != want {
		c.T.Fatalf("%s %s: %d %s, want %d", method, path, status, answer, want)
	}
	if into != nil {
		if err := json.Unmarshal(answer, into); err != nil {
			c.T.Fatal(err)
		}
	}
}

// Ask asks once, with more headers by name and value.
func (c *Caller) Ask(method, path, contentType, body string, headers ...string) (status int, answer []byte) {
	c.T.Helper()
	q, err := http.NewRequestWithContext(c.T.Context(), method, c.URL+path, strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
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
		c.T.Fatal(err)
	}
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	if err != nil {
		c.T.Fatal(err)
	}
	return a.StatusCode, answer
}

// AwaitLog waits until a node can write to the control log again. Call it after a fault that causes a leader election.
func AwaitLog(t *testing.T, url string) {
	t.Helper()
	Until(t, url+" can write to the control log", func() bool {
		status, _ := NewCaller(t, url, "Probe").Ask("POST", "/v1/rooms", "application/json", `{"title":"Probe"}`)
		return status == http.StatusCreated
	})
}

// Room opens a room whose host is c.
func (c *Caller) Room(title string) string { return c.hitlessRoom(title, "") }

// hitlessRoom opens a room whose sound travels so between nodes; empty: as they are configured.
func (c *Caller) hitlessRoom(title, hitless string) string {
	c.T.Helper()
	body := fmt.Sprintf(`{"title":%q}`, title)
	if hitless != "" {
		body = fmt.Sprintf(`{"title":%q,"hitless":%q}`, title, hitless)
	}
	var r struct {
		ID string `json:"id"`
	}
	c.Call("POST", "/v1/rooms", body, http.StatusCreated, &r)
	return r.ID
}
