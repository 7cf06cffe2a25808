package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// An edge gets a room token with the scope "media", and never the user's own.
func TestEdgeGetsARoomToken(t *testing.T) {
	core := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Scope string }
		if json.NewDecoder(r.Body).Decode(&body) != nil {
			w.WriteHeader(http.StatusUnprocessableEntity)
			return
		}
		fmt.Fprintf(w, `{"token":"room-%s","expiresIn":1800}`, body.Scope)
	}))
	t.Cleanup(core.Close)
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Received", r.Header.Get("Authorization"))
	}))
	t.Cleanup(edge.Close)

	c := New(core.URL, core.Client())
	c.bearer.set("own")
	c.trust = newTrust(core.URL, c.bearer, nil)
	req := httptest.NewRequestWithContext(t.Context(), http.MethodGet, edge.URL+"/v1/rooms/r/events", http.NoBody)
	req.Header.Set("Authorization", "Bearer own")
	res, err := c.Guard(nil).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	if got, want := res.Header.Get("Received"), "Bearer room-media"; got != want {
		t.Errorf("the edge received %q, want %q", got, want)
	}
}
