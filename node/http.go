package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/media/httpstream"
	"rotunda/node/media/whip"
)

// listenHTTP serves a room's program as endless Ogg Opus, to anything that plays a URL. Like every reading call of the API
// it asks for no token: the listener is anonymous, and a token counts only towards attendance.
func (n *Node) listenHTTP(w http.ResponseWriter, q *http.Request) {
	id, language := rotunda.RoomID(q.PathValue("room")), q.URL.Query().Get(whip.LanguageParameter)
	if q.Method == http.MethodHead { // as players and monitors ask before they listen
		if err := n.rooms.Load().Listenable(q.Context(), id, language); err != nil {
			api.WriteProblem(w, q, err)
			return
		}
		httpstream.SetHeaders(w.Header())
		return
	}
	s, err := n.openStream(n.withAttendee(q), id, language)
	if errors.Is(err, api.ErrOverloaded) && !whip.MustStay(q) {
		if base := n.elsewhere(err, id); base != "" {
			http.Redirect(w, q, whip.Onwards(base, q), http.StatusTemporaryRedirect)
			return
		}
	}
	if err != nil {
		api.WriteProblem(w, q, err)
		return
	}
	whip.CountMove(n.metrics, q)
	s.Serve(q.Context(), w, httpstream.KindOf(q))
}

func (n *Node) openStream(ctx context.Context, id rotunda.RoomID, language string) (*httpstream.Stream, error) {
	if _, draining := n.drain.deadline(); draining {
		return nil, fmt.Errorf("the node is draining: %w", api.ErrOverloaded)
	}
	return n.rooms.Load().Listen(ctx, id, language)
}
