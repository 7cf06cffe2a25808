package api

import (
	"net/http"
	"reflect"

	"github.com/danielgtaylor/huma/v2"
)

// documentMedia adds the media endpoints to the OpenAPI document. Packages whip, httpstream and audiosocket in node/media serve them.
func (a *API) documentMedia() {
	const tag = "Media"
	text := &huma.Schema{Type: huma.TypeString}
	parameter := func(name, in, about, example string) *huma.Param {
		return &huma.Param{Name: name, In: in, Required: in == "path", Description: about, Schema: text, Example: example}
	}
	content := func(mediaType string) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{mediaType: {Schema: text}}
	}
	add := func(op huma.Operation, optionalToken bool, refusals ...int) {
		op.Tags, op.Security = []string{tag}, []map[string][]string{{"bearer": {}}}
		if optionalToken {
			op.Security = []map[string][]string{{}, {"bearer": {}}}
		}
		op.Parameters = append(op.Parameters, parameter("room", "path", "The room's id.", "k3v9q7m2x4ab"))
		for status, r := range a.refusals(operation{path: op.Path, known: true, errors: refusals}, reflect.TypeFor[roomCall]()) {
			op.Responses[status] = r
		}
		a.huma.OpenAPI().AddOperation(&op)
	}
	placement := func() []*huma.Param {
		return []*huma.Param{
			parameter("pin", "query", "Serve the request at this node or refuse it, instead of redirecting.", "true"),
			parameter("moved", "query", "Why the client left its previous node: nearer, sent or failed. Any value disables the GeoIP redirect.", "nearer"),
		}
	}
	language := parameter("lang", "query", "The language of an interpretation channel. Omit it for the original audio.", "es")
	redirect := &huma.Response{Description: "Another node should serve the client. The Location header has its URL."}
	for _, kind := range []struct {
		path, id, name, about string
		extra                 []*huma.Param
	}{
		{"whip", "Publishing", "WHIP", "Sends a speaker's Opus audio to the room (RFC 9725). The user must be on stage.", []*huma.Param{parameter("muted", "query", "Start muted.", "true")}},
		{"whep", "Listening", "WHEP", "Receives the room's audio. It needs no token, except in a private room.", []*huma.Param{parameter("pass", "query", "The pass from the stay event, for rejoining a locked room.", ""), language}},
	} {
		endpoint, listens := "/v1/rooms/{room}/"+kind.path, kind.path == "whep"
		session := func() []*huma.Param {
			return []*huma.Param{parameter("session", "path", "The session ID, from the Location header.", "6229d9c6e2964cfe9becba7b7bf9a88f")}
		}
		add(huma.Operation{
			OperationID: "start" + kind.id, Method: http.MethodPost, Path: endpoint, Summary: "Open a " + kind.name + " session", Description: kind.about,
			Parameters: append(placement(), kind.extra...), RequestBody: &huma.RequestBody{Required: true, Description: "The SDP offer.", Content: content("application/sdp")},
			Responses: map[string]*huma.Response{"201": {Description: "The SDP answer. The Location header has the session URL, and Link headers list the TURN servers.", Content: content("application/sdp")}, "307": redirect},
		}, listens, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusServiceUnavailable)
		add(huma.Operation{
			OperationID: "update" + kind.id, Method: http.MethodPatch, Path: endpoint + "/{session}", Summary: "Trickle candidates or restart ICE in a " + kind.name + " session",
			Description: "If-Match must be the session's ETag, or * to restart ICE with a new ufrag.", Parameters: session(),
			RequestBody: &huma.RequestBody{Required: true, Description: "An SDP fragment (RFC 8840).", Content: content("application/trickle-ice-sdpfrag")},
			Responses: map[string]*huma.Response{
				"200": {Description: "ICE has restarted.", Content: content("application/trickle-ice-sdpfrag")}, "204": {Description: "The candidates are accepted."},
			},
		}, listens, http.StatusBadRequest, http.StatusPreconditionFailed, http.StatusPreconditionRequired, http.StatusUnsupportedMediaType)
		add(huma.Operation{
			OperationID: "stop" + kind.id, Method: http.MethodDelete, Path: endpoint + "/{session}", Summary: "End a " + kind.name + " session", Parameters: session(),
			Description: "If the node had already ended the session, the Rotunda-Ended header gives the reason: replaced, removed, expired or over.",
			Responses:   map[string]*huma.Response{"200": {Description: "The session has ended."}},
		}, listens)
	}
	add(huma.Operation{
		OperationID: "streamRoom", Method: http.MethodGet, Path: "/v1/rooms/{room}/listen.opus", Summary: "Listen over HTTP",
		Description: "A continuous Ogg Opus stream for any media player, delayed by a few seconds. A private room requires the token or key parameter.", Parameters: append(placement(), language),
		Responses: map[string]*huma.Response{"200": {Description: "The stream.", Content: content("audio/ogg")}, "307": redirect},
	}, true, http.StatusConflict, http.StatusServiceUnavailable)
	add(audioSocketOperation(parameter, redirect), false, http.StatusConflict, http.StatusUpgradeRequired, http.StatusServiceUnavailable)
}

// audioSocketOperation describes the handshake of the audio socket.
func audioSocketOperation(parameter func(name, in, about, example string) *huma.Param, redirect *huma.Response) huma.Operation {
	return huma.Operation{
		OperationID: "openAudioSocket", Method: http.MethodGet, Path: "/v1/rooms/{room}/audio", Summary: "Open an audio WebSocket",
		Description: "A WebSocket through which a program listens and speaks in PCM, μ-law or Opus. docs/reference/audio-socket.md describes its messages.",
		Parameters: []*huma.Param{
			parameter("encoding", "query", "The encoding of received audio: pcm16 (default), mulaw or opus.", "pcm16"),
			parameter("rate", "query", "The sample rate of received PCM, from 8000 to 48000. Default: 24000.", "16000"),
			parameter("receive", "query", "What to receive: mix (default), speakers or none.", "mix"),
			parameter("speak", "query", "Open a microphone while the user is on stage.", "true"),
			parameter("sendEncoding", "query", "The encoding of sent audio. Default: the value of encoding.", "pcm16"),
			parameter("sendRate", "query", "The sample rate of sent PCM. Default: the value of rate.", "22050"),
			parameter("binary", "query", "Receive audio in binary messages.", "true"),
			parameter("token", "query", "The token, for clients that cannot set the Authorization header.", ""),
			parameter("pass", "query", "The pass from the stay event, for rejoining a locked room.", ""),
			parameter("pin", "query", "Serve the request at this node or refuse it, instead of redirecting.", "true"),
		},
		Responses: map[string]*huma.Response{"101": {Description: "The WebSocket is open."}, "307": redirect},
	}
}
