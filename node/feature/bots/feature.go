// Package bots serves the audio socket, a WebSocket through which a program listens and speaks in a room.
//
// A socket is a media session like any other: package rooms admits it, gates its microphone and moves it in a drain.
package bots

import (
	"errors"
	"net/http"

	"rotunda/control/api"
	"rotunda/node/feature"
)

// Feature serves the audio socket of each room.
func Feature() feature.Definition { return feature.Definition{Name: "bots", OnEdges: true, Open: open} }

const path = "/v1/rooms/{room}/audio"

var (
	errNotWebSocket = errors.New("connect with a WebSocket client; a reverse proxy must pass the headers Upgrade and Connection")
	errQuery        = errors.New("invalid audio socket query")
)

func open(h *feature.Host) (feature.Feature, error) {
	s := &server{host: h}
	return feature.Feature{
		API: api.Extension{
			Routes: s.register,
			Problems: []api.ProblemType{
				api.Invalid(errQuery),
				{Err: errNotWebSocket, Status: http.StatusUpgradeRequired, Type: "upgrade-required", Title: "This endpoint is a WebSocket", Detail: true},
			},
		},
	}, nil
}

func (s *server) register(r *api.Router) {
	s.router = r
	r.RegisterSession(api.Operation{
		ID: "openAudioSocket", Method: http.MethodGet, Path: path, Summary: "Open an audio WebSocket",
		About:      "A WebSocket through which a program listens and speaks in PCM, μ-law or Opus. docs/reference/audio-socket.md describes its messages.",
		NeedsToken: true, Errors: []int{http.StatusConflict, http.StatusUpgradeRequired, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusSwitchingProtocols: {Description: "The WebSocket is open."}},
		Edge:      api.Serve, Tokens: api.MediaTokens, Audit: api.AuditListening, TokenInQuery: true, Refuse: s.refuse,
	}, s.ServeHTTP, []api.QueryParameter{
		{Name: "encoding", About: "The encoding of received audio: pcm16 (default), mulaw or opus.", Example: "pcm16"},
		{Name: "rate", About: "The sample rate of received PCM, from 8000 to 48000. Default: 24000.", Example: "16000"},
		{Name: "receive", About: "What to receive: mix (default), speakers or none.", Example: "mix"},
		{Name: "speak", About: "Open a microphone while the user is on stage.", Example: "true"},
		{Name: "sendEncoding", About: "The encoding of sent audio. Default: the value of encoding.", Example: "pcm16"},
		{Name: "sendRate", About: "The sample rate of sent PCM. Default: the value of rate.", Example: "22050"},
		{Name: "binary", About: "Receive audio in binary messages.", Example: "true"},
		{Name: "token", About: "The token, for clients that cannot set the Authorization header.", Example: ""},
		{Name: "pass", About: "The pass from the stay event, for rejoining a locked room.", Example: ""},
		{Name: "replaces", About: "The session from the start message of the socket that this one replaces. The reconnect is refused if the user now speaks from another device.", Example: ""},
		{Name: "pin", About: "Serve the request at this node or refuse it, instead of redirecting.", Example: "true"},
	}...)
}
