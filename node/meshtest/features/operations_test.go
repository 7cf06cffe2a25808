package features_test

import (
	"crypto/rand"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/audit"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/operator/overview"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// wantAudit waits until a node lists an action of Olga.
func wantAudit(olga *meshtest.User, action, about string) {
	olga.T().Helper()
	meshtest.Poll(olga, "/operator/audit?by=olga", "the audit log has "+action, func(page struct{ Entries []audit.Entry }) bool {
		return slices.ContainsFunc(page.Entries, func(e audit.Entry) bool {
			return e.Action == action && e.ByName == "Olga" && e.Via == audit.ViaAPI && slices.Contains([]string{string(e.Room), string(e.User), e.Target}, about)
		})
	})
}

func TestOperatorAPI(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 3, operator.Feature(), recording.Feature())
		ada, olga := m.Nth(1).Guest("Ada"), m.NamedOperator(2)
		room := ada.CreateTitledRoom("Tides")
		ada.SayTone(room, 440)
		testReportHasNames(t, m, olga, room)
		testOperatorSeesTheMesh(t, olga, room)
		testListenIn(t, m, olga)
		testRestrictedRoomStaysInItsRegion(t, m, olga)

		olga.Do("POST", "/operator/nodes/nowhere-1/drain", nil, nil, http.StatusNotFound)
		olga.Do("DELETE", "/operator/nodes/eu-west-1", nil, nil, http.StatusConflict)
		olga.Do("POST", "/operator/nodes/ap-south-1/drain", map[string]any{"deadlineSeconds": 0}, nil, http.StatusNoContent)
		m.Await("the drained node has left", func() bool { return !m.MemberState(2).Up() })
		wantAudit(olga.AtNth(0), "drainNode", "ap-south-1")
		if status, _ := m.Nth(0).AdminRequest("GET", "/v1/operator/mesh", nil, "Authorization", "Bearer "+olga.Token()); status != http.StatusNotFound {
			t.Errorf("the admin port serves the operator API: %d", status)
		}
	})
}

// A report about a guest who only listens, on another node, has all names.
func testReportHasNames(t *testing.T, m *meshtest.Mesh, olga *meshtest.User, room string) {
	bob, eve := m.Nth(0).Guest("Bob"), m.Nth(2).Guest("Eve")
	eve.ReceiveHere(room, 1)
	eve.FollowEvents(room)
	bob.FollowEvents(room)
	m.AwaitEvery(time.Second, "Bob sees Eve in the room", func() bool {
		users, _ := bob.Roster(room, "", 50)
		return slices.Contains(users, eve.ID())
	})
	type report struct {
		ID, Name, ByName, HostName, Title, RoomState, AnsweredByName string
		Banned                                                       bool
	}
	var sent, got report
	bob.Do("POST", "/rooms/"+room+"/reports", map[string]any{"user": eve.ID(), "reason": "Spam"}, &sent, http.StatusCreated)
	olga.AtNth(0).Do("POST", "/operator/reports/"+sent.ID+"/ack", map[string]any{"answer": "Banned."}, &got, http.StatusOK)
	if want := (report{got.ID, "Eve", "Bob", "Ada", "Tides", "live", "Olga", false}); got != want {
		t.Errorf("report %+v, want %+v", got, want)
	}
	olga.AtNth(0).Do("PUT", "/operator/bans/"+eve.ID(), nil, nil, http.StatusNoContent)
	meshtest.Poll(olga, "/operator/bans", "the ban has names", func(page struct {
		Bans []struct{ Name, ByName string }
	}) bool {
		return len(page.Bans) == 1 && page.Bans[0].Name == "Eve" && page.Bans[0].ByName == "Olga"
	})
	meshtest.Poll(olga, "/operator/reports?state=answered&order=newest", "the report shows the ban", func(page struct{ Reports []report }) bool {
		return len(page.Reports) > 0 && page.Reports[0].ID == got.ID && page.Reports[0].Banned
	})
	wantAudit(olga, "banEverywhere", eve.ID())
}

func testOperatorSeesTheMesh(t *testing.T, olga *meshtest.User, room string) {
	olga.Mesh().Nth(2).Guest("Cyd").ReceiveHere(room, 1)
	mesh := meshtest.Poll(olga, "/operator/mesh", "all nodes report a link, and the log is available", func(o overview.MeshOverview) bool {
		return o.Log.Available && !slices.ContainsFunc(o.Nodes, func(n overview.NodeOverview) bool {
			return n.Answer != overview.Answered || !slices.ContainsFunc(n.Links, func(l overview.MeshLink) bool { return l.RTT > 0 })
		})
	})
	if len(mesh.Nodes) != 3 || len(mesh.Nodes[0].Certificates) != 1 {
		t.Errorf("mesh %+v", mesh)
	}
	meshtest.Poll(olga, "/operator/rooms/"+room+"/trace", "the trace has two nodes",
		func(trace struct{ Nodes []struct{ Node string } }) bool { return len(trace.Nodes) >= 2 })
}

