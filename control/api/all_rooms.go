package api

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/room"
)

type (
	allEventsCall struct {
		LastEventID string `header:"Last-Event-ID" example:"4711.k3v9q7m2x4ab.17.f3c1" doc:"The ID of the last event received. The stream resumes after it."`
	}

	// ChangeFields are the fields that all event streams share. The name is exported because huma leaves unexported
	// embedded structs out of a schema.
	ChangeFields = changeBody

	// allRoomsChange is a room change in the event stream of all rooms. It is also the body of a webhook.
	allRoomsChange struct {
		Room     rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room."`
		External string         `json:"externalId,omitempty" example:"lesson-42" doc:"The external ID set when the room was created."`
		ChangeFields
		Cut bool `json:"cut,omitempty" doc:"Whether the patch was omitted because it is too large for a webhook. If true, fetch the room."`
	}
	// allRoomsSnapshot is a room snapshot. It replaces changes that were compacted out of the log.
	allRoomsSnapshot struct {
		Room     rotunda.RoomID `json:"room" example:"k3v9q7m2x4ab" doc:"The room."`
		External string         `json:"externalId,omitempty" example:"lesson-42" doc:"The external ID set when the room was created."`
		Seq      uint64         `json:"seq" example:"17" doc:"The room's sequence number."`
		Type     string         `json:"type" enum:"snapshot" doc:"The event type."`
		State    *roomBody      `json:"state,omitempty" doc:"The room. Omitted if cut is true."`
		Cut      bool           `json:"cut,omitempty" doc:"Whether the room was omitted because it is too large for a webhook. If true, fetch the room."`
	}
)

// Message encodes a change for webhooks and the event stream of all rooms. It contains the room ID and what the room's own stream sends to an
// anonymous client, plus all invitations and bans.
// If the result would exceed max bytes, the patch or state is omitted and Cut is set. A max of 0 means no limit.
func Message(c control.Change, max int) ([]byte, error) {
	if c.Event.Type == "" {
		b := allRoomsSnapshot{Room: c.State.ID, External: c.State.External, Seq: c.State.Seq, Type: "snapshot"}
		for _, brief := range []bool{false, true} {
			b.State = &roomBody{View: c.State.ViewAs(room.Reader{User: room.WebhookReader, Brief: brief})}
			if out, err := json.Marshal(b); err != nil || max == 0 || len(out) <= max {
				return out, err
			}
		}
		b.State, b.Cut = nil, true
		return json.Marshal(b)
	}
	before, after, err := views(c)
	if err != nil {
		return nil, err
	}
	b := allRoomsChange{Room: c.State.ID, External: c.State.External, ChangeFields: changeOf(c.Event.For(c.State, room.WebhookReader), mergeDiff(before, after))}
	out, err := json.Marshal(b)
	if err == nil && max > 0 && len(out) > max {
		b.Patch, b.Cut = map[string]any{}, true
		out, err = json.Marshal(b)
	}
	return out, err
}

// views returns the public view of a room before and after a change. If only the queue changed, the views contain only the queue.
func views(c control.Change) (before, after map[string]any, err error) {
	if c.Event.ChangesOnlyQueue() {
		was, is, _ := c.Before.QueueStep(c.Event, c.State, room.Reader{})
		if before, err = tree(was); err == nil {
			after, err = tree(is)
		}
		return before, after, err
	}
	if before, err = tree(c.Before.ViewAs(room.Reader{User: room.WebhookReader})); err == nil {
		after, err = tree(c.State.ViewAs(room.Reader{User: room.WebhookReader}))
	}
	return before, after, err
}

func (a *API) registerAllRooms() {
	schemas := a.huma.OpenAPI().Components.Schemas
	whole := schemas.Schema(reflect.TypeFor[allRoomsSnapshot](), true, "")
	change := schemas.Schema(reflect.TypeFor[allRoomsChange](), true, "")
	Register(a, Operation{
		ID: "followAllRooms", Method: http.MethodGet, Path: "/v1/events", Tag: "Operator", Summary: "Stream the events of all rooms",
		About: "A Server-Sent Events stream of future changes to all rooms. Each event names its room and contains what the room's " +
			"own stream sends to a client without a token. Webhooks use the same bodies. Each room's events arrive in order. " +
			"Last-Event-ID resumes without a gap on any node. After a long disconnection, some events may repeat with the same " +
			"room and seq, and a snapshot of the room replaces events that were compacted. Rooms that are restricted to regions " +
			"appear only on nodes in those regions. Listener activity is not in the control log and is not included.",
		NeedsToken: true, Errors: []int{http.StatusServiceUnavailable},
		more: map[string]*huma.Response{"200": {Description: "The event stream. It stays open until the client disconnects.", Content: map[string]*huma.MediaType{"text/event-stream": {
			Schema: &huma.Schema{Type: huma.TypeArray, Description: "The data of each event. The SSE event name equals the type field.", Items: &huma.Schema{OneOf: []*huma.Schema{change, whole}}},
		}}}},
		Edge: Proxy, Tokens: OperatorTokens, Audit: NotAudited,
	}, func(_ context.Context, in *allEventsCall) (*huma.StreamResponse, error) {
		return &huma.StreamResponse{Body: func(ctx huma.Context) {
			r, w := humago.Unwrap(ctx)
			if err := a.streamAll(w, r, in.LastEventID); err != nil {
				a.Refuse(w, r, err)
			}
		}}, nil
	})
}

// streamAll streams the events of all rooms until the client disconnects or falls behind, or the node closes its streams.
func (a *API) streamAll(w http.ResponseWriter, r *http.Request, last string) error {
	var from control.Cursor
	if last != "" {
		var err error
		if from, err = control.ParseCursor(last); err != nil {
			return fmt.Errorf("Last-Event-ID: %w", errCursor)
		}
	}
	ctx, end := context.WithCancel(r.Context())
	defer end()
	seat, err := a.openSeat(r, nil, access.AllRooms, end)
	if err != nil {
		return err
	}
	defer a.seats.free(seat)
	if r.Method == http.MethodHead {
		streamHeaders(w.Header())
		return nil
	}
	var o *outlet // set once the start position is known, so a client that has the headers misses no event
	err = a.cfg.Control.FollowAll(ctx, from, func(at control.Cursor) error {
		streamHeaders(w.Header())
		w.WriteHeader(http.StatusOK)
		o = newOutlet(w, end)
		b := fmt.Appendf(retry(), "id: %s\n\n", at) // sets the client's last event ID without dispatching an event
		if a.seats.seatAt(seat, o, "") {
			b = append(b, a.encodeMove(rand.Int(), "")...)
		}
		return o.write(b)
	}, func(at control.Cursor, c control.Change) error {
		data, err := Message(c, 0)
		if err != nil {
			return err
		}
		return o.write(eventWith(nameOf(c), at.String(), data))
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
	if c.Event.Type == "" {
		return "snapshot"
	}
	return string(c.Event.For(c.State, room.WebhookReader).Type)
}
