package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda/internal/timing"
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
func (m *mesh) nearerMoves(t *testing.T) (sum float64) {
	t.Helper()
	for i := range m.urls {
		sum += m.series(t, i, `rotunda_moves_total{reason="nearer"}`)
	}
	return sum
}

// TestAPageGoesToTheNearestNode checks that a user who opens a room's link at a distant node listens at a nearby one.
func TestAPageGoesToTheNearestNode(t *testing.T) {
	mesh := startMesh(t)
	far, release := startDelayProxy(t, mesh.urls[0])
	release()

	ada := openBrowser(t, "Ada", adasVoice.record(t))
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	ada.opensRoom(mesh.urls[0], "Near and far")
	ada.speaksUp()

	bob.open(far + "/?raw")
	bob.press("Near and far")
	bob.until("has timed the nodes", `(pings => new Set(pings.map(e => new URL(e.name).origin)).size === 3 && performance.now() - Math.max(...pings.map(e => e.responseEnd)) > 500)(
		performance.getEntriesByType("resource").filter(e => e.name.endsWith("/v1/ping") && !e.name.startsWith(location.origin)))`, patience)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.until("listens there", `performance.getEntriesByType("resource").some(e => new URL(e.name).pathname.endsWith("/whep") && !e.name.startsWith(location.origin))`, patience)
}

// TestAListenerMovesWithoutAGap checks that a page starts playing at a distant node and moves to a nearby one without
// an audible gap. The connection details show the node's region. A page opened with ?pin does not move.
func TestAListenerMovesWithoutAGap(t *testing.T) { trials(t, listenerMoves) }

func listenerMoves(t *testing.T, r *trial) {
	const posted = `performance.getEntriesByType("resource").filter(e => new URL(e.name).pathname.endsWith("/whep"))`
	mesh, _, room := spoken(t, "Near and far")
	far, release := startDelayProxy(t, mesh.urls[1])
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.open(far + "/r/" + room)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(voice{440, 440}, false)
	bob.measureSilences()
	release()
	bob.until("hears a second connection", `Object.keys(testSilences.first).length > 1`, patience)
	until(t, "only one session is left", func() bool {
		return mesh.nearerMoves(t) == 1 && mesh.series(t, 0, "rotunda_listeners")+mesh.series(t, 1, "rotunda_listeners")+mesh.series(t, 2, "rotunda_listeners") == 1
	})
	bob.hears(voice{440, 440}, false)
	r.within("nearer_longest_silence", time.Duration(evalNumber(bob, `testSilences.longest`)*float64(time.Millisecond)), gapMax)

	bob.press("More")
	bob.press("Connection details")
	bob.until("sees region, round trip and transport", `/Region\s+(us-east|eu-west|ap-south)\s[^]*Round trip\s+\d+ ms\s+Transport\s+UDP/.test(document.body.innerText)`, patience)
	bob.screen("connection")

	bob.open(far + "/r/" + room + "?pin")
	bob.press("Start listening")
	bob.hears(voice{440, 440}, false)
	bob.until("has not searched", posted+`.every(e => e.name.startsWith(location.origin)) && !performance.getEntriesByType("resource").some(e => /finder|ping/.test(e.name))`, patience)
}

// TestTheTerminalMovesToTheNearestNode checks that `rotunda listen` and `rotunda speak` leave a distant node without an
// audible gap, and that a new room's home moves with its host.
func TestTheTerminalMovesToTheNearestNode(t *testing.T) { trials(t, terminalMoves) }

func terminalMoves(t *testing.T, r *trial) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	mesh := startMesh(t)
	far, release := startDelayProxy(t, mesh.urls[0])
	ada := newCaller(t, mesh.urls[0], "Ada")
	room := ada.room("Near and far")
	speaks := terminal(t, "speak", far+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "120s")
	until(t, "Ada speaks", func() bool { return speaks.said("speaking") })
	moving, pinned := terminal(t, "listen", far+"/r/"+room, "--json"), terminal(t, "listen", far+"/r/"+room, "--json", "--pin")
	until(t, "both listen", func() bool { return moving.said("listening") && pinned.said("listening") })
	release()
	until(t, "both have moved", func() bool {
		return mesh.nearerMoves(t) == 2 && strings.Count(moving.stderr.String(), "listening") == 2 && strings.Count(speaks.stderr.String(), "speaking") == 2
	})
	until(t, "the room's home is where its host is", func() bool {
		host, _ := ada.member(room, ada.User)
		home, _ := ada.placed(room)
		return host.Live && !host.Muted && home == host.Node
	})
	moved, stayed := moving.stopped(), pinned.stopped()
	if moved.Sessions > 2 { // a stall also makes a client move
		timing.Errorf(t, "the listener had %d sessions, want 2", moved.Sessions)
	}
	if moved.Sessions < 2 || stayed.Sessions != 1 {
		t.Errorf("the listener had %d sessions and the pinned one %d, want 2 and 1", moved.Sessions, stayed.Sessions)
	}
	probes := []*command{
		terminal(t, "listen", mesh.urls[2]+"/r/"+room, "--pin"), terminal(t, "speak", mesh.urls[2], "--tone", "440", "--pin", "--keep"),
	}
	until(t, "the pinned clients are connected", func() bool { return probes[0].said("listening") && probes[1].said("speaking") })
	mesh.kill(t, 2)
	for _, probe := range probes {
		until(t, probe.name+" --pin fails with its node", func() bool { return probe.said("rotunda: the media connection was lost") })
	}
	r.within("nearer_terminal_longest_gap", time.Duration(moved.LongestGapMS*float64(time.Millisecond)), gapMax)
}
