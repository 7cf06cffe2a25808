package access_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// throughEdge sends every request to an edge. It follows the edge's redirects to the core node, as a client would.
type throughEdge struct {
	http.RoundTripper
	core, edge string // hosts
}

func (e throughEdge) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Host, r.Host = e.edge, e.edge
	res, err := e.RoundTripper.RoundTrip(r)
	if err != nil || res.StatusCode != http.StatusTemporaryRedirect {
		return res, err
	}
	to, err := res.Location()
	if err != nil || to.Host != e.core {
		return res, err
	}
	res.Body.Close()
	r.URL, r.Host = to, to.Host
	if to.Query().Has("token") { // a download; WHIP and WHEP clients repeat the header (RFC 9725 §4.5)
		r.Header.Del("Authorization")
	}
	if r.GetBody != nil {
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return e.RoundTripper.RoundTrip(r)
}

// Every caller gets the same answer from every route at an edge as at a core node.
func TestAccessAtAnEdge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, func(c *config.Config, o *node.Options) {
			c.Recording.Allowed, c.HTTP.Embed, o.Logger = true, []string{"*"}, slog.New(slog.DiscardHandler)
		}, node.Features()...)
		m.AddEdge("us-east")
		if policyTable(m.Nth(1)) != policyTable(m.Nth(0)) {
			t.Error("the edge and the core node have different tables of routes")
		}
		routes := publicRoutes(m)
		m.Client().Transport = throughEdge{m.Client().Transport, strings.TrimPrefix(m.Nth(0).URL, "http://"), strings.TrimPrefix(m.Nth(1).URL, "http://")}
		table, err := os.ReadFile("testdata/access.txt")
		noError(t, err)
		rooms := []struct{ visibility, phase, column string }{{"public", "-", "-"}, {"public", "live", `public\S*`}, {"private", "live", "private"}}
		for _, c := range rooms {
			called := routes
			if c.visibility == "public" && c.phase == "live" { // by default, only the private room is written to
				called = meshtest.Scale(readRoutes(routes), routes)
			}
			for route, cells := range accessRows(m, called, c.visibility, c.phase, newAccessRoom(m, c.visibility, "live", false)) {
				row := fmt.Sprintf(`(?m)^%s *%s +%s +%s$`, regexp.QuoteMeta(route), c.phase, c.column, regexp.QuoteMeta(strings.TrimSpace(cells)))
				if !regexp.MustCompile(row).Match(table[max(0, bytes.Index(table, []byte("\n"+route))):]) {
					t.Errorf("%s in a %s room: the edge answers %s, which differs from testdata/access.txt", route, c.visibility, cells)
				}
			}
		}
	})
}
