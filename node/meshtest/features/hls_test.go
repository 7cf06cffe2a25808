package features_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/hlscrowd"
	"rotunda/internal/hlswire"
	"rotunda/internal/network"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

const cdnURL = "http://cdn.test"

// startWithCDN starts three nodes with one place each, and a CDN that caches nothing. It has the timeouts of the manual's nginx.
func startWithCDN(t *testing.T) *meshtest.Mesh {
	t.Helper()
	configure := func(c *config.Config) { c.HTTP.CDNURL, c.Limits.Listeners = cdnURL, 1 }
	m := meshtest.StartWith(t, meshtest.Options{Configure: configure}, "us-east", "eu-west", "ap-south")
	host := m.AddHost("cdn.test", "us-east")
	listener, err := host.Listen(":80")
	noError(t, err)
	transport := network.Transport(host)
	t.Cleanup(transport.CloseIdleConnections)
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, kind, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return dial(ctx, kind, address)
	}
	var origins []string
	for _, n := range m.Nodes() {
		origins = append(origins, n.Bearer("").Base)
	}
	var current atomic.Int32
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for range origins {
			i := current.Load()
			if forward(w, r, transport, origins[int(i)%len(origins)]) || r.Context().Err() != nil {
				return
			}
			current.CompareAndSwap(i, i+1)
		}
		w.WriteHeader(http.StatusBadGateway)
	})}
	go func() { _ = server.Serve(listener) }() // it ends with the test
	t.Cleanup(func() { _ = server.Close() })
	for _, n := range m.Nodes() { // a node may have checked the CDN before it existed
		m.Await("the CDN counts as working", func() bool { return !strings.Contains(n.Warnings(), cdnURL) })
	}
	return m
}

// forward passes a request to an origin, and reports whether that has responded.
func forward(w http.ResponseWriter, r *http.Request, transport http.RoundTripper, origin string) bool {
	ctx, cancel := context.WithTimeout(r.Context(), 4*time.Second)
	defer cancel()
	out := r.Clone(ctx)
	out.URL, _ = url.Parse(origin + r.URL.Path)
	out.RequestURI = ""
	response, err := transport.RoundTrip(out)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(w, response.Body) // the client notices a short body
	return true
}

// object returns the status and the body of one of a room's objects at a node.
func object(n *meshtest.Node, id rotunda.RoomID, name string) (int, string) {
	r := n.Bearer("").Request(http.MethodGet, hlswire.Path(id, name), "")
	if r.Status == http.StatusFound {
		return r.Status, r.Header.Get("Location")
	}
	return r.Status, r.Body
}

// newest returns the state of a room's newest segment.
func newest(t *testing.T, n *meshtest.Node, id rotunda.RoomID) *hlswire.State {
	t.Helper()
	var head hlswire.Head
	if status, body := object(n, id, "live.json"); json.Unmarshal([]byte(body), &head) != nil || head.State == nil {
		t.Fatalf("the head has status %d and no state: %s", status, body)
	}
	return head.State
}

// spoken returns for how long the only speaker of a segment is in its mix.
func spoken(s *hlswire.State) (d time.Duration) {
	if s != nil {
		for _, levels := range s.Speech {
			d += hlswire.Step * time.Duration(len(slices.DeleteFunc(slices.Clone(levels), func(level int) bool { return level == 127 })))
		}
	}
	return d
}

func TestHLSCountsItsListenersAndStopsWithoutThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada, edge := m.Nth(0).Guest("ada"), m.AddEdge("sa-east")
		fill(m)
		for _, n := range m.Nodes() {
			n.SetLimits(func(l *config.Limits) { l.UserStreams = 1000 }) // the crowd has one address
		}
		id := ada.CreateRoom()
		ada.Say(id, meshtest.MiddleVoice, 12*time.Second, meshtest.Habits{})
		subscriptions := func() (n float64) {
			for _, node := range m.Nodes() {
				n += node.Metric(`rotunda_cascade_subscriptions{direction="in"}`)
			}
			return n
		}
		time.Sleep(3 * time.Second) // the standby subscribes
		unasked, listeners := subscriptions(), meshtest.Scale(20, 1000)
		bob, bodies := edge.Guest("bob"), make(chan []byte, 16*listeners)
		result, err := hlscrowd.Run(t.Context(), hlscrowd.Config{
			Node: bob.Base, Room: id, Listeners: listeners, Ramp: 1000, Duration: 20 * time.Second, Network: bob.Network,
			Received: func(_ string, body []byte, s *hlswire.State) {
				if spoken(s) == hlswire.Length {
					bodies <- bytes.Clone(body)
				}
			},
		})
		if noError(t, err); result.Interrupted > 0 || 20*max(result.Counted-listeners, listeners-result.Counted) > listeners {
			t.Errorf("got %+v, want no interruption and a count within 5 %%", result)
		}
		audio, err := meshtest.DecodeSegment(<-bodies)
		if noError(t, err); len(audio) != 96_000 || len(meshtest.MiddleVoice.Hear(audio)) < 50 {
			t.Errorf("a segment has %d samples and %d symbols of the speaker", len(audio), len(meshtest.MiddleVoice.Hear(audio)))
		}
		m.Await("the writers have stopped", func() bool { return subscriptions() <= unasked })
		if n, _ := m.Nth(0).Parts().Rooms.Listeners(id); n != 0 {
			t.Errorf("the room still has %d listeners", n)
		}
	})
}

