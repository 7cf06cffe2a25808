package audio_test

import (
	"net/http"

	"rotunda/node/meshtest"
)

// socketRefused checks that a request for a socket is refused with the given status, and returns the response.
func socketRefused(p *meshtest.User, room, query string, status int) (res *http.Response, body string) {
	p.T().Helper()
	if _, res, body = p.DialSocket(room, query, p.Mesh().NoRedirects()); res.StatusCode != status {
		p.T().Fatalf("a socket with %q: %d %s, want %d", query, res.StatusCode, body, status)
	}
	return res, body
}
