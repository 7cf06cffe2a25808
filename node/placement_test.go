package node

import (
	"net/http"
	"strings"
	"testing"

	"rotunda/node/config"
)

// Players that cannot measure latency are redirected by their IP address. Browsers, pinned clients and clients that
// have chosen a node are not.
func TestGeoIPRedirect(t *testing.T) {
	virtual(t, func(t *testing.T) {
		const melbourne, paris = "192.0.2.1", "192.0.2.129" // in the sample file
		m := startNodesWith(t, 2, func(c *config.Config, _ *Options) {
			c.HTTP.TrustedProxies = []string{clientsIP}
			c.GeoIP = config.GeoIP{File: "internal/geo/testdata/sample.mmdb", Regions: []string{string(testRegions[0]) + " DE", string(testRegions[1]) + " AU"}}
		})
		ada := m.guest(0, "Ada")
		room := ada.createRoom("Everywhere")
		defer ada.sayTone(room, 440)()
		var fenced struct{ ID string }
		ada.do("POST", "/rooms", map[string]any{"title": "Only here", "regions": testRegions[:1]}, &fenced, http.StatusCreated)
		far, near := m.nodes[0].cfg.HTTP.URL+"/v1/rooms/", m.nodes[1].cfg.HTTP.URL+"/v1/rooms/"
		send := func(client *http.Client, method, path, from, origin string) *http.Response {
			req, err := http.NewRequestWithContext(t.Context(), method, far+path, strings.NewReader(""))
			must(t, err)
			req.Header.Set("X-Forwarded-For", from)
			if origin != "" {
				req.Header.Set("Origin", origin)
			}
			res, err := client.Do(req)
			must(t, err)
			must(t, res.Body.Close())
			return res
		}
		noRedirect := m.noRedirects()
		for _, c := range []struct{ method, path, from, origin, want string }{
			{"GET", room + "/listen.opus", melbourne, "", near + room + "/listen.opus?moved=geoip"},
			{"POST", room + "/whep?pass=p", melbourne, "", near + room + "/whep?moved=geoip&pass=p"},
			{"POST", room + "/whip", melbourne, "", near + room + "/whip?moved=geoip"},
			{"GET", room + "/listen.opus", paris, "", ""},
			{"GET", room + "/listen.opus?pin", melbourne, "", ""},
			{"POST", room + "/whep?moved=nearer", melbourne, "", ""},
			{"POST", room + "/whep", melbourne, "https://app.example", ""},
			{"POST", fenced.ID + "/whep", melbourne, "", ""},
		} {
			if got := send(noRedirect, c.method, c.path, c.from, c.origin).Header.Get("Location"); got != c.want {
				t.Errorf("%s %s from %s redirects to %q, want %q", c.method, c.path, c.from, got, c.want)
			}
		}
		res := send(m.client, "GET", room+"/listen.opus", melbourne, "")
		if res.StatusCode != http.StatusOK || !strings.HasPrefix(res.Request.URL.String(), near) {
			t.Errorf("a player that follows the redirect gets %s from %s", res.Status, res.Request.URL)
		}
		if n := m.counted(1, `rotunda_moves_total{reason="geoip"}`); n != 1 {
			t.Errorf("%v moves are counted, want 1", n)
		}
	})
}
