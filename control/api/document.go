package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"path"
	"reflect"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"rotunda/control/room"
)

// document is the OpenAPI document before any call is in it.
func document(registry huma.Registry) *huma.OpenAPI {
	return &huma.OpenAPI{
		OpenAPI: "3.1.0",
		Info: &huma.Info{
			Title: "Rotunda", Version: "1",
			Description: "Live audio rooms. Every node accepts every request. Clients publish audio with WHIP (RFC 9725) and receive it with WHEP, at " +
				"/v1/rooms/{room}/whip and /v1/rooms/{room}/whep.\n\n" +
				"A private room returns 404 to users who are not admitted. Its routes also accept the query parameter key, from its invitation link.\n\n" +
				"Errors are problem details (RFC 9457) with stable types. Requests that change state accept an Idempotency-Key header.",
		},
		Servers: []*huma.Server{{URL: "/", Description: "The node that serves this document."}},
		Tags: []*huma.Tag{
			{Name: "Rooms", Description: "Create, update and end rooms."},
			{Name: "Requests to speak", Description: "Ask to speak, and approve or deny requests."},
			{Name: "Recording", Description: "Record rooms, and edit and download recordings."},
			{Name: "People", Description: "Guests, participants, roles and moderation."},
			{Name: "Invitations", Description: "Invite users to the stage."},
			{Name: "Pins", Description: "Links pinned in a room."},
			{Name: "Questions and polls", Description: "Written questions, polls and votes."},
			{Name: "Rotation", Description: "Timed turns."},
			{Name: "Notifications", Description: "Follow hosts, set reminders and subscribe to push notifications."},
			{Name: "Profiles", Description: "Names, avatars and bios."},
			{Name: "Shows", Description: "Profiles with a team, which own rooms, series and replays."},
			{Name: "Reports", Description: "Report rooms and users to the operator."},
			{Name: "Operator", Description: "Mesh administration. Requires a token with the operator scope."},
			{Name: "Sign-in", Description: "Browser sign-in through the operator's identity provider."},
			{Name: "Media", Description: "Publish and receive audio with WHIP, WHEP and the HTTP stream."},
			{Name: "Mesh", Description: "Node and region discovery."},
		},
		Components: &huma.Components{
			Schemas: registry,
			SecuritySchemes: map[string]*huma.SecurityScheme{"bearer": {
				Type: "http", Scheme: "bearer", BearerFormat: "JWT",
				Description: "A JWT signed with EdDSA. sub is the user ID and name is the display name. The optional room and role claims limit the token.",
			}},
		},
	}
}

// property says of a member of an answer what its Go type cannot: those types belong to the room, which knows no schemas.
type property struct {
	about   string
	example any
	enum    []any
}

// described is every member of the schemas that are made from the room's own types.
var described = map[string]map[string]property{
	"Room": {
		"id": {"The room's id, also the last part of its link, /r/{room}.", "k3v9q7m2x4ab", nil}, "seq": {"The sequence number of the room's latest event. It increases with every change.", 17, nil},
		"state": {"The room's lifecycle state.", "live", phases}, "title": {"The room's title.", "What the tide leaves behind", nil},
		"description": {"The room's description. It can contain line breaks.", "A walk along the shore.", nil}, "rules": {"The host's rules for the room. They can contain line breaks.", "One at a time.", nil},
		"mode": {"The policy preset.", "discussion", modes}, "tags": {"The room's tags.", []any{"sea"}, nil}, "language": {"A language tag; may be empty.", "en", nil},
		"startsAt": {"The scheduled start time.", nil, nil}, "createdAt": {"When the room was created.", "2026-11-23T12:00:00Z", nil},
		"startedAt": {"When the room went live.", "2026-11-23T12:00:00Z", nil}, "endedAt": {"When the room ended.", nil, nil},
		"host": {"The host's user id.", "g_7h2k9m4p", nil}, "home": {"The node that mixes the room.", "us-east-1", nil}, "epoch": {"Starts at 1 and increases when the room's home changes.", 1, nil},
		"participants": {"The users on stage, by user id.", nil, nil}, "requests": {"The requests to speak, by user id.", nil, nil},
		"removed": {"The users who were removed, by user id.", nil, nil}, "policy": {"The room's limits and permissions.", nil, nil},
	},
	"Participant": {
		"name": {"The display name.", "Ada", nil}, "role": {"The user's role in the room.", "host", roles}, "muted": {"Whether the microphone is muted.", false, nil},
		"ssrc": {"The CSRC that identifies the user's audio (RFC 3550).", 2771984017, nil}, "live": {"Whether a microphone is connected.", true, nil},
		"node": {"The node that the microphone is or was last connected to. Empty if it has never connected.", "us-east-1", nil}, "since": {"When the user joined the stage.", "2026-11-23T12:00:00Z", nil},
	},
	"SpeakRequest": {
		"name": {"The display name.", "Bob", nil}, "at": {"When the user asked to speak.", "2026-11-23T12:05:00Z", nil},
		"order": {"The sort key in the queue. The lowest value is next.", 3, nil}, "note": {"The topic of the request.", "About the second point.", nil},
	},
	"Removal": {"at": {"When the user was removed.", "2026-11-23T12:07:00Z", nil}, "ban": {"Whether the user is banned from this room.", true, nil}},
	"RoomSummary": {
		"id": {"The room's id.", "k3v9q7m2x4ab", nil}, "seq": {"The sequence number of the room's latest event.", 17, nil}, "state": {"The room's lifecycle state.", "live", phases},
		"title": {"The room's title.", "What the tide leaves behind", nil}, "mode": {"The policy preset.", "discussion", modes}, "tags": {"The room's tags.", []any{"sea"}, nil},
		"language": {"A language tag; may be empty.", "en", nil}, "startsAt": {"The scheduled start time.", nil, nil}, "createdAt": {"When the room was created.", "2026-11-23T12:00:00Z", nil},
		"startedAt": {"When the room went live.", "2026-11-23T12:00:00Z", nil}, "endedAt": {"When the room ended.", nil, nil}, "host": {"The host's user id.", "g_7h2k9m4p", nil},
		"hostName": {"The host's name.", "Ada", nil}, "home": {"The node that mixes the room.", "us-east-1", nil}, "speakers": {"The number of users on stage.", 3, nil},
	},
}

