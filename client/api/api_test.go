package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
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
