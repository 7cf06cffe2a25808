package node

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rotunda/node/config"
	"rotunda/node/identity"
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
	virtual(t, func(t *testing.T) {
		dir := t.TempDir()
		m := startNodesWith(t, 2, func(c *config.Config, o *Options) {
			c.Recording.Allowed, c.HTTP.Embed, o.Logger = true, []string{"*"}, slog.New(slog.DiscardHandler)
			if c.ID == logNode {
				return
			}
			keys := filepath.Dir(c.TLS.CA)
			ca, err := identity.LoadAuthority(keys)
			must(t, err)
			_, err = ca.CreateNode(dir, identity.NodeRequest{ID: c.ID, Region: c.Region, Edge: true}, time.Now())
			must(t, err)
			name := filepath.Join(dir, string(c.ID))
			c.TLS = config.TLS{CA: c.TLS.CA, Cert: name + ".crt", Key: name + ".key"}
			c.Log, c.Tokens.SigningKey, c.Tokens.Guests, c.Tokens.Verify = config.Log{}, "", false, []string{filepath.Join(keys, "token.pub")}
		}, Features()...)
		if policyTable(m.nodes[1]) != policyTable(m.nodes[0]) {
			t.Error("the edge and the core node have different tables of routes")
		}
		routes := m.publicRoutes()
		m.client.Transport = throughEdge{m.client.Transport, strings.TrimPrefix(m.urls[0], "http://"), strings.TrimPrefix(m.urls[1], "http://")}
		table, err := os.ReadFile("testdata/access.txt")
		must(t, err)
		for _, c := range []struct{ visibility, phase, column string }{{"public", "-", "-"}, {"public", "live", `public\S*`}, {"private", "live", "private"}} {
			for route, cells := range m.accessRows(routes, c.visibility, c.phase, m.newAccessRoom(c.visibility, "live", false)) {
				row := fmt.Sprintf(`(?m)^%s *%s +%s +%s$`, regexp.QuoteMeta(route), c.phase, c.column, regexp.QuoteMeta(strings.TrimSpace(cells)))
				if !regexp.MustCompile(row).Match(table) {
					t.Errorf("%s in a %s room: the edge answers %s, which differs from testdata/access.txt", route, c.visibility, cells)
				}
			}
		}
	})
}