var (
	phases = []any{"scheduled", "live", "ended"}
	modes  = []any{"discussion", "qa", "lecture", "rotation"}
	roles  = []any{"host", "cohost", "speaker"}
)

// inputSchemas returns the names of the schemas that occur in request bodies. Only these reject unknown members.
// Responses may gain members, which would break a client that rejects them.
func inputSchemas(doc *huma.OpenAPI) map[string]bool {
	inputs := map[string]bool{}
	var walk func(*huma.Schema)
	walk = func(s *huma.Schema) {
		if s == nil {
			return
		}
		if name := path.Base(s.Ref); s.Ref != "" && !inputs[name] {
			inputs[name] = true
			walk(doc.Components.Schemas.SchemaFromRef(s.Ref))
		}
		walk(s.Items)
		for _, p := range s.Properties {
			walk(p)
		}
	}
	for _, item := range doc.Paths {
		for _, op := range []*huma.Operation{item.Post, item.Put, item.Patch, item.Delete} {
			if op != nil && op.RequestBody != nil {
				for _, body := range op.RequestBody.Content {
					walk(body.Schema)
				}
			}
		}
	}
	return inputs
}

// describe writes the descriptions into the schemas.
func describe(schemas map[string]*huma.Schema, inputs map[string]bool) {
	for name, s := range schemas {
		if closed, ok := s.AdditionalProperties.(bool); ok && !closed && !inputs[name] {
			s.AdditionalProperties = nil
		}
		for _, p := range s.Properties {
			if p.Format == "int32" && p.Minimum != nil { // made of uint32, of which half does not fit
				p.Format = "int64"
			}
		}
	}
	for name, properties := range described {
		schema, ok := schemas[name]
		if !ok {
			continue // no route uses it
		}
		for member, p := range properties {
			s, ok := schema.Properties[member]
			if !ok {
				panic("api: a member is described that does not exist: " + name + "." + member)
			}
			if s.Ref != "" { // OpenAPI 3.1 §4.8.23: what stands beside a reference counts
				continue
			}
			s.Description, s.Enum = p.about, p.enum
			if p.example != nil {
				s.Examples = []any{p.example}
			}
			if s.Type == huma.TypeArray {
				s.Nullable = false
			}
		}
	}
}

