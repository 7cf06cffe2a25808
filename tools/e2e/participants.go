package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"syscall"
	"time"

	"rotunda/client/rtc"
)

// At returns the same user at another node.
func (c *Caller) At(url string) *Caller {
	other := *c
	other.URL = url
	return &other
}

// Placed returns a room's home and standby according to c's node.
func (c *Caller) Placed(room string) (home, standby string) {
	var list struct {
		Items []struct{ ID, Home, Standby string } `json:"rooms"`
	}
	c.Call("GET", "/v1/rooms", "", http.StatusOK, &list)
	for _, r := range list.Items {
		if r.ID == room {
			return r.Home, r.Standby
		}
	}
	return "", ""
}

type Member struct {
	Muted, Live bool
	Node, Role  string
	Away        *time.Time // nil while the user is connected
}

// Member returns a user on the room's stage.
func (c *Caller) Member(room, user string) (m Member, onStage bool) {
	c.T.Helper()
	var v struct{ Participants map[string]Member }
	c.Call("GET", "/v1/rooms/"+room, "", 200, &v)
	m, onStage = v.Participants[user]
	return m, onStage
}

// Follow follows the room's events until the test ends, as a page does.
func (c *Caller) Follow(room string) {
	c.T.Helper()
	q, err := http.NewRequestWithContext(c.T.Context(), "GET", c.URL+"/v1/rooms/"+room+"/events", http.NoBody)
	if err != nil {
		c.T.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+c.Token)
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		c.T.Fatal(err)
	}
	if a.StatusCode != http.StatusOK {
		c.T.Fatalf("following the room: %s", a.Status)
	}
	c.T.Cleanup(func() { _ = a.Body.Close() })
	go func() { _, _ = io.Copy(io.Discard, a.Body) }()
}

// DialPlayer makes one attempt to open a WHEP session at path. The session is closed when the test ends.
func (c *Caller) DialPlayer(path string) (*rtc.Player, error) {
	ctx, cancel := context.WithTimeout(c.T.Context(), Patience)
	defer cancel()
	player, err := rtc.DialPlayer(ctx, rtc.ClientConfig{URL: c.URL + path, Token: c.Token}, func(rtc.Received) {})
	if err == nil {
		c.T.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			_ = player.Close(ctx)
		})
	}
	return player, err
}

// Stopped interrupts a listener and returns its summary.
func (c *Command) Stopped() Listened {
	c.T.Helper()
	_ = c.Cmd.Process.Signal(syscall.SIGINT)
	return c.heard(Patience)
}

// heard waits until a listener ends and returns its summary.
func (c *Command) heard(timeout time.Duration) (h Listened) {
	c.T.Helper()
	summary := c.Wait(timeout)
	if err := json.Unmarshal([]byte(summary), &h); err != nil {
		c.T.Fatalf("summary %q: %v", summary, err)
	}
	return h
}