// An operator hears a private, locked room through a ticket that is good for nothing else.
func testListenIn(t *testing.T, m *meshtest.Mesh, olga *meshtest.User) {
	host := m.Nth(0).Guest("Hal")
	var room struct{ ID string }
	host.Do("POST", "/rooms", map[string]any{"title": "Board", "visibility": "private"}, &room, http.StatusCreated)
	host.SayTone(room.ID, 440)
	host.Do("PUT", "/rooms/"+room.ID+"/lock", nil, nil, http.StatusOK)
	var ticket struct{ URL string }
	olga.Do("POST", "/operator/rooms/"+room.ID+"/listen", nil, &ticket, http.StatusCreated)
	wantAudit(olga.AtNth(0), "listenIn", room.ID)
	stream, err := (&http.Client{Transport: m.Client().Transport, Timeout: meshtest.WaitMax}).Get(olga.Base + ticket.URL)
	noError(t, err)
	defer stream.Body.Close()
	if stream.StatusCode != http.StatusOK {
		t.Fatalf("opening the stream: status %d", stream.StatusCode)
	}
	audio := make([]byte, 2000)
	if _, err := io.ReadFull(stream.Body, audio); err != nil || !strings.HasPrefix(string(audio), "OggS") {
		t.Errorf("the stream starts with %.8q, %v", audio, err)
	}
	_, raw, _ := strings.Cut(ticket.URL, "ticket=")
	holder := m.Nth(2).Bearer("")
	holder.Do("GET", "/operator/rooms/"+host.CreateTitledRoom("Other")+"/listen.opus?ticket="+raw, nil, nil, http.StatusForbidden)
	holder = m.Nth(2).Bearer(raw)
	holder.Do("GET", "/rooms/"+room.ID, nil, nil, http.StatusUnauthorized)

	olga.Do("POST", "/operator/rooms/"+room.ID+"/end", nil, nil, http.StatusNoContent)
	if _, err := io.Copy(io.Discard, stream.Body); err != nil {
		t.Errorf("the stream does not end with the room: %v", err)
	}
	olga.Try("GET", "/rooms/"+room.ID+"/recording.opus", nil, "")
	wantAudit(olga, "downloadRecording", room.ID)
}

func testRestrictedRoomStaysInItsRegion(t *testing.T, m *meshtest.Mesh, olga *meshtest.User) {
	const secret = "Zanzibar"
	host := m.Nth(1).Guest(secret)
	var room struct{ ID string }
	host.Do("POST", "/rooms", map[string]any{"title": secret, "regions": []string{"eu-west"}}, &room, http.StatusCreated)
	type listed struct{ ID, Title, Elsewhere string }
	lists := func(want listed) func(struct{ Rooms []listed }) bool {
		return func(page struct{ Rooms []listed }) bool { return slices.Contains(page.Rooms, want) }
	}
	meshtest.Poll(olga, "/operator/rooms", "another region lists the room without its title", lists(listed{room.ID, "", m.Nth(1).URL}))
	meshtest.Poll(olga.AtNth(1), "/operator/rooms", "its region lists it in full", lists(listed{room.ID, secret, ""}))
	for _, route := range []string{"GET trace", "POST listen", "POST end"} {
		method, name, _ := strings.Cut(route, " ")
		status, body := olga.Try(method, "/operator/rooms/"+room.ID+"/"+name, nil, rand.Text())
		if status != http.StatusServiceUnavailable || !strings.Contains(string(body), m.Nth(1).URL) {
			t.Errorf("%s: %d %s, want 503 and a node in the room's region", route, status, body)
		}
	}
	host.Do("POST", "/rooms/"+room.ID+"/reports", map[string]any{"reason": "Spam"}, nil, http.StatusCreated)
	olga.AtNth(1).Do("POST", "/operator/rooms/"+room.ID+"/end", map[string]any{"reason": secret}, nil, http.StatusNoContent)
	wantAudit(olga, "endRoom", room.ID)
	for _, path := range []string{"/operator/audit", "/operator/reports", "/operator/mesh", "/operator/recordings"} {
		if _, body := olga.Try("GET", path, nil, ""); strings.Contains(string(body), secret) {
			t.Errorf("%s reveals the room's content outside its region: %s", path, body)
		}
	}
}
