package access_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/internal/network"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// A credential admits its holder to a private room.
type credential string

const (
	member       credential = "member"
	signedIn     credential = "signed-in"
	roomToken    credential = "room-token"
	invitation              = credential(room.InvitationLink) // with a guest's token
	linkOnly     credential = "link-only"                     // the invitation link without a token
	speakerLink             = credential(room.SpeakerLinkKey)
	captionURL              = credential(room.CaptionURL)
	onStage      credential = "on-stage"
	invited      credential = "invited" // to the stage
	operatorRole credential = "operator"
	backEnd      credential = "back-end"  // of the room that has ended
	bystander    credential = "bystander" // a member whom no decision names
)

var credentials = []credential{member, signedIn, roomToken, invitation, linkOnly, speakerLink, captionURL, onStage, invited, operatorRole, backEnd, bystander}

const (
	invitationKey = "invitation-key-0123456789"
	speakerKey    = "speaker-key-0123456789012"
)

// holder is a client with one credential.
type holder struct {
	*meshtest.User
	credential credential
	scene      *scene
	slow       network.Network // a machine in the holder's region that buffers so little that a short download stays open
}

func (h *holder) id() rotunda.UserID { return h.Client.User }

// scene is a live private room and the replay of another. The co-host has issued their links and invitations.
type scene struct {
	host, cohost, operator *meshtest.User
	live, replay           rotunda.RoomID
	captionPath, clipPath  string
	holders                []*holder
}

// named returns the holders that have a token and are not bystanders.
func (s *scene) named() []*holder {
	return slices.DeleteFunc(slices.Clone(s.holders), func(h *holder) bool { return !isNamed(h.credential) })
}

func isNamed(c credential) bool { return c != linkOnly && c != captionURL && c != bystander }

// namedOrLinkOnly selects the holders that lose access if the named ones are banned, because one of those has used the link.
func namedOrLinkOnly(c credential) bool { return isNamed(c) || c == linkOnly }

// members returns the JSON list of the holders with the given credentials.
func (s *scene) members(kinds ...credential) string {
	var users []rotunda.UserID
	for _, h := range s.holders {
		if slices.Contains(kinds, h.credential) {
			users = append(users, h.id())
		}
	}
	list, _ := json.Marshal(users) // strings always encode
	return string(list)
}

// A loss is a way to lose access.
type loss struct {
	name      string
	apply     func(s *scene)
	hits      func(credential) bool
	in        []place // where the credentials stop working
	byHost    bool    // a host's ban or removal
	mayReturn bool    // open access ends, but the holder may connect again
}

func only(kinds ...credential) func(credential) bool {
	return func(c credential) bool { return slices.Contains(kinds, c) }
}

// eachNamed returns a loss's apply function that sends one request for each named holder.
func eachNamed(send func(s *scene, h *holder)) func(*scene) {
	return func(s *scene) {
		for _, h := range s.named() {
			send(s, h)
		}
	}
}

func inBothRooms(method, path string, body func(*scene) string) func(*scene) {
	return func(s *scene) {
		for _, id := range []rotunda.RoomID{s.live, s.replay} {
			s.host.Expect(http.StatusOK, method, api.RoomPath(id, path), body(s))
		}
	}
}

func remove(s *scene, id rotunda.RoomID, u rotunda.UserID, body string) {
	s.host.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+string(u)), body)
}

func banFromMesh(s *scene, u rotunda.UserID) {
	s.operator.Expect(http.StatusNoContent, "PUT", "/v1/operator/bans/"+string(u), `{"reason":"spam"}`)
}

var (
	issuedByCohost = only(invitation, linkOnly, speakerLink, captionURL, invited)
	everywhere     = []place{liveRoom, replay, noRoom}
	bothRooms      = []place{liveRoom, replay}
)

