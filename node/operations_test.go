package node

import (
	"crypto/rand"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/node/feature/operator"
	"rotunda/node/feature/operator/overview"
	"rotunda/node/feature/recording"
)

// namedOperator returns the operator Olga at a node.
func (m *testMesh) namedOperator(node int) *person {
	now := time.Now().UTC().Truncate(time.Second)
	raw, err := m.nodes[0].settings.Load().keys.signer.Mint(token.Claims{User: "olga", Name: "Olga", Operator: true, ID: rand.Text(), Issued: now, Expires: now.Add(time.Hour)})
	must(m.t, err)
	return &person{m: m, url: m.urls[node], User: "olga", Token: raw}
}

// poll repeats a GET request until holds accepts the decoded response.
func poll[T any](p *person, path, what string, holds func(T) bool) (response T) {
	p.m.t.Helper()
	p.m.every(2*askAgain, what, func() bool {
		var fresh T
		p.do("GET", path, nil, &fresh, http.StatusOK)
		response = fresh
		return holds(fresh)
	})
	return response
}

// wantAudit waits until a node lists an action of Olga.
func wantAudit(olga *person, action, about string) {
	olga.m.t.Helper()
	poll(olga, "/operator/audit?by=olga", "the audit log has "+action, func(page struct{ Entries []audit.Entry }) bool {
		return slices.ContainsFunc(page.Entries, func(e audit.Entry) bool {
			return e.Action == action && e.ByName == "Olga" && e.Via == audit.ViaAPI && slices.Contains([]string{string(e.Room), string(e.User), e.Target}, about)
		})
	})
}

func TestOperatorAPI(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, operator.Feature(), recording.Feature())
		ada, olga := m.guest(1, "Ada"), m.namedOperator(2)
		room := ada.createRoom("Tides")
		ada.sayTone(room, 440)
		testReportHasNames(t, m, olga, room)
		testOperatorSeesTheMesh(t, olga, room)
		testListenIn(t, m, olga)
		testRestrictedRoomStaysInItsRegion(t, m, olga)

		olga.do("POST", "/operator/nodes/nowhere-1/drain", nil, nil, http.StatusNotFound)
		olga.do("DELETE", "/operator/nodes/eu-west-1", nil, nil, http.StatusConflict)
		olga.do("POST", "/operator/nodes/ap-south-1/drain", map[string]any{"deadlineSeconds": 0}, nil, http.StatusNoContent)
		m.eventually("the drained node has left", func() bool { return !m.state(2).Up() })
		wantAudit(olga.at(0), "drainNode", "ap-south-1")
		if status, _ := m.admin(0, "GET", "/v1/operator/mesh", nil, "Authorization", "Bearer "+olga.Token); status != http.StatusNotFound {
			t.Errorf("the admin port serves the operator API: %d", status)
		}
	})
}

// The overview on a node without the log lists etcd's members and its leader.
func TestOperatorSeesEtcd(t *testing.T) {
	t.Parallel()
	m := startRealNodes(t, 2, noEdit, operator.Feature())
	poll(m.namedOperator(1), "/operator/mesh", "the log's only member is the leader and responds", func(o overview.MeshOverview) bool {
		return o.Log.Available && o.Log.Leader == "us-east-1" && len(o.Log.Members) == 1 && o.Log.Members[0].Answers
	})
}

// A report about a guest who only listens, on another node, has all names.
func testReportHasNames(t *testing.T, m *testMesh, olga *person, room string) {
	bob, eve := m.guest(0, "Bob"), m.guest(2, "Eve")
	eve.listenHere(room, 1)
	eve.follow(room)
	bob.follow(room)
	type report struct {
		ID, Name, ByName, HostName, Title, RoomState, AnsweredByName string
		Banned                                                       bool
	}
	var sent, got report
	bob.do("POST", "/rooms/"+room+"/reports", map[string]any{"user": eve.User, "reason": "Spam"}, &sent, http.StatusCreated)
	olga.at(0).do("POST", "/operator/reports/"+sent.ID+"/ack", map[string]any{"answer": "Banned."}, &got, http.StatusOK)
	if want := (report{got.ID, "Eve", "Bob", "Ada", "Tides", "live", "Olga", false}); got != want {
		t.Errorf("report %+v, want %+v", got, want)
	}
	olga.at(0).do("PUT", "/operator/bans/"+eve.User, nil, nil, http.StatusNoContent)
	poll(olga, "/operator/bans", "the ban has names", func(page struct {
		Bans []struct{ Name, ByName string }
	}) bool {
		return len(page.Bans) == 1 && page.Bans[0].Name == "Eve" && page.Bans[0].ByName == "Olga"
	})
	poll(olga, "/operator/reports?state=answered&order=newest", "the report shows the ban", func(page struct{ Reports []report }) bool {
		return len(page.Reports) > 0 && page.Reports[0].ID == got.ID && page.Reports[0].Banned
	})
	wantAudit(olga, "banEverywhere", eve.User)
}

