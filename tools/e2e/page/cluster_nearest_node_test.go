package page

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// startDelayProxy starts a proxy that delays HTTP requests to a node by 120 ms, and returns its URL. The proxy blocks requests
// for the list of regions until release is called, so clients cannot search for a nearer node before then.
func startDelayProxy(t *testing.T, node string) (address string, release func()) {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	through := httputil.NewSingleHostReverseProxy(target)
	through.FlushInterval = -1 // do not buffer the event feed
	released := make(chan struct{})
	far := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/edges/regions" {
			select {
			case <-released:
			case <-r.Context().Done():
			}
		}
		select {
		case <-time.After(120 * time.Millisecond): // the emulated distance
		case <-r.Context().Done():
			return
		}
		through.ServeHTTP(w, r)
	}))
	t.Cleanup(far.Close)
	t.Cleanup(far.CloseClientConnections) // the feed does not end by itself
	return far.URL, sync.OnceFunc(func() { close(released) })
}

// nearerMoves returns how many sessions in the mesh have moved to a nearer node.
func nearerMoves(t *testing.T, m *e2e.Mesh) (sum float64) {
	t.Helper()
	for i := range m.URLs {
		sum += m.Series(t, i, `rotunda_moves_total{reason="nearer"}`)
	}
	return sum
}

// TestAPageGoesToTheNearestNode checks that a user who opens a room's link at a distant node listens at a nearby one.
func TestAPageGoesToTheNearestNode(t *testing.T) {
	mesh := e2e.StartMesh(t)
	far, release := startDelayProxy(t, mesh.URLs[0])
	release()

	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	ada.opensRoom(mesh.URLs[0], "Near and far")
	ada.speaksUp()

	bob.open(far + "/?raw")
	bob.press("Near and far")
	bob.until("has timed the nodes", `(pings => new Set(pings.map(e => new URL(e.name).origin)).size === 3 && performance.now() - Math.max(...pings.map(e => e.responseEnd)) > 500)(
		performance.getEntriesByType("resource").filter(e => e.name.endsWith("/v1/ping") && !e.name.startsWith(location.origin)))`, e2e.Patience)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.until("listens there", `performance.getEntriesByType("resource").some(e => new URL(e.name).pathname.endsWith("/whep") && !e.name.startsWith(location.origin))`, e2e.Patience)
}

// TestAListenerMovesWithoutAGap checks that a page starts playing at a distant node and moves to a nearby one without
// an audible gap. The connection details show the node's region. A page opened with ?pin does not move.
func TestAListenerMovesWithoutAGap(t *testing.T) {
	const posted = `performance.getEntriesByType("resource").filter(e => new URL(e.name).pathname.endsWith("/whep"))`
	mesh, _, room := spoken(t, "Near and far")
	far, release := startDelayProxy(t, mesh.URLs[1])
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(far + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(voice{440, 440}, false)
	bob.measureSilences()
	release()
	bob.until("hears a second connection", `Object.keys(testSilences.first).length > 1`, e2e.Patience)
	e2e.Until(t, "only one session is left", func() bool {
		return nearerMoves(t, mesh) == 1 && mesh.Series(t, 0, "rotunda_listeners")+mesh.Series(t, 1, "rotunda_listeners")+mesh.Series(t, 2, "rotunda_listeners") == 1
	})
	bob.hears(voice{440, 440}, false)
	bob.wantSeamlessSwitch("nearer")

	bob.menu("Can’t hear?")
	bob.until("sees region, round trip and transport", `/Region\s+(us-east|eu-west|ap-south)\s[^]*Round trip\s+\d+ ms\s+Transport\s+UDP/.test(document.body.innerText)`, e2e.Patience)
	bob.screen("connection")

	bob.open(far + "/r/" + room + "?pin")
	bob.press("Start listening")
	bob.hears(voice{440, 440}, false)
	bob.until("has not searched", posted+`.every(e => e.name.startsWith(location.origin)) && !performance.getEntriesByType("resource").some(e => /finder|ping/.test(e.name))`, e2e.Patience)
}
