package whip

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
)

// Only the owner of a session learns why the node ended it, both before and after the registry has processed the end.
func TestEndReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.do("POST", "/v1/rooms/r1/whip", "v=0", ada, sdp)
		b.sessions[0].why = Replaced
		for _, state := range []string{"ending", "ended"} {
			if w := b.do("DELETE", "/v1/rooms/r1/whip/s0", "", ada); w.Code != http.StatusOK || w.Header().Get("Rotunda-Ended") != "replaced" {
				t.Errorf("%s: the owner got status %d and reason %q, want 200 and replaced", state, w.Code, w.Header().Get("Rotunda-Ended"))
			}
			synctest.Wait()
		}
		if w := b.do("DELETE", "/v1/rooms/r1/whip/s0", "", eve); w.Code != http.StatusNotFound || w.Header().Get("Rotunda-Ended") != "" {
			t.Errorf("another user got status %d and reason %q, want 404 and none", w.Code, w.Header().Get("Rotunda-Ended"))
		}
	})
}

// The response tells a publisher why it is muted.
func TestMuteReasonHeader(t *testing.T) {
	for _, why := range []Silence{"", SilentOnEntry, SilentBefore} {
		b := newBench(t, func(c *Config) {
			open := c.Open
			c.Open = func(ctx context.Context, r Request) (Session, string, error) {
				if why != "" {
					r.Silent(why)
				}
				return open(ctx, r)
			}
		})
		w := b.do("POST", "/v1/rooms/r1/whip", "v=0", ada, sdp)
		if got := w.Header().Get("Rotunda-Muted"); w.Code != http.StatusCreated || got != string(why) {
			t.Errorf("got status %d and Rotunda-Muted %q, want 201 and %q", w.Code, got, why)
		}
	}
}

// Publishers on Rotunda's own pages start muted by default, because those pages have an unmute button. Publishers on
// other sites and non-browser clients start unmuted.
func TestInitialMuteState(t *testing.T) {
	b := newBench(t, func(c *Config) { c.Page = func(origin string) bool { return origin == "https://fra1.example.org" } })
	for _, c := range []struct {
		query, origin string
		muted         bool
	}{
		{"", "", false},
		{"", "https://fra1.example.org", true},
		{"", "https://radio.example.com", false},
		{"?muted", "", true},
		{"?muted=true", "https://radio.example.com", true},
		{"?muted=false", "https://fra1.example.org", false},
	} {
		b.do("POST", "/v1/rooms/r1/whip"+c.query, "v=0", ada, sdp, "Origin: "+c.origin)
		if got := b.asked[len(b.asked)-1].Muted; got != c.muted {
			t.Errorf("%q from %q: muted %t, want %t", c.query, c.origin, got, c.muted)
		}
	}
}
