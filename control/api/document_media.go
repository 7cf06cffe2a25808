package api

import (
	"maps"
	"net/http"
	"reflect"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
)

// documentMedia adds the media endpoints to the OpenAPI document. Packages whip and httpstream in node/media serve them.
func (a *API) documentMedia() {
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
		{"whip", "Publishing", "WHIP", "Sends a speaker's Opus audio to the room (RFC 9725). The user must be on stage.", []*huma.Param{
			parameter("muted", "query", "Start muted.", "true"),
			parameter("replaces", "query", "For an automatic reconnect: the header Rotunda-Session of the previous session's response. The reconnect is "+
				"refused with 409 replaced if the user now speaks from another device.", "k3v9q7m2x4ab.1"),
		}},
		{"whep", "Listening", "WHEP", "Receives the room's audio. It needs no token, except in a private room.", []*huma.Param{parameter("pass", "query", "The pass from the stay event, for rejoining a locked room.", ""), language,
			parameter("wait", "query", "Connect to a scheduled room, and receive its audio once it starts. Without it, the response is 409 not-live.", "true"),
			parameter("sent-on", "query", "If the node is full, wait in its line. The response is then 503 busy, with the headers Rotunda-Position and Retry-After.", "true"),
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
			parameter("unpadded", "query", "Send no padding. This saves most of the bytes, but players that buffer by bytes start much later.", "true")),
		Responses: map[string]*huma.Response{"200": {Description: "The stream.", Content: content("audio/ogg")}, "307": redirect},
	}, true, http.StatusConflict, http.StatusServiceUnavailable)
}

const redirectDescription = "Another node should serve the client. The Location header has its URL."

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
		h.Responses[strconv.Itoa(status)] = &huma.Response{Description: c.Description, Content: a.mediaTypes(c)}
	}
	for _, q := range query {
		h.Parameters = append(h.Parameters, parameter(q.Name, "query", q.About, q.Example))
	}
	a.documentSession(h, !op.NeedsToken, op.Errors...)
}
