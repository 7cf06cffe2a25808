package access_test

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/node/meshtest"
)

// The content of a restricted room, which must not be found outside its regions.
const restrictedTitle, restrictedHost = "Minutes of Zanzibar", "Wilhelmina"

// A room is restricted to eu-west and ap-south. Clients that start in us-east are redirected, and the other allowed node
// takes over when the home is killed. Neither the node in us-east nor the log reveals more than that the room exists.
func TestRoomStaysInItsRegions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada, bob, cyd, opa := eu.Guest(restrictedHost), us.Guest("bob"), us.Guest("cyd"), eu.Guest("opa")
		meshtest.AwaitRegionKeys(m, ada, "us-east", "eu-west", "ap-south")
		opa.CreateRoomWith(`{"title":"In all regions","regions":["us-east","eu-west","ap-south"]}`)
		ada.Expect(http.StatusUnprocessableEntity, "POST", "/v1/rooms", `{"title":"x","regions":["eu-west","atlantis"]}`)
		open := opa.CreateRoomWith(`{"title":"Open to the world"}`)
		links := make(chan string, 1)
		ada.SpeakWith("", participant.SpeakOptions{
			Title: restrictedTitle, Regions: []string{"ap-south", "eu-west"}, Keep: true,
			Source: ada.ToneFile(440), Opened: func(link string) { links <- link },
		})
		m.Await("the room is open", func() bool { return len(links) > 0 })
		_, id, _ := strings.Cut(<-links, "/r/")
		room := rotunda.RoomID(id)

		listener := cyd.ListenWithFailover(room)
		time.Sleep(4 * time.Second)
		if s := listener.Stop(); s.Missing != 0 || s.Expected < 150 || s.Node != string(eu.ID) && s.Node != string(ap.ID) {
			t.Errorf("a listener who starts outside got %+v, want every packet from an allowed node", s)
		}
		wantReferrals(t, cyd, room, eu, ap)
		bob.SpeakWithFailover(room, 880)
		m.Await("Bob has asked to speak", func() bool { _, asked := ada.View(room).Requests[bob.User]; return asked })
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/requests/"+string(bob.User)+"/approve"), "{}")
		if at, home, standby := ada.AwaitSpeaker(room, bob).Node, ada.Home(room), ada.Standby(room); at == us.ID || home != eu || standby != ap {
			t.Fatalf("Bob speaks at %s, the home is %s and the standby %s", at, home.ID, standby.ID)
		}

		listener = cyd.ListenWithFailover(room)
		time.Sleep(time.Second)
		m.Kill(eu)
		time.Sleep(11 * time.Second)
		s := listener.Stop()
		meshtest.WantAtMost(t, "gap after the home was killed", meshtest.LongestGapOf(s), 3*time.Second)
		if s.Expected < 400 || s.Node != string(ap.ID) {
			t.Errorf("got %d packets, the last from %s; want at least 400 and %s", s.Expected, s.Node, ap.ID)
		}
		listener = cyd.ListenWithFailover(room)
		time.Sleep(3 * time.Second)
		if s := listener.Stop(); s.Expected < 100 || s.Node != string(ap.ID) {
			t.Errorf("a new listener got %d packets from %s, want at least 100 from %s", s.Expected, s.Node, ap.ID)
		}
		wantNoContentServed(t, us, ap, room, open)
		wantNoContentStored(t, m, us, room)
	})
}

// wantReferrals checks that u's node refers every request for the room to an allowed node. It redirects programs, and
// gives pages a list.
func wantReferrals(t *testing.T, u *meshtest.User, room rotunda.RoomID, a, b *meshtest.Node) {
	t.Helper()
	for _, c := range []struct{ method, path string }{
		{"GET", ""}, {"PATCH", ""}, {"GET", "/events"}, {"GET", "/log"}, {"GET", "/participants"}, {"POST", "/requests"}, {"POST", "/end"},
		{"POST", "/whip"}, {"POST", "/whep"}, {"GET", "/listen.opus"}, {"POST", "/reactions"},
	} {
		path := api.RoomPath(room, c.path)
		r := u.Request(c.method, path, "{}", "Authorization", "")
		if to := r.Header.Get("Location"); r.Status != http.StatusTemporaryRedirect || to != a.URL+path && to != b.URL+path {
			t.Errorf("%s %s: got %d and location %q", c.method, path, r.Status, to)
		}
		var problem struct {
			Type  string
			Edges []struct{ Region rotunda.Region }
		}
		r = u.Request(c.method, path, "{}", "Authorization", "", "Origin", u.Base)
		if r.Status != http.StatusServiceUnavailable || json.Unmarshal([]byte(r.Body), &problem) != nil ||
			problem.Type != "urn:rotunda:problem:elsewhere" || len(problem.Edges) != 2 {
			t.Errorf("%s %s from a page: got %d %s", c.method, path, r.Status, r.Body)
		}
		for _, e := range problem.Edges {
			if e.Region != a.Region && e.Region != b.Region {
				t.Errorf("%s %s refers a page to %s", c.method, path, e.Region)
			}
		}
	}
}

// wantNoContentServed checks the responses and the links of a node outside the room's regions.
func wantNoContentServed(t *testing.T, outside, inside *meshtest.Node, room, open rotunda.RoomID) {
	t.Helper()
	u, id := outside.Guest("visitor"), string(room)
	responses := map[string]meshtest.Response{
		"admin /v1/rooms": outside.AdminGet("/v1/rooms"), "/metrics": outside.AdminGet("/metrics"),
		"the page at an allowed node": u.At(inside).Request("GET", "/r/"+id, "", "Authorization", ""), // link previews are stored elsewhere
	}
	for _, path := range []string{"/v1/rooms", "/v1/rooms?state=ended", "/v1/edges?room=" + id, "/r/" + id} {
		responses[path] = u.Request("GET", path, "", "Authorization", "")
	}
	for name, r := range responses {
		if r.Status != http.StatusOK || strings.Contains(r.Body, restrictedTitle) || strings.Contains(r.Body, restrictedHost) ||
			strings.Contains(name, "/v1/rooms") && strings.Contains(r.Body, id) {
			t.Errorf("%s: got %d %s, want 200 without the room", name, r.Status, r.Body)
		}
	}
	if list := responses["/v1/rooms"].Body; !strings.Contains(list, string(open)) {
		t.Errorf("the unrestricted room is not listed: %s", list)
	}
	for _, direction := range []string{"in", "out"} {
		if n := outside.Metric(`rotunda_cascade_frames_total{direction="` + direction + `"}`); n != 0 {
			t.Errorf("%s counts %v frames in direction %q, want 0", outside.ID, n, direction)
		}
	}
}

// wantNoContentStored searches all that was written to the control log, the outside node's files and all nodes' output.
func wantNoContentStored(t *testing.T, m *meshtest.Mesh, outside *meshtest.Node, room rotunda.RoomID) {
	t.Helper()
	if !m.LogContains("Open to the world") || !m.LogContains(string(room)) {
		t.Error("the control log lacks the unrestricted room's title or the restricted room's ID")
	}
	synctest.Wait() // no node is writing
	for _, secret := range []string{restrictedTitle, restrictedHost, "In all regions"} {
		if m.LogContains(secret) {
			t.Errorf("the control log contains %q", secret)
		}
		err := filepath.WalkDir(outside.Data, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(path)
			if bytes.Contains(content, []byte(secret)) {
				t.Errorf("%s contains %q", path, secret)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range m.Nodes() {
		if n.Logged(restrictedTitle) > 0 {
			t.Errorf("%s has logged the room's title", n.ID)
		}
	}
}