func testOperatorSeesTheMesh(t *testing.T, olga *person, room string) {
	olga.m.guest(2, "Cyd").listenHere(room, 1)
	mesh := poll(olga, "/operator/mesh", "all nodes report a link, and the log is available", func(o overview.MeshOverview) bool {
		return o.Log.Available && !slices.ContainsFunc(o.Nodes, func(n overview.NodeOverview) bool {
			return n.Answer != overview.Answered || !slices.ContainsFunc(n.Links, func(l overview.MeshLink) bool { return l.RTT > 0 })
		})
	})
	if len(mesh.Nodes) != 3 || len(mesh.Nodes[0].Certificates) != 1 {
		t.Errorf("mesh %+v", mesh)
	}
	poll(olga, "/operator/rooms/"+room+"/trace", "the trace has two nodes", func(trace struct{ Nodes []struct{ Node string } }) bool { return len(trace.Nodes) >= 2 })
}

// An operator hears a private, locked room through a ticket that is good for nothing else.
func testListenIn(t *testing.T, m *testMesh, olga *person) {
	host := m.guest(0, "Hal")
	var room struct{ ID string }
	host.do("POST", "/rooms", map[string]any{"title": "Board", "visibility": "private"}, &room, http.StatusCreated)
	host.sayTone(room.ID, 440)
	host.do("PUT", "/rooms/"+room.ID+"/lock", nil, nil, http.StatusOK)
	var ticket struct{ URL string }
	olga.do("POST", "/operator/rooms/"+room.ID+"/listen", nil, &ticket, http.StatusCreated)
	wantAudit(olga.at(0), "listenIn", room.ID)
	stream, err := (&http.Client{Transport: m.client.Transport, Timeout: patience}).Get(olga.url + ticket.URL)
	must(t, err)
	defer stream.Body.Close()
	if stream.StatusCode != http.StatusOK {
		t.Fatalf("opening the stream: status %d", stream.StatusCode)
	}
	audio := make([]byte, 2000)
	if _, err := io.ReadFull(stream.Body, audio); err != nil || !strings.HasPrefix(string(audio), "OggS") {
		t.Errorf("the stream starts with %.8q, %v", audio, err)
	}
	_, raw, _ := strings.Cut(ticket.URL, "ticket=")
	holder := &person{m: m, url: olga.url}
	holder.do("GET", "/operator/rooms/"+host.createRoom("Other")+"/listen.opus?ticket="+raw, nil, nil, http.StatusForbidden)
	holder.Token = raw
	holder.do("GET", "/rooms/"+room.ID, nil, nil, http.StatusUnauthorized)

	olga.do("POST", "/operator/rooms/"+room.ID+"/end", nil, nil, http.StatusNoContent)
	if _, err := io.Copy(io.Discard, stream.Body); err != nil {
		t.Errorf("the stream does not end with the room: %v", err)
	}
	olga.ask("GET", "/rooms/"+room.ID+"/recording.opus", nil, "")
	wantAudit(olga, "downloadRecording", room.ID)
}

func testRestrictedRoomStaysInItsRegion(t *testing.T, m *testMesh, olga *person) {
	const secret = "Zanzibar"
	host := m.guest(1, secret)
	var room struct{ ID string }
	host.do("POST", "/rooms", map[string]any{"title": secret, "regions": []string{"eu-west"}}, &room, http.StatusCreated)
	type listed struct{ ID, Title, Elsewhere string }
	lists := func(want listed) func(struct{ Rooms []listed }) bool {
		return func(page struct{ Rooms []listed }) bool { return slices.Contains(page.Rooms, want) }
	}
	poll(olga, "/operator/rooms", "another region lists the room without its title", lists(listed{room.ID, "", m.urls[1]}))
	poll(olga.at(1), "/operator/rooms", "its region lists it in full", lists(listed{room.ID, secret, ""}))
	for _, route := range []string{"GET trace", "POST listen", "POST end"} {
		method, name, _ := strings.Cut(route, " ")
		status, body := olga.ask(method, "/operator/rooms/"+room.ID+"/"+name, nil, rand.Text())
		if status != http.StatusServiceUnavailable || !strings.Contains(string(body), m.urls[1]) {
			t.Errorf("%s: %d %s, want 503 and a node in the room's region", route, status, body)
		}
	}
	host.do("POST", "/rooms/"+room.ID+"/reports", map[string]any{"reason": "Spam"}, nil, http.StatusCreated)
	olga.at(1).do("POST", "/operator/rooms/"+room.ID+"/end", map[string]any{"reason": secret}, nil, http.StatusNoContent)
	wantAudit(olga, "endRoom", room.ID)
	for _, path := range []string{"/operator/audit", "/operator/reports", "/operator/mesh", "/operator/recordings"} {
		if _, body := olga.ask("GET", path, nil, ""); strings.Contains(string(body), secret) {
			t.Errorf("%s reveals the room's content outside its region: %s", path, body)
		}
	}
}
