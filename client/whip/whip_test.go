package whip

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestNodeCannotDirectTheTokenToAnotherRoute(t *testing.T) {
	for status, want := range map[int]string{http.StatusCreated: "outside the endpoint", http.StatusTemporaryRedirect: "another path"} {
		for _, location := range []string{"/v1/profile", "/v1/rooms/r/whep/..", "/v1/rooms/r/whep/%2e%2e/end"} {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Location", location)
				w.WriteHeader(status)
			}))
			c := Client{HTTP: node.Client(), Endpoint: node.URL + "/v1/rooms/r/whep"}
			if _, err := c.Open(t.Context(), "v=0"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%d with the location %s: %v", status, location, err)
			}
			node.Close()
		}
	}
}