// documentMedia adds the media endpoints to the OpenAPI document. Packages whip and httpstream in node/media serve them.
func (a *Router) documentMedia() {
	text := &huma.Schema{Type: huma.TypeString}
	content := func(mediaType string) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{mediaType: {Schema: text}}
	}
	placement := func() []*huma.Param {
		return []*huma.Param{
			parameter("pin", "query", "Serve the request at this node or refuse it, instead of redirecting.", "true"),
			parameter("moved", "query", "Why the client left its previous node: nearer, sent or failed. Any value disables the GeoIP redirect.", "nearer"),
		}
	}
	session := func() []*huma.Param {
		return []*huma.Param{parameter("session", "path", "The session ID, from the Location header.", "6229d9c6e2964cfe9becba7b7bf9a88f")}
	}
	language := parameter("lang", "query", "The language of an interpretation channel. Omit it for the original audio.", "es")
	redirect := &huma.Response{Description: redirectDescription}
	for _, kind := range []struct {
		path, id, name, about string
		extra                 []*huma.Param
	}{
		{"whip", "Publishing", "WHIP", "Sends a speaker's Opus audio to the room (RFC 9725). The user must be on stage.", publishParameters()},
		{"whep", "Listening", "WHEP", "Receives the room's audio. It needs no token, except in a private room.", []*huma.Param{parameter("pass", "query", "The pass from the stay event, for rejoining a locked room.", ""), language,
			parameter("wait", "query", "Connect to a scheduled room, and receive its audio once it starts. Without it, the response is 409 not-live.", "true"),
			parameter("save-data", "query", "Select the low-bitrate rendition.", "true"),
			parameter("replaces", "query", "The last path segment of the URL of the user's open session on this node. If the node is full, the new session "+
				"takes over its place.", "9f86d081884c7d659a2feaa0c55ad015"),
			parameter("sent-on", "query", "Another node has referred the client. If this one is full too, the client gets a position in its line before the next referral.", "true"),
			parameter("overflow", "query", "The client can play HLS segments. If the mesh is full and has a CDN for the room, the response is 503 with "+
				"the header Rotunda-CDN, and the client gets no position in line.", "true"),
			parameter("hold", "query", "Connect without joining the room or receiving audio, until the session is started. A session that is not started within a minute ends.", "true")}},
	} {
		endpoint, listens := "/v1/rooms/{room}/"+kind.path, kind.path == "whep"
		a.documentSession(huma.Operation{
			OperationID: "start" + kind.id, Method: http.MethodPost, Path: endpoint, Summary: "Open a " + kind.name + " session", Description: kind.about,
			Parameters: append(placement(), kind.extra...), RequestBody: &huma.RequestBody{Required: true, Description: "The SDP offer.", Content: content("application/sdp")},
			Responses: map[string]*huma.Response{"201": {Description: "The SDP answer. The Location header has the session URL, and Link headers list the TURN servers.", Content: content("application/sdp")}, "307": redirect},
		}, listens, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusServiceUnavailable)
		a.documentSession(huma.Operation{
			OperationID: "update" + kind.id, Method: http.MethodPatch, Path: endpoint + "/{session}", Summary: "Trickle candidates or restart ICE in a " + kind.name + " session",
			Description: "If-Match must be the session's ETag, or * to restart ICE with a new ufrag.", Parameters: session(),
			RequestBody: &huma.RequestBody{Required: true, Description: "An SDP fragment (RFC 8840).", Content: content("application/trickle-ice-sdpfrag")},
			Responses: map[string]*huma.Response{
				"200": {Description: "ICE has restarted.", Content: content("application/trickle-ice-sdpfrag")}, "204": {Description: "The candidates are accepted."},
			},
		}, listens, http.StatusBadRequest, http.StatusPreconditionFailed, http.StatusPreconditionRequired, http.StatusUnsupportedMediaType)
		a.documentSession(huma.Operation{
			OperationID: "stop" + kind.id, Method: http.MethodDelete, Path: endpoint + "/{session}", Summary: "End a " + kind.name + " session", Parameters: session(),
			Description: "If the node had already ended the session, the Rotunda-Ended header gives the reason: replaced, removed, expired, over or unusable.",
			Responses:   map[string]*huma.Response{"200": {Description: "The session has ended."}},
		}, listens)
	}
	a.documentSession(huma.Operation{
		OperationID: "startHeldListening", Method: http.MethodPost, Path: "/v1/rooms/{room}/whep/{session}/start", Summary: "Start a held WHEP session",
		Description: "Joins the room with a session that was opened with hold. A refusal ends the session.", Parameters: session(),
		Responses: map[string]*huma.Response{"204": {Description: "The session receives the room's audio."}},
	}, true, http.StatusConflict, http.StatusServiceUnavailable)
	a.documentSession(huma.Operation{
		OperationID: "streamRoom", Method: http.MethodGet, Path: "/v1/rooms/{room}/listen.opus", Summary: "Listen over HTTP",
		Description: "A continuous Ogg Opus stream for any media player, delayed by a few seconds. A private room requires the token or key parameter.", Parameters: append(placement(), language,
			parameter("token", "query", "The user's token, for players that send no headers.", ""),
			parameter("place", "query", "A random key of 16 to 64 characters. At a full node, a later request with the same key takes over this stream's "+
				"place, and ends it.", "3f9c1e7a52d04b68"),
			parameter("unpadded", "query", "Send no padding. This saves most of the bytes, but players that buffer by bytes start much later.", "true")),
		Responses: map[string]*huma.Response{"200": {Description: "The stream.", Content: content("audio/ogg")}, "307": redirect},
	}, true, http.StatusConflict, http.StatusServiceUnavailable)
}

