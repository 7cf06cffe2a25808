package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"
)

// TestAPageGoesToTheNearestNode: whoever opens a room's link at a node that is far away listens at one that is near.
func TestAPageGoesToTheNearestNode(t *testing.T) {
	mesh := startMesh(t)
	target, err := url.Parse(mesh.urls[0])
	if err != nil {
		t.Fatal(err)
	}
	through := httputil.NewSingleHostReverseProxy(target)
	through.FlushInterval = -1 // the event feed
	far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(120 * time.Millisecond): // the distance that is emulated
		case <-r.Context().Done():
			return
		}
		through.ServeHTTP(w, r)
	}))
	t.Cleanup(far.Close)
	t.Cleanup(far.CloseClientConnections) // the feed does not end by itself

	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	ada.opensRoom(mesh.urls[0], "Near and far")
	ada.speaksUp()

	bob.open(far.URL + "/?raw")
	bob.press("Near and far")
	bob.until("has timed the nodes", `(pings => new Set(pings.map(e => new URL(e.name).origin)).size === 3 && performance.now() - Math.max(...pings.map(e => e.responseEnd)) > 500)(
		performance.getEntriesByType("resource").filter(e => e.name.endsWith("/v1/ping") && !e.name.startsWith(location.origin)))`, patience)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.until("listens there", `performance.getEntriesByType("resource").some(e => new URL(e.name).pathname.endsWith("/whep") && !e.name.startsWith(location.origin))`, patience)
}
