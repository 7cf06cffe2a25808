package routes

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/room"
)

type (
	repeatBody struct {
		Rule     room.RepeatRule `json:"rule" enum:"daily,weekly,biweekly,monthly" example:"weekly" doc:"The interval between occurrences. biweekly means every two weeks."`
		TimeZone string          `json:"timeZone" minLength:"1" maxLength:"64" example:"Europe/Berlin" doc:"An IANA time zone. Every occurrence starts at the same local time there."`
	}
	seriesBody struct {
		Record bool `json:"record" example:"false" doc:"Whether later occurrences are created with recording on."`
	}
	occurrence struct {
		ID       rotunda.RoomID `json:"id" example:"k3v9q7m2x4ab" doc:"The room's id."`
		State    room.Phase     `json:"state" enum:"scheduled,live" example:"scheduled" doc:"The room's state."`
		Title    string         `json:"title" example:"What the tide leaves behind" doc:"The room's title."`
		StartsAt time.Time      `json:"startsAt" example:"2027-12-31T18:00:00Z" doc:"The scheduled start time."`
	}
	nextBody struct {
		Next    *occurrence `json:"next,omitempty" doc:"The scheduled or live occurrence. Omitted if there is none that the caller may see."`
		Pending bool        `json:"pending" example:"false" doc:"Whether the room has ended and its next occurrence is still being created."`
	}
)

func (b *repeatBody) command() room.SetRepeat {
	if b == nil {
		return room.SetRepeat{}
	}
	return room.SetRepeat{Rule: b.Rule, TimeZone: b.TimeZone, Seed: rand.Text()}
}

// registerSeries adds the routes of recurring rooms.
func (a *routes) registerSeries() {
	const tag, one = "Rooms", "/v1/rooms/{room}"
	api.Command(a, api.Operation{
		ID: "setRepeat", Method: http.MethodPut, Path: one + "/repeat", Tag: tag, Summary: "Make a room recurring, or change its schedule",
		About: "The schedule begins at the room's startsAt. When the room ends or is cancelled, the next occurrence is created as a " +
			"new room with the same settings and co-hosts. Requires the host role. Only the owner of an existing series can change it.",
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[repeatBody]) (string, room.Command) { return in.Room, in.Body.command() })
	api.Command(a, api.Operation{
		ID: "editSeries", Method: http.MethodPatch, Path: one + "/repeat", Tag: tag, Summary: "Choose whether a series is recorded",
		About: "Applies to later occurrences, in each of which the host and the speakers must consent. Requires the owner of the series as host.",
		Edge:  api.Proxy, Tokens: api.UserTokens, Audit: api.AuditChange,
	}, func(in *api.RoomAnd[seriesBody]) (string, room.Command) {
		return in.Room, room.RecordSeries{On: in.Body.Record}
	})
	api.Command(a, api.Operation{
		ID: "stopRepeat", Method: http.MethodDelete, Path: one + "/repeat", Tag: tag, Summary: "Stop a series",
		About: "This room becomes the last occurrence. Requires the owner of the series as host, or an operator token.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.SetRepeat{} })
	api.Register(a, api.Operation{
		ID: "getNextOccurrence", Method: http.MethodGet, Path: one + "/next", Tag: tag, Summary: "Find the current occurrence of a series",
		About: "For an ended occurrence of a recurring room, returns the occurrence that is now scheduled or live. A public room " +
			"does not reveal an unlisted occurrence, and a private occurrence is returned only to callers that it admits. " +
			"Also works for an erased occurrence, which responds with 404 if there is no such room.",
		AcceptsToken: true, AfterErasure: true, Errors: []int{http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.getNextOccurrence)
}

func (a *routes) getNextOccurrence(ctx context.Context, in *api.RoomCall) (*api.BodyOf[nextBody], error) {
	s, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	next, err := a.cfg.Control.CurrentOccurrence(ctx, s)
	if err != nil {
		return nil, err
	}
	out := &api.BodyOf[nextBody]{Body: nextBody{Pending: s.AwaitsNext()}}
	if next != nil && a.revealsOccurrence(ctx, s, next) {
		out.Body.Next = &occurrence{ID: next.ID, State: next.Phase, Title: next.Details.Title, StartsAt: next.Details.StartsAt}
	}
	switch {
	case out.Body.Next != nil || s.Erased.At.IsZero():
		return out, nil
	case s.ID.Private(): // the room no longer knows whom it admitted
		return nil, control.ErrUnknownRoom
	}
	return nil, api.ErrErased
}

// revealsOccurrence reports whether a caller with access to the room from may learn of the later occurrence next.
func (a *routes) revealsOccurrence(ctx context.Context, from, next *room.State) bool {
	c, _ := api.OptionalClaims(ctx)
	switch {
	case c.Administers(from.ID), (c.User == next.Host || a.cfg.Access.OnTeam(next, c.User)) && c.For(next.ID) == nil:
		return true
	case next.ID.Private():
		v := room.Visitor{Proof: access.VisitorOf(ctx).Proof}
		if c.User != "" {
			v = api.VisitorWith(c, next.ID, v.Proof)
		}
		return a.cfg.Access.Admits(next, access.Holder{Claims: c, Visitor: v}) == nil
	}
	return next.Visibility() == room.Public || from.Visibility() == room.Unlisted
}
