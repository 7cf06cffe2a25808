package feed

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/live"
	"rotunda/control/room"
)

type (

	// AllRoomsChange is a room change in the event stream of all rooms. It is also the body of a webhook.
	AllRoomsChange struct {
		Room     rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room."`
		External string         `json:"externalId,omitempty" example:"lesson-42" doc:"The external ID set when the room was created."`
		ChangeBody
		Cut bool `json:"cut,omitempty" doc:"Whether the patch was omitted because it is too large for a webhook. If true, fetch the room."`
	}
	// AllRoomsSnapshot is a room snapshot. It replaces changes that were compacted out of the log.
	AllRoomsSnapshot struct {
		Room     rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room."`
		External string         `json:"externalId,omitempty" example:"lesson-42" doc:"The external ID set when the room was created."`
		Seq      uint64         `json:"seq" example:"17" doc:"The room's sequence number."`
		Type     string         `json:"type" enum:"snapshot" doc:"The event type."`
		State    *live.View     `json:"state,omitempty" doc:"The room. Omitted if cut is true."`
		Cut      bool           `json:"cut,omitempty" doc:"Whether the room was omitted because it is too large for a webhook. If true, fetch the room."`
	}
)

// Message encodes a change for webhooks and the event stream of all rooms. It contains the room ID and what the room's own stream sends to an
// anonymous client, plus all invitations and bans.
// If the result would exceed max bytes, the patch or state is omitted and Cut is set. A max of 0 means no limit.
func Message(c control.Change, max int) ([]byte, error) {
	if c.Event.Body == nil {
		b := AllRoomsSnapshot{Room: c.State.ID, External: c.State.External, Seq: c.State.Seq, Type: "snapshot"}
		for _, brief := range []bool{false, true} {
			b.State = &live.View{View: c.State.ViewAs(room.Reader{User: room.WebhookReader, Brief: brief})}
			if out, err := json.Marshal(b); err != nil || max == 0 || len(out) <= max {
				return out, err
			}
		}
		b.State, b.Cut = nil, true
		return json.Marshal(b)
	}
	patch, _, err := new(lastView).patch(c, room.Reader{User: room.WebhookReader})
	if err != nil {
		return nil, err
	}
	b := AllRoomsChange{Room: c.State.ID, External: c.State.External, ChangeBody: changeOf(c.Event.For(c.State, room.WebhookReader), patch)}
	out, err := json.Marshal(b)
	if err == nil && max > 0 && len(out) > max {
		b.Patch, b.Cut = map[string]any{}, true
		out, err = json.Marshal(b)
	}
	return out, err
}

// ServeAll streams the events of all rooms until the client disconnects or falls behind, or the node closes its streams.
func (a *Server) ServeAll(w http.ResponseWriter, r *http.Request, c Client, from control.Cursor) error {
	ctx, end := context.WithCancel(r.Context())
	defer end()
	seat, err := a.openSeat(c, nil, access.AllRooms, end)
	if err != nil {
		return err
	}
	defer a.seats.free(seat)
	if r.Method == http.MethodHead {
		streamHeaders(w.Header())
		return nil
	}
	var o *writer // set once the start position is known, so a client that has the headers misses no event
	err = a.cfg.Control.FollowAll(ctx, from, func(at control.Cursor) error {
		streamHeaders(w.Header())
		w.WriteHeader(http.StatusOK)
		o = newResponseWriter(w, end)
		b := fmt.Appendf(retry(), "id: %s\n\n", at) // sets the client's last event ID without dispatching an event
		if a.seats.seatAt(seat, o, "") {
			b = append(b, a.encodeMove(rand.Int(), "")...)
		}
		return o.send(b)
	}, func(at control.Cursor, c control.Change) error {
		data, err := Message(c, 0)
		if err != nil {
			return err
		}
		return o.send(eventWith(nameOf(c), at.String(), data))
	})
	if o == nil {
		return err
	}
	if err != nil && ctx.Err() == nil {
		a.cfg.Logger.Warn("closing the event stream of all rooms; the client must reconnect", "error", err)
	}
	a.farewell(o)
	o.close()
	return nil
}

// nameOf returns the event name for a change.
func nameOf(c control.Change) string {
	if c.Event.Body == nil {
		return "snapshot"
	}
	return string(c.Event.For(c.State, room.WebhookReader).Type)
}
