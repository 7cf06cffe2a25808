package webserver

import (
	"errors"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/node/drain"
	"rotunda/node/media/httpstream"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
)

// serveStream serves a room's program as an endless Ogg Opus stream. The listener is anonymous: a token counts only towards
// attendance and access.
func (s *server) serveStream(w http.ResponseWriter, r *http.Request) {
	id, language := rotunda.RoomID(r.PathValue("room")), r.URL.Query().Get(whip.LanguageParameter)
	if r.Method == http.MethodHead { // players and monitors probe the stream before they open it
		if err := s.Rooms.Listenable(r.Context(), id, language); err != nil {
			api.WriteProblem(w, r, err)
			return
		}
		httpstream.SetHeaders(w.Header())
		return
	}
	options := rooms.StreamOptions{Language: language, Unpadded: whip.IsSet(r.URL.Query(), "unpadded")}
	answered := s.trackJoin(r.Context())
	stream, err := s.openStream(r, id, options)
	answered(err)
	if errors.Is(err, api.ErrOverloaded) && !whip.MustStay(r) {
		if base := Elsewhere(r.Context(), s.API.Router, err, id); base != "" {
			http.Redirect(w, r, whip.Onwards(base, r), http.StatusTemporaryRedirect)
			return
		}
	}
	if err != nil {
		api.WriteProblem(w, r, err)
		return
	}
	s.Outcomes.Connected()
	whip.CountMove(s.Metrics, r)
	kind := httpstream.KindOf(r)
	if options.Unpadded {
		kind = httpstream.Plain
	}
	opened := time.Now()
	reason := stream.Serve(r.Context(), w, kind)
	s.Logger.Info("media session ended", "kind", "stream", "room", id, "reason", reason, "duration", time.Since(opened).Round(time.Second))
}

// openStream opens the stream. If the request has a valid token for the room, in its header or its query, the stream
// belongs to that user, as [rooms.Rooms.Listen] describes.
func (s *server) openStream(r *http.Request, id rotunda.RoomID, o rooms.StreamOptions) (*httpstream.Stream, error) {
	if s.Draining() {
		return nil, drain.ErrDraining
	}
	h := api.HolderOf(r.Context())
	if h.Claims.For(id) != nil {
		h.Claims = token.Claims{}
	}
	return s.Rooms.Listen(r.Context(), id, o, access.Request{Holder: h})
}
