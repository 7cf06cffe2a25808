package meshtest

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/room"
	"rotunda/internal/network"
)

// Response is a complete HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// Request sends one request with u's token, and does not follow redirects. header lists names and values in turn. The
// default content type is JSON.
func (u *User) Request(method, path, body string, header ...string) Response {
	u.mesh.t.Helper()
	defaults := []string{"Authorization", "Bearer " + u.Token(), "Content-Type", "application/json"}
	return u.mesh.request(u.Network, method, u.URL(path), strings.NewReader(body), append(defaults, header...))
}

// Expect is like Request, and fails the test unless the response has the given status. It returns the body.
func (u *User) Expect(status int, method, path, body string) string {
	u.mesh.t.Helper()
	r := u.Request(method, path, body)
	if r.Status != status {
		u.mesh.t.Fatalf("%s: %s %s returned %d %.300s, want %d", u.name, method, u.URL(path), r.Status, r.Body, status)
	}
	return r.Body
}

// AdminGet requests a path at n's admin port.
func (n *Node) AdminGet(path string) Response {
	n.mesh.t.Helper()
	return n.mesh.request(n.network(), http.MethodGet, n.Admin().Base+path, nil, nil)
}

// request sends a request on a new connection. An empty value removes a header.
func (m *Mesh) request(from network.Network, method, url string, body io.Reader, header []string) Response {
	m.t.Helper()
	q, err := http.NewRequest(method, url, body) // without the test's context, so that cleanup functions can send it
	m.check(err)
	for pair := range slices.Chunk(header, 2) {
		if q.Header.Del(pair[0]); pair[1] != "" {
			q.Header.Set(pair[0], pair[1])
		}
	}
	transport := network.Transport(from)
	transport.DisableKeepAlives, transport.DisableCompression = true, true
	client := http.Client{
		Transport: transport, Timeout: WaitMax,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(q)
	m.check(err)
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	m.check(err)
	return Response{response.StatusCode, response.Header, string(content)}
}

// CreateRoomWith is like CreateRoom, with the body of the request.
func (u *User) CreateRoomWith(body string) rotunda.RoomID {
	u.mesh.t.Helper()
	var v room.View
	u.mesh.check(json.Unmarshal([]byte(u.Expect(http.StatusCreated, http.MethodPost, "/v1/rooms", body)), &v))
	return v.ID
}

// CreateRoomWithStandby creates rooms until one has n as its standby, which depends on the room's random ID.
func (u *User) CreateRoomWithStandby(n *Node) rotunda.RoomID {
	u.mesh.t.Helper()
	for range 40 {
		id := u.CreateRoom()
		if u.Standby(id) == n {
			return id
		}
		u.EndRoom(id)
	}
	u.mesh.t.Fatalf("%s is never the standby", n.ID)
	return ""
}

// EndRoom ends a room that u hosts.
func (u *User) EndRoom(id rotunda.RoomID) {
	u.mesh.t.Helper()
	u.Expect(http.StatusOK, http.MethodPost, api.RoomPath(id, "/end"), "")
}

// Standby waits until u's node lists the room with a standby, and returns that node.
func (u *User) Standby(id rotunda.RoomID) (standby *Node) {
	m := u.mesh
	m.t.Helper()
	m.Await("the room has a standby", func() bool {
		var list struct{ Rooms []room.Summary }
		m.check(u.Call(m.t.Context(), http.MethodGet, "/v1/rooms", nil, &list))
		for _, r := range list.Rooms {
			if r.ID == id {
				standby = m.NodeByID(r.Standby)
			}
		}
		return standby != nil
	})
	return standby
}

// View returns a room according to u's node.
func (u *User) View(id rotunda.RoomID) room.View {
	u.mesh.t.Helper()
	v, err := u.Room(u.mesh.t.Context(), id)
	u.mesh.check(err)
	return v
}

// AwaitSpeaker waits until u's node reports that speaker has an open microphone, and returns the speaker's state.
func (u *User) AwaitSpeaker(id rotunda.RoomID, speaker *User) (p room.ViewParticipant) {
	u.mesh.t.Helper()
	u.mesh.Await(speaker.name+" speaks", func() bool {
		p = u.View(id).Participants[speaker.User]
		return p.Live && !p.Muted
	})
	return p
}
