package webserver

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/internal/wait"
	"rotunda/node/media/httpstream"
	"rotunda/node/media/whip"
	"rotunda/node/ops/drain"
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
	options := rooms.StreamOptions{Language: language, Address: s.API.ClientAddress(r), Unpadded: whip.IsSet(r.URL.Query(), "unpadded")}
	stream, base, err := s.awaitStream(r, id, options)
	switch {
	case base != "":
		s.Metrics.Joins.With(whip.JoinResult(http.StatusTemporaryRedirect)).Inc()
		http.Redirect(w, r, whip.Onwards(base, r), http.StatusTemporaryRedirect)
		return
	case errors.Is(err, errGaveUp):
		return
	case err != nil:
		s.refuseStream(w, r, err)
		return
	}
	s.Metrics.Joins.With(whip.JoinResult(http.StatusCreated)).Inc()
	s.Outcomes.Connected()
	whip.CountMove(s.Metrics, r)
	kind := httpstream.KindOf(r)
	if options.Unpadded {
		kind = httpstream.Plain
	}
	defer s.places.add(placeKeyOf(r), stream)()
	opened := time.Now()
	reason := stream.Serve(r.Context(), w, kind)
	s.Logger.Info("media session ended", "kind", "stream", "room", id, "reason", reason, "duration", time.Since(opened).Round(time.Second))
}

// refuseStream responds with err, and counts the join.
func (s *server) refuseStream(w http.ResponseWriter, r *http.Request, err error) {
	response := &whip.StatusRecorder{ResponseWriter: w}
	if s.API.Refuse(response, r, err); r.Method != http.MethodHead {
		s.Metrics.Joins.With(whip.JoinResult(response.Status)).Inc()
	}
}

// heldPlayersMax limits the requests for an HTTP stream that wait in line, because each keeps a connection open.
const heldPlayersMax = 4096

var errGaveUp = errors.New("the player has left the line")

// awaitStream opens the stream, or returns the base URL of another node for it. Players do not retry, so a full node holds the
// request and asks for a place on the player's behalf.
//
// If the request has a valid token for the room, in its header or its query, the stream belongs to that user, as
// [rooms.Rooms.Listen] describes.
func (s *server) awaitStream(r *http.Request, id rotunda.RoomID, o rooms.StreamOptions) (stream *httpstream.Stream, base string, err error) {
	ctx, h := r.Context(), api.HolderOf(r.Context())
	if h.Claims.For(id) != nil {
		h.Claims = token.Claims{}
	}
	defer s.heldPlayers.Add(-1)
	a := &applicant{
		who: listenerOf(id, h.Claims.User, s.API.ClientAddress(r)), pool: playerPlaces,
		pinned: whip.Pinned(r), sentOn: whip.SentOn(r), optional: s.heldPlayers.Add(1) > heldPlayersMax,
	}
	for {
		s.Lines.ask(a)
		o.OutOfTurn = !a.turn.MayEnter(s.Rooms.FreePlayers())
		stream, err = s.openStream(ctx, id, o, h)
		if errors.Is(err, rooms.ErrNoPlayerPlace) {
			stream, err = s.replaceStream(r, id, o, h)
		}
		if err == nil {
			s.Lines.admit(a)
			return stream, "", nil
		}
		if !errors.Is(err, rooms.ErrNoPlayerPlace) {
			break
		}
		nodes, waiting := s.Lines.refuse(a, s.API.View, s.API.Eligible(id, api.TargetsOf(ctx)))
		switch {
		case len(nodes) > 0:
			return nil, nodes[0].URL, nil
		case waiting == nil || waiting.Position == 0:
			return nil, "", err
		case !waiting.Repeated:
			s.Metrics.Joins.With(whip.JoinWaiting).Inc()
		}
		if !wait.Sleep(ctx, waiting.Retry) {
			return nil, "", errGaveUp
		}
	}
	if errors.Is(err, api.ErrOverloaded) && !a.pinned && (!a.sentOn || a.turn.InLine()) {
		if base = Elsewhere(ctx, s.API.Router, err, id); base != "" {
			s.Lines.release(a)
		}
	}
	return nil, base, err
}

// replaceStream opens the stream at the place that the request names, and ends the stream that had it.
func (s *server) replaceStream(r *http.Request, id rotunda.RoomID, o rooms.StreamOptions, h access.Holder) (*httpstream.Stream, error) {
	old := s.places.take(placeKeyOf(r))
	if old == nil {
		return nil, rooms.ErrNoPlayerPlace
	}
	o.Replaces = true
	stream, err := s.openStream(r.Context(), id, o, h)
	if err == nil {
		old.Close()
	}
	return stream, err
}

// openStream makes one attempt to open the stream.
func (s *server) openStream(ctx context.Context, id rotunda.RoomID, o rooms.StreamOptions, h access.Holder) (_ *httpstream.Stream, err error) {
	answered := s.trackJoin(ctx)
	defer func() { answered(err) }()
	if s.Draining() {
		return nil, drain.ErrDraining
	}
	return s.Rooms.Listen(ctx, id, o, access.Request{Holder: h})
}
