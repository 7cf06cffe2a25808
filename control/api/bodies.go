package api

import (
	"net/http"
	"strconv"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
)

// RoomCall is a request that names a room and has no body.
type RoomCall struct {
	Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
}

// RoomAnd is a request that names a room and has a body.
type RoomAnd[B any] struct {
	Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	Body B
}

// BodyOf is a request or a response that consists of a body.
type BodyOf[B any] struct{ Body B }

// ReasonBody is an optional reason for a command.
type ReasonBody struct {
	Reason string `json:"reason,omitempty" maxLength:"1120" example:"Thank you all." doc:"At most 280 characters. Stored in the moderation log."`
}

// Text returns the reason. b may be nil.
func (b *ReasonBody) Text() string {
	if b == nil {
		return ""
	}
	return b.Reason
}

// EmptyResponse is a response without a body.
type EmptyResponse struct{}

// WriteErrors are the refusals of calls that write to the people's chain.
var WriteErrors = []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout}

// RoomResponse is a room after a command, or as it is.
type RoomResponse struct {
	ETag string `header:"ETag" example:"\"17\"" doc:"The room's sequence number. Send it in the header Rotunda-After to read this state or a newer one at any node."`
	Body live.View
}

// RoomResponse returns a room as the given reader sees it.
func (a *Router) RoomResponse(s *room.State, reader room.Reader) *RoomResponse {
	return &RoomResponse{ETag: ETag(s), Body: a.RoomView(s, reader)}
}

// RoomView returns a room as the given reader sees it, with its listener count.
func (a *Router) RoomView(s *room.State, reader room.Reader) live.View {
	b := live.View{View: s.ViewAs(reader)}
	if a.cfg.Presence != nil && s.Phase == room.Live {
		if n, ok := a.cfg.Presence.Listeners(s.ID); ok {
			b.Listeners = &n
		}
	}
	return b
}

// ETag returns the entity tag of a room's state. Clients send it in AfterHeader to read their own writes.
func ETag(s *room.State) string { return `"` + strconv.FormatUint(s.Seq, 10) + `"` }

// ListenerCounts returns the approximate number of listeners of each live room. The caller must not modify it.
func (a *Router) ListenerCounts() map[rotunda.RoomID]int {
	if a.cfg.Presence == nil {
		return nil
	}
	return a.cfg.Presence.Turnout()
}

// Links returns the base of links to rooms.
func (a *Router) Links() roomlink.Base {
	return roomlink.Base{Public: a.cfg.PublicURL, Own: a.cfg.Self.Addresses.HTTP, Members: a.cfg.Mesh.Members}
}
