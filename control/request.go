package control

import (
	"context"

	"rotunda/control/room"
)

type requestOf struct{}

// WithRequest returns a context whose commands record the request ID in their events.
func WithRequest(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestOf{}, id)
}

// Request is the id of the request that ctx belongs to; "" where there is none.
func Request(ctx context.Context) string {
	id, _ := ctx.Value(requestOf{}).(string)
	return id
}

// logLifecycle logs a room's creation, start, end and erasure, on the node that decided them.
func (wr *writer) logLifecycle(s *room.State, events []room.Event) {
	for _, e := range events {
		switch b := e.Body.(type) {
		case room.EventCreated:
			wr.cfg.Logger.Info("room created", "room", s.ID, "by", e.By, "home", b.Node, "request", e.Request)
		case room.EventStarted:
			wr.cfg.Logger.Info("room started", "room", s.ID, "by", e.By, "request", e.Request)
		case room.EventErased:
			wr.cfg.Logger.Info("room erased", "room", s.ID, "by", e.By, "record", b.Note != "", "request", e.Request)
		case room.EventEnded:
			wr.cfg.Logger.Info("room ended", "room", s.ID, "by", e.By, "reason", b.Reason, "request", e.Request)
		}
	}
}
