package webserver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
)

// errDraining refuses a WHIP or WHEP session during a drain.
var errDraining = fmt.Errorf("%w: the node is draining", whip.ErrBusy)

// openSession opens a WHIP or WHEP session. If this node cannot take it, the error redirects the client to another.
func (s *server) openSession(ctx context.Context, q whip.Request) (_ whip.Session, _ string, err error) {
	answered := s.trackJoin(ctx)
	defer func() { answered(err) }()
	if !s.Started() {
		return nil, "", fmt.Errorf("%w: the node is starting", whip.ErrBusy)
	}
	a := &applicant{
		who: listenerOf(q.Room, q.Claims.User, q.Address), pool: webRTCPlaces,
		pinned: q.Pinned || q.Nearer, sentOn: q.SentOn, optional: q.Probe || q.Hold || q.Nearer,
	}
	if q.Hold {
		a.who.Address = "" // or it would take the turn of an anonymous listener who waits at the same address
	}
	if q.Overflow && q.Kind == whip.Play && !a.optional {
		a.cdn = s.cdnFor(ctx, q.Room)
	}
	q.Overflow = a.cdn != ""
	if q.Kind == whip.Play {
		s.Lines.ask(a)
		q.OutOfTurn = !a.turn.MayEnter(s.Media.FreePlaces())
	}
	if s.Draining() {
		return nil, "", s.refuse(ctx, errDraining, q, a)
	}
	if q.Kind == whip.Publish {
		if ctx, err = s.API.Meter(ctx, api.Reserved, q.Claims, q.Room); err != nil {
			return nil, "", err
		}
	}
	session, answer, err := s.Rooms.Open(ctx, q)
	if err != nil {
		return nil, "", s.refuse(ctx, err, q, a)
	}
	s.Lines.admit(a)
	s.Logger.Info("media session opened", "kind", q.Kind, "room", q.Room, "user", q.Claims.User, "session", session.ID(), "request", api.RequestID(ctx))
	return session, answer, nil
}

// refuse turns a refusal for lack of capacity into a redirect if another node can take the session, or into a position in line.
func (s *server) refuse(ctx context.Context, err error, q whip.Request, a *applicant) error {
	if !errors.Is(err, whip.ErrBusy) {
		return err
	}
	targets := api.TargetsOf(ctx)
	if q.Browser { // it is not redirected, and chooses the node and the token itself
		targets = api.AllNodes
	}
	redirect := &whip.Redirect{Why: err, Header: http.Header{}, Waited: a.turn.InLine()}
	var bases []string
	if q.Kind == whip.Play && errors.Is(err, whip.ErrFull) {
		nodes, waiting := s.Lines.refuse(a, s.API.View, s.API.Eligible(q.Room, targets))
		if waiting != nil {
			return waiting
		}
		for _, n := range nodes {
			bases, redirect.Nodes = append(bases, n.URL), append(redirect.Nodes, whip.Node{URL: n.URL, Edge: n.Edge})
		}
	} else if bases = otherNodes(s.API.Router, err, q.Room, targets); len(bases) > 0 {
		s.Lines.release(a)
	}
	if len(bases) == 0 {
		return err
	}
	redirect.URL = bases[0] + "/v1/rooms/" + string(q.Room) + "/" + string(q.Kind)
	api.AddAlternatives(redirect.Header, bases[1:])
	return redirect
}

// Elsewhere returns the base URL of a node for a client that was refused with err, or "" if there is none.
func Elsewhere(ctx context.Context, a *api.Router, err error, id rotunda.RoomID) string {
	if bases := otherNodes(a, err, id, api.TargetsOf(ctx)); len(bases) > 0 {
		return bases[0]
	}
	return ""
}

// otherNodes returns the base URLs of the nodes for a client that was refused with err, best first.
func otherNodes(a *api.Router, err error, id rotunda.RoomID, t api.Targets) []string {
	if isolated, ok := errors.AsType[*rooms.IsolatedError](err); ok {
		return a.Exits(isolated.Exits, t)
	}
	return a.OtherNodes(id, t)
}

// whyMax limits the logged reason of a refusal, in bytes, because it may quote the client.
const whyMax = 200

// LogRefusal logs a refused request for a media session, within the rate limit of such messages.
func LogRefusal(a *api.Router, logger *slog.Logger, r *http.Request, q whip.Refusal) {
	address, skipped, ok := a.RefusalTold(r)
	if !ok {
		return
	}
	logger.Info("media session refused", "kind", q.Kind, "room", q.Room, "user", q.User, "status", q.Status, "why", q.Why[:min(len(q.Why), whyMax)],
		"address", address, "request", api.RequestID(r.Context()), "untold", skipped)
}