var losses = []loss{
	{name: "removed", byHost: true, hits: isNamed, in: []place{liveRoom}, mayReturn: true, apply: eachNamed(func(s *scene, h *holder) { remove(s, s.live, h.id(), `{}`) })},
	{
		name: "banned from the room", byHost: true, hits: namedOrLinkOnly, in: []place{liveRoom},
		apply: eachNamed(func(s *scene, h *holder) { remove(s, s.live, h.id(), `{"ban":true}`) }),
	},
	{name: "another user banned", hits: only(linkOnly), in: []place{liveRoom}, apply: func(s *scene) { remove(s, s.live, "mallory", `{"ban":true}`) }},
	{name: "banned in another room of the host", byHost: true, hits: namedOrLinkOnly, in: bothRooms, apply: func(s *scene) {
		other := s.host.CreateRoom()
		for _, h := range s.named() {
			remove(s, other, h.id(), `{"ban":true,"everywhere":true}`)
		}
	}},
	{name: "banned from the mesh", hits: namedOrLinkOnly, in: everywhere, apply: eachNamed(func(s *scene, h *holder) { banFromMesh(s, h.id()) })},
	{name: "all tokens revoked", hits: isNamed, in: everywhere, apply: eachNamed(func(s *scene, h *holder) {
		s.operator.Expect(http.StatusNoContent, "POST", "/v1/operator/revocations", fmt.Sprintf(`{"user":%q}`, h.id()))
	})},
	{name: "one token revoked", hits: isNamed, in: everywhere, apply: eachNamed(func(s *scene, h *holder) {
		s.operator.Expect(http.StatusNoContent, "POST", "/v1/operator/revocations", fmt.Sprintf(`{"token":%q}`, h.id()))
	})},
	{name: "no longer a member", hits: only(member), in: bothRooms, apply: inBothRooms("PATCH", "/admission", func(s *scene) string { return `{"members":` + s.members(bystander) + `}` })},
	{name: "signed-in users no longer admitted", hits: only(signedIn), in: bothRooms, apply: inBothRooms("PATCH", "/admission", func(*scene) string { return `{"signedIn":false}` })},
	{name: "invitation link replaced", hits: only(invitation, linkOnly), in: bothRooms, apply: inBothRooms("PATCH", "/admission", func(*scene) string { return `{"key":"another-key-01234567890123"}` })},
	{name: "speaker link and caption URL revoked", hits: only(speakerLink, captionURL), in: []place{liveRoom}, apply: func(s *scene) {
		s.host.Expect(http.StatusOK, "DELETE", api.RoomPath(s.live, "/speaker-link"), "")
		s.host.Expect(http.StatusOK, "DELETE", api.RoomPath(s.live, "/captions/url"), "")
	}},
	{name: "stage and invitation withdrawn", hits: only(onStage, invited), in: []place{liveRoom}, apply: eachNamed(func(s *scene, h *holder) {
		switch u := string(h.id()); h.credential {
		case onStage:
			s.host.Expect(http.StatusOK, "PUT", api.RoomPath(s.live, "/participants/"+u+"/role"), `{"role":"listener"}`)
		case invited:
			s.host.Expect(http.StatusOK, "POST", api.RoomPath(s.live, "/invitations/"+u+"/decline"), "")
		}
	})},
	{name: "issuer demoted", hits: issuedByCohost, in: []place{liveRoom}, apply: func(s *scene) {
		s.host.Expect(http.StatusOK, "PUT", api.RoomPath(s.live, "/participants/"+string(s.cohost.User)+"/role"), `{"role":"speaker"}`)
	}},
	{name: "issuer banned from the room", hits: issuedByCohost, in: []place{liveRoom}, apply: func(s *scene) { remove(s, s.live, s.cohost.User, `{"ban":true}`) }},
	{name: "issuer banned from the mesh", hits: issuedByCohost, in: bothRooms, apply: func(s *scene) { banFromMesh(s, s.cohost.User) }},
	{name: "recording made private", hits: func(c credential) bool { return c != operatorRole && c != backEnd }, in: []place{replay}, apply: func(s *scene) {
		s.host.Expect(http.StatusOK, "PATCH", api.RoomPath(s.replay, "/recording"), `{"access":"private"}`)
	}},
	{name: "recording deleted", hits: func(credential) bool { return true }, in: []place{replay}, apply: func(s *scene) {
		s.host.Expect(http.StatusOK, "DELETE", api.RoomPath(s.replay, "/recording.opus"), "")
	}},
	{name: "audio cut", hits: func(credential) bool { return true }, in: []place{replay}, apply: func(s *scene) {
		from, until := time.Now().Add(-time.Hour).Format(time.RFC3339), time.Now().Add(time.Hour).Format(time.RFC3339)
		s.host.Expect(http.StatusOK, "PATCH", api.RoomPath(s.replay, "/recording"), fmt.Sprintf(`{"addCuts":[{"from":%q,"until":%q}]}`, from, until))
	}},
	{name: "consent withdrawn", hits: func(credential) bool { return true }, in: []place{replay}, apply: func(s *scene) {
		s.host.Expect(http.StatusOK, "DELETE", api.RoomPath(s.replay, "/recording/agreement"), "")
	}},
}