const redirectDescription = "Another node should serve the client. The Location header has its URL."

// publishParameters documents the query of a WHIP offer.
func publishParameters() []*huma.Param {
	return []*huma.Param{
		parameter("muted", "query", "Start muted.", "true"),
		parameter("hold", "query", "Connect in advance. The session has no effect until its first audio packet, when the user must be on stage. It is "+
			"also open to invited users and the first three in the queue, and replaces the user's previous held session on this node.", "true"),
		parameter("gated", "query", "The client sends only digital silence, with audio level 127, until its user unmutes. The node then keeps up to "+
			"2 s of the speech that precedes the confirmation of the unmute, and plays it afterwards.", "true"),
		parameter("replaces", "query", "For an automatic reconnect: the header Rotunda-Session of the previous session's response. The reconnect is "+
			"refused with 409 replaced if the user now speaks from another device.", "k3v9q7m2x4ab.1"),
	}
}

// parameter documents a parameter of type string.
func parameter(name, in, about, example string) *huma.Param {
	return &huma.Param{Name: name, In: in, Required: in == "path", Description: about, Schema: &huma.Schema{Type: huma.TypeString}, Example: example}
}

// documentSession adds a route that is served outside the API to the OpenAPI document.
func (a *Router) documentSession(op huma.Operation, optionalToken bool, refusals ...int) {
	op.Tags, op.Security = []string{"Media"}, []map[string][]string{{"bearer": {}}}
	if optionalToken {
		op.Security = []map[string][]string{{}, {"bearer": {}}}
	}
	op.Parameters = append(op.Parameters, parameter("room", "path", "The room's id.", "k3v9q7m2x4ab"))
	maps.Copy(op.Responses, a.refusals(Operation{Path: op.Path, AcceptsToken: true, Errors: refusals}, reflect.TypeFor[RoomCall]()))
	a.huma.OpenAPI().AddOperation(&op)
}

// QueryParameter documents a query parameter.
type QueryParameter struct{ Name, About, Example string }

// RegisterSession is like Handle, for a feature's route that opens a media session in a room. It also adds the route to the
// OpenAPI document. The handler may redirect the client to another node.
func (a *Router) RegisterSession(op Operation, handler http.HandlerFunc, query ...QueryParameter) {
	op.Kind = Session
	a.Handle(op, handler)
	h := huma.Operation{
		OperationID: op.ID, Method: op.Method, Path: op.Path, Summary: op.Summary, Description: op.About,
		Responses: map[string]*huma.Response{"307": {Description: redirectDescription}},
	}
	for status, c := range op.Responses {
		h.Responses[strconv.Itoa(status)] = a.response(c)
	}
	for _, q := range query {
		h.Parameters = append(h.Parameters, parameter(q.Name, "query", q.About, q.Example))
	}
	a.documentSession(h, !op.NeedsToken, op.Errors...)
}

// OpenAPI returns the encoded OpenAPI document. The caller must not modify it.
func (a *Router) OpenAPI() ([]byte, error) { return a.openapi() }

// policyEditType returns a struct type whose schema describes and validates a room.PolicyEdit in a request.
func policyEditType() reflect.Type {
	var fields []reflect.StructField
	for _, s := range room.Settings() {
		f := s.Field
		tag := fmt.Sprintf(`json:"%s,omitempty" example:%q doc:%q`, s.Name, f.Tag.Get("example"), cmp.Or(f.Tag.Get("editDoc"), f.Tag.Get("doc")))
		if s.Values != nil {
			tag += fmt.Sprintf(` enum:%q`, strings.TrimSuffix(strings.Join(s.Values, ",")+","+s.Reset, ","))
		}
		if f.Type.Kind() == reflect.Int { // the schema has the range of a count, and only the room checks that of a duration
			tag += fmt.Sprintf(` minimum:"%d" maximum:"%d"`, s.Min, s.Max)
		}
		fields = append(fields, reflect.StructField{Name: f.Name, Type: f.Type, Tag: reflect.StructTag(tag)})
	}
	return reflect.StructOf(fields)
}
