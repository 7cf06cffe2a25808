package failover_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// Players that cannot measure latency are redirected by their IP address. Browsers, pinned clients and clients that
// have chosen a node are not.
func TestGeoIPRedirect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const melbourne, paris = "192.0.2.1", "192.0.2.129" // in the sample file
		m := meshtest.StartNodesWith(t, 2, func(c *config.Config, _ *node.Options) {
			c.HTTP.TrustedProxies = []string{"192.0.2.3"} // m.Client, on the third machine
			c.GeoIP = config.GeoIP{File: "../../internal/geo/testdata/sample.mmdb",
				Regions: []string{string(meshtest.Regions[0]) + " DE", string(meshtest.Regions[1]) + " AU"}}
		})
		noRedirect := m.NoRedirects()
		ada := m.Nth(0).Guest("Ada")
		room := ada.CreateTitledRoom("Everywhere")
		ada.Speak(rotunda.RoomID(room), 440) // pinned, because the sample file also lists her address
		var fenced struct{ ID string }
		ada.Do("POST", "/rooms", map[string]any{"title": "Only here", "regions": meshtest.Regions[:1]}, &fenced, http.StatusCreated)
		far, near := m.Nth(0).URL+"/v1/rooms/", m.Nth(1).URL+"/v1/rooms/"
		send := func(client *http.Client, method, path, from, origin string) *http.Response {
			req, err := http.NewRequestWithContext(t.Context(), method, far+path, strings.NewReader(""))
			noError(t, err)
			req.Header.Set("X-Forwarded-For", from)
			if origin != "" {
				req.Header.Set("Origin", origin)
			}
			res, err := client.Do(req)
			noError(t, err)
			noError(t, res.Body.Close())
			return res
		}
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
		res := send(m.Client(), "GET", room+"/listen.opus", melbourne, "")
		if res.StatusCode != http.StatusOK || !strings.HasPrefix(res.Request.URL.String(), near) {
			t.Errorf("a player that follows the redirect gets %s from %s", res.Status, res.Request.URL)
		}
		if n := m.Nth(1).Metric(`rotunda_moves_total{reason="geoip"}`); n != 1 {
			t.Errorf("%v moves are counted, want 1", n)
		}
	})
}