func TestHLSRefusesRoomsThatAreNotPublic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada := m.Nth(0).Guest("ada")
		meshtest.AwaitRegionKeys(m, ada, "us-east")
		locked := ada.CreateRoom()
		time.Sleep(time.Second)
		state := newest(t, m.Nth(1), locked)
		ada.Expect(http.StatusOK, http.MethodPut, api.RoomPath(locked, "/lock"), "")
		rooms := map[string]rotunda.RoomID{
			"locked": locked, "private": ada.CreateRoomWith(`{"title":"Secret","visibility":"private"}`),
			"restricted": ada.CreateRoomWith(`{"title":"Secret","regions":["us-east"]}`),
			"scheduled":  ada.CreateRoomWith(fmt.Sprintf(`{"title":"Secret","startsAt":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))),
		}
		time.Sleep(time.Second)
		for kind, id := range rooms {
			for _, n := range m.Nodes() {
				for _, name := range []string{"live.m3u8", "init.mp4", fmt.Sprint(state.Number, ".mp4"), hlswire.SegmentName(state.Writer, state.Number)} {
					if status, _ := object(n, id, name); status != http.StatusNotFound {
						t.Errorf("%s of a %s room has status %d", name, kind, status)
					}
				}
				if _, head := object(n, id, "live.json"); strings.Contains(head, "title") {
					t.Errorf("the head of a %s room is %s", kind, head)
				}
			}
			if r := ada.Request(http.MethodGet, api.RoomPath(id, "/listen.m3u8"), ""); r.Status == http.StatusOK {
				t.Errorf("a %s room has a playlist", kind)
			}
		}
		ada.Expect(http.StatusOK, http.MethodDelete, api.RoomPath(locked, "/lock"), "")
		time.Sleep(time.Second)
		if again := newest(t, m.Nth(1), locked); again.Writer == state.Writer {
			t.Error("the writer from before the lock continues")
		}
	})
}

func TestHLSRevealsOnlyWhatIsPublic(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada, us := m.Nth(0).Guest("ada"), m.Nth(0)
		p := panel{t, ada.CreateRoomWith(`{"title":"Tides","policy":{"questions":"manual"}}`)}
		bob, asker, invited, banned := us.Guest("bob"), us.Guest("secret-asker"), us.Guest("secret-guest"), us.Guest("secret-troll")
		bob.JoinStage(p.id, ada)
		bob.Speak(p.id, 440)
		p.expect(ada, http.StatusOK, "POST", "/questions/"+p.ask(asker, "Why two tides?", true).ID+"/approve", "")
		p.ask(invited, "secret question", false)
		p.expect(asker, http.StatusOK, "POST", "/requests", `{"note":"secret note"}`)
		p.expect(ada, http.StatusOK, "POST", "/invitations", `{"user":"`+invited.ID()+`"}`)
		p.expect(ada, http.StatusOK, "DELETE", "/participants/"+banned.ID(), `{"ban":true,"reason":"secret reason"}`)
		newest(t, us, p.id)
		time.Sleep(3 * hlswire.Length)
		state := newest(t, us, p.id)
		name := hlswire.SegmentName(state.Writer, state.Number)
		_, body := object(us, p.id, name)
		state, err := hlswire.StateOf([]byte(body))
		noError(t, err)
		text, _ := json.Marshal(state)
		meshtest.WantText(t, "a segment", string(text), true, "Tides", "bob", "Why two tides?")
		meshtest.WantText(t, "a segment", string(text), false, "secret", asker.ID(), invited.ID(), banned.ID())

		p.expect(ada, http.StatusOK, "DELETE", "/participants/"+bob.ID(), `{}`)
		time.Sleep(time.Second)
		for _, n := range m.Nodes() {
			if _, to := object(n, p.id, name); to != hlswire.Path(p.id, hlswire.SegmentName(hlswire.Silence, state.Number)) {
				t.Errorf("a segment with a removed speaker leads to %.80q, want silence", to)
			}
		}
		time.Sleep(hlswire.Length)
		if later := newest(t, us, p.id); len(later.Withdrawn) != 1 {
			t.Errorf("the next segment withdraws %v, want the removed speaker", later.Withdrawn)
		}
	})
}

func TestFullMeshSendsListenersToItsCDN(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := startWithCDN(t)
		ada, bob, offer := m.Nth(0).Guest("ada"), m.Nth(0).Guest("bob"), m.PlayersOffer()
		id, locked := ada.CreateRoom(), ada.CreateRoom()
		page := func(id rotunda.RoomID) string { return bob.Request(http.MethodGet, "/r/"+string(id), "").Body }
		meshtest.WantText(t, "the page while places are free", page(id), false, cdnURL)
		for _, n := range m.Nodes() {
			n.Guest("early").ReceiveHere(string(id), 1)
		}
		ada.Expect(http.StatusOK, http.MethodPut, api.RoomPath(locked, "/lock"), "")
		m.Await("the page loads from the CDN", func() bool { return strings.Contains(page(id), cdnURL+"/cdn/assets/") })
		meshtest.WantText(t, "the page of a locked room", page(locked), false, cdnURL)

		ask := func(query string) string {
			r := bob.PostOffer(string(id)+"/whep"+query, offer)
			defer r.Body.Close()
			return fmt.Sprint(r.StatusCode, " ", r.Header.Get("Rotunda-CDN"), " ", r.Header.Get("Rotunda-Position"))
		}
		if got := ask("?overflow=true"); got != "503 "+cdnURL+" " {
			t.Errorf("a listener who accepts the CDN gets %q", got)
		}
		if got := ask(""); got != "503  1" {
			t.Errorf("another client gets %q, want a position in line", got)
		}
		bob.Expect(http.StatusOK, http.MethodPost, api.RoomPath(id, "/requests"), "{}")
		if got := ask("?overflow=true"); got != "201  " {
			t.Errorf("the next caller gets %q, want a place from the reserve", got)
		}
	})
}