// newScene starts a mesh, and gives every credential to a client of the host's node and to one on another continent.
func newScene(t *testing.T) *scene {
	m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed, c.Reports.Audio = true, true }}, "us-east", "ap-south")
	m.AddEdge("eu-west")
	near := m.Node("us-east")
	s := &scene{host: near.Guest("ada"), cohost: near.Guest("cleo"), operator: near.Operator("olga")}
	const private = `{"title":"Board","visibility":"private","admission":{"signedIn":true}}`
	s.live, s.replay = s.host.CreateRoomWith(private), s.host.CreateRoomWith(private)
	for _, n := range m.Nodes() {
		slow := m.AddHost("slow-"+string(n.ID), n.Region)
		slow.SetWindow(2 << 10)
		for _, c := range credentials {
			name := strings.ToLower(fmt.Sprint(c, "-", n.ID))
			claims := token.Claims{User: rotunda.UserID(token.GuestPrefix + name), Operator: c == operatorRole}
			if c == signedIn {
				claims.User = rotunda.UserID(name)
			}
			if c == roomToken {
				claims.Room = s.live
			}
			if c == backEnd {
				claims.Room, claims.Manage = s.replay, true
			}
			h := &holder{n.WithToken(name, claims), c, s, slow}
			if c == linkOnly || c == captionURL {
				h.Client = h.Anonymous(h.Base)
			}
			h.Key = map[credential]string{invitation: invitationKey, linkOnly: invitationKey, speakerLink: speakerKey}[c]
			s.holders = append(s.holders, h)
		}
	}
	for _, id := range []rotunda.RoomID{s.live, s.replay} {
		s.prepare(id)
	}
	var answer struct{ URL string }
	if err := s.cohost.Call(t.Context(), "POST", api.RoomPath(s.live, "/captions/url"), nil, &answer); err != nil {
		t.Fatal(err)
	}
	s.captionPath = strings.TrimPrefix(answer.URL, near.URL)
	for _, h := range s.holders {
		if h.credential == bystander {
			h.Meter(s.live) // a node keeps audio for rewinds only while it has a listener
		}
	}
	time.Sleep(5 * time.Second)
	s.host.EndRoom(s.replay)
	s.reportHost()
	return s
}

// reportHost files a report, and notes the path of its audio.
func (s *scene) reportHost() {
	var report struct{ ID string }
	var kept evidence
	s.cohost.Do("POST", "/rooms/"+string(s.live)+"/reports", map[string]any{"user": s.host.ID(), "reason": "Noise"}, &report, http.StatusCreated)
	s.operator.Do("GET", "/operator/reports/"+report.ID+"/evidence", nil, &kept, http.StatusOK)
	s.clipPath = evidencePath(report.ID) + "/" + kept.Clips[0].ID
}

