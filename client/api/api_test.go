package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// A token renewed through the event feed is also used by the client's copies for other nodes.
func TestTokenIsRenewed(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != "Bearer first" {
			t.Errorf("Authorization = %q", got)
		}
		fmt.Fprint(w, "event: token\ndata: {\"token\":\"second\"}\n\nevent: token\ndata: {}\n\n")
	}))
	defer s.Close()
	c := New(s.URL, s.Client())
	c.bearer.set("first")
	elsewhere := c.At("http://elsewhere")
	if _, err := c.feed(t.Context(), "r", Events{}); err != nil {
		t.Fatal(err)
	}
	if got := elsewhere.Token(); got != "second" {
		t.Errorf("the token is %q, want the fresh one", got)
	}
}

// A node may close an idle connection just as the client sends a write on it.
func TestWriteIsRepeatedIfItsConnectionCloses(t *testing.T) {
	keys := make(chan string, 4)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if keys <- r.Header.Get("Idempotency-Key"); len(keys) == 2 {
			panic(http.ErrAbortHandler)
		}
	}))
	defer s.Close()
	c := New(s.URL, s.Client())
	c.bearer.set("token")
	for range 2 {
		if err := c.Call(t.Context(), http.MethodPatch, "/v1/rooms/r", map[string]string{"title": "T"}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if first, second, repeated := <-keys, <-keys, <-keys; first == second || second != repeated {
		t.Errorf("the keys are %q, %q and %q; want a new one for each write, and the same one for its repetition", first, second, repeated)
	}
}

// closeAtSecondRequest starts a server that closes the connection of its second request, and responds to others with a token.
func closeAtSecondRequest(t *testing.T) *httptest.Server {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
		_, _ = w.Write([]byte(`{"token":"t"}`))
	}))
	t.Cleanup(s.Close)
	return s
}

func TestSignInIsRepeatedIfItsConnectionCloses(t *testing.T) {
	s := closeAtSecondRequest(t)
	c := New(s.URL, s.Client())
	for range 2 {
		if err := c.Call(t.Context(), http.MethodPost, guestsPath, map[string]string{"name": "Ada"}, nil); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTokenExchangeIsRepeatedIfItsConnectionCloses(t *testing.T) {
	s := closeAtSecondRequest(t)
	c := New(s.URL, s.Client())
	c.bearer.set("token")
	trust := newTrust(s.URL, c.bearer, s.Client().Transport)
	for range 2 {
		if _, err := trust.exchangeAt(t.Context(), s.URL, "r", "edge"); err != nil {
			t.Fatal(err)
		}
	}
}
