package routes

import (
	"context"
	"net/http"

	"rotunda"
	"rotunda/control/api"
)

type eventsCall struct {
	Room        string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
	LastEventID string `header:"Last-Event-ID" example:"17" doc:"The ID of the last event received. The stream resumes after it."`
	Brief       bool   `query:"brief" example:"true" doc:"Reduces traffic in large rooms: omits requests to speak that the client does not need, and sends only changes in presence."`
}

type allEventsCall struct {
	LastEventID string `header:"Last-Event-ID" example:"4711.k3v9q7m2x4ab.17.f3c1" doc:"The ID of the last event received. The stream resumes after it."`
}

func (a *routes) registerRoomFeed() {
	api.RegisterStream(a, api.Operation{
		ID: "followRoom", Crowd: true, Method: http.MethodGet, Path: "/v1/rooms/{room}/events", Tag: "Rooms", Summary: "Stream a room's events",
		About: "A Server-Sent Events stream. It starts with a snapshot of the room, as getRoom returns it. Each change follows as " +
			"{seq, type, at, by, user, patch}, where patch is a JSON merge patch (RFC 7396) to the room. The event ID is the " +
			"room's sequence number, and Last-Event-ID resumes without a gap on any node. The token identifies the client; " +
			"events that it may not see have the type withheld and no content. A client that stops reading is disconnected after " +
			"two seconds.\n\nThe presence event carries counts and reactions, at most a few times a second. Its names field " +
			"({user: name}) lists users on stage or in the queue who have changed their name. Its profiles number changes when " +
			"one of those users changes their avatar or bio. The move event ({edges}, as in listEdges) asks the client to " +
			"reconnect to another node because this one is draining. The stay event ({pass}) goes to users in a locked room, who " +
			"can rejoin at another node's WHEP endpoint with ?pass=. These three events have no ID.\n\nWith ?brief=true, the " +
			"host and co-hosts see the first 100 requests to speak and other users see only the first. Users also see their own " +
			"request and its position. Changes that affect only other requests are omitted, so event IDs have gaps. The queue " +
			"event reports the queue length, and presence_change carries only changes in presence. Both send counts at most once " +
			"every two seconds. A client that resumes may receive a snapshot.",
		AcceptsToken: true, Errors: []int{http.StatusServiceUnavailable}, Responses: map[int]api.Content{http.StatusOK: api.RoomEvents},
		Edge: api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited, Kind: api.Feed,
	}, func(_ context.Context, in *eventsCall) (api.Stream, error) {
		return func(w http.ResponseWriter, r *http.Request) error {
			return a.ServeRoomFeed(w, r, rotunda.RoomID(in.Room), in.Brief)
		}, nil
	})
}

func (a *routes) registerAllRooms() {
	api.RegisterStream(a, api.Operation{
		ID: "followAllRooms", Method: http.MethodGet, Path: "/v1/events", Tag: "Operator", Summary: "Stream the events of all rooms",
		About: "A Server-Sent Events stream of future changes to all rooms. Each event names its room and contains what the room's " +
			"own stream sends to a client without a token. Webhooks use the same bodies. Each room's events arrive in order. " +
			"Last-Event-ID resumes without a gap on any node. After a long disconnection, some events may repeat with the same " +
			"room and seq, and a snapshot of the room replaces events that were compacted. Rooms that are restricted to regions " +
			"appear only on nodes in those regions. Listener activity is not in the control log and is not included.",
		NeedsToken: true, Errors: []int{http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: api.AllRoomsEvents},
		Edge:      api.Proxy, Tokens: api.OperatorTokens, Audit: api.NotAudited,
	}, func(context.Context, *allEventsCall) (api.Stream, error) { return a.ServeAllRooms, nil })
}