// prepare issues the credentials of a room, and starts its audio and its recording.
func (s *scene) prepare(id rotunda.RoomID) {
	enter := func(u *meshtest.User) {
		s.host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/invitations"), fmt.Sprintf(`{"user":%q}`, u.User))
		u.Expect(http.StatusOK, "POST", api.RoomPath(id, "/invitations/"+string(u.User)+"/accept"), "")
	}
	s.host.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
	s.host.Speak(id, 440)
	enter(s.cohost)
	s.host.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/participants/"+string(s.cohost.User)+"/role"), `{"role":"cohost"}`)
	s.cohost.Expect(http.StatusOK, "PATCH", api.RoomPath(id, "/admission"), fmt.Sprintf(`{"key":%q,"members":%s}`, invitationKey, s.members(member, bystander)))
	s.cohost.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/speaker-link"), fmt.Sprintf(`{"key":%q}`, speakerKey))
	for _, h := range s.holders {
		switch h.credential {
		case onStage:
			enter(h.User)
		case invited:
			s.cohost.Expect(http.StatusOK, "POST", api.RoomPath(id, "/invitations"), fmt.Sprintf(`{"user":%q}`, h.id()))
		}
	}
}

// Every credential opens every transport that accepts it, at the host's node, at a distant one and at an edge. After each kind of
// decision, the connections that it concerns end within a second and cannot be opened again. All others stay open.
func TestLosingAccess(t *testing.T) {
	t.Parallel()
	for _, l := range losses {
		meshtest.Scenario(t, l.name, func(t *testing.T) {
			s := newScene(t)
			connections := openAll(t, s)
			decided := time.Now()
			l.apply(s)
			time.Sleep(time.Until(decided.Add(time.Second)))

			hit := 0
			for _, c := range connections {
				c.lost = l.hits(c.credential) && slices.Contains(l.in, c.place) && !(l.byHost && (c.forOperators && c.credential == operatorRole || c.credential == backEnd))
				if c.lost {
					hit++
				}
			}
			eachConnection(connections, func(c *connection) {
				if got := c.ended(); got != c.lost {
					t.Errorf("%s: ended after a second = %t, want %t", c, got, c.lost)
				}
				if !c.lost || l.mayReturn {
					return
				}
				if _, err := c.open(t.Context()); !slices.Contains([]int{401, 403, 404}, meshtest.StatusOf(err)) {
					t.Errorf("%s: a new connection gets %v, want 401, 403 or 404", c, err)
				}
			})
			if t.Logf("%d of %d connections lost access", hit, len(connections)); hit == 0 {
				t.Error("the decision concerns no connection")
			}
		})
	}
}

// TestLosingAccess must have a row for every transport, every kind of credential and every route that streams.
func TestLosingAccessIsComplete(t *testing.T) {
	for _, kind := range access.Transports() {
		if !slices.ContainsFunc(transports, func(tr transport) bool { return tr.kind == kind }) {
			t.Errorf("the transport %s has no row", kind)
		}
	}
	for _, kind := range room.Credentials() {
		if !slices.Contains(credentials, credential(kind)) {
			t.Errorf("the credential %s has no row", kind)
		}
	}
	data, err := os.ReadFile("../../../docs/reference/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var document struct {
		Paths map[string]map[string]struct {
			OperationID string
			Responses   map[string]struct{ Content map[string]any }
		}
	}
	if err := json.Unmarshal(data, &document); err != nil {
		t.Fatal(err)
	}
	streams := func(media string) bool {
		return strings.HasPrefix(media, "audio/") || media == "text/event-stream" || media == "application/sdp"
	}
	for _, methods := range document.Paths {
		for _, op := range methods {
			for status, response := range op.Responses {
				covered := slices.ContainsFunc(transports, func(tr transport) bool { return slices.Contains(tr.operations, op.OperationID) })
				if !covered && (status == "101" || slices.ContainsFunc(slices.Collect(maps.Keys(response.Content)), streams)) {
					t.Errorf("the operation %s streams, and has no row", op.OperationID)
				}
			}
		}
	}
}
