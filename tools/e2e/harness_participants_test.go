package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"syscall"
	"time"

	"rotunda/node/client/rtc"
)

// at returns the same user at another node.
func (c *caller) at(url string) *caller {
	other := *c
	other.url = url
	return &other
}

// placed returns a room's home and standby according to c's node.
func (c *caller) placed(room string) (home, standby string) {
	var list struct {
		Items []struct{ ID, Home, Standby string } `json:"rooms"`
	}
	c.call("GET", "/v1/rooms", "", http.StatusOK, &list)
	for _, r := range list.Items {
		if r.ID == room {
			return r.Home, r.Standby
		}
	}
	return "", ""
}

type member struct {
	Muted, Live bool
	Node, Role  string
	Away        *time.Time // nil while the user is connected
}

// member returns a user on the room's stage.
func (c *caller) member(room, user string) (m member, onStage bool) {
	c.t.Helper()
	var v struct{ Participants map[string]member }
	c.call("GET", "/v1/rooms/"+room, "", 200, &v)
	m, onStage = v.Participants[user]
	return m, onStage
}

// stage makes c ask to speak, and host approve.
func (c *caller) stage(host *caller, room string) {
	c.t.Helper()
	c.call("POST", "/v1/rooms/"+room+"/requests", `{}`, http.StatusOK, nil)
	host.call("POST", "/v1/rooms/"+room+"/requests/"+c.User+"/approve", `{}`, http.StatusOK, nil)
	until(c.t, "the node knows who is on stage", func() bool { _, on := c.member(room, c.User); return on })
}

// follow follows the room's events until the test ends, as a page does.
func (c *caller) follow(room string) {
	c.t.Helper()
	q, err := http.NewRequestWithContext(c.t.Context(), "GET", c.url+"/v1/rooms/"+room+"/events", http.NoBody)
	if err != nil {
		c.t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+c.Token)
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		c.t.Fatal(err)
	}
	if a.StatusCode != http.StatusOK {
		c.t.Fatalf("following the room: %s", a.Status)
	}
	c.t.Cleanup(func() { _ = a.Body.Close() })
	go func() { _, _ = io.Copy(io.Discard, a.Body) }()
}

// dialPlayer makes one attempt to open a WHEP session at path. The session is closed when the test ends.
func (c *caller) dialPlayer(path string) (*rtc.Player, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	player, err := rtc.DialPlayer(ctx, rtc.ClientConfig{URL: c.url + path, Token: c.Token}, func(rtc.Received) {})
	if err == nil {
		c.t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			_ = player.Close(ctx)
		})
	}
	return player, err
}

// stopped interrupts a listener and returns its summary.
func (c *command) stopped() listened {
	c.t.Helper()
	_ = c.cmd.Process.Signal(syscall.SIGINT)
	return c.heard(patience)
}

// heard waits until a listener ends and returns its summary.
func (c *command) heard(timeout time.Duration) (h listened) {
	c.t.Helper()
	summary := c.wait(timeout)
	if err := json.Unmarshal([]byte(summary), &h); err != nil {
		c.t.Fatalf("summary %q: %v", summary, err)
	}
	return h
}
