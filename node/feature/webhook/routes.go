package webhook

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/delivery"
	"rotunda/internal/weburl"
	"rotunda/node/feature"
	"rotunda/node/ops/admin"
)

// routes serves the feature's part of the API. Router is set when the API is created.
type routes struct {
	*api.Router
	hooks     *Hooks
	announcer *announcer
}

type (
	endpointBody struct {
		URL    string   `json:"url" minLength:"1" maxLength:"2000" example:"https://example.org/hooks" doc:"The URL that receives the messages. It must use https and must not be a private address. A user name and password in it are sent as basic authentication."`
		Events []string `json:"events,omitempty" maxItems:"100" nullable:"false" example:"[\"started\",\"ended\"]" doc:"The event types to send. Defaults to all types."`
	}
	endpointMade struct {
		ID     string `json:"id" example:"a7h2k9m4p3v8x" doc:"The endpoint's id."`
		Secret string `json:"secret" example:"whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw" doc:"The secret for verifying signatures. It is shown only once."`
	}
	endpointsBody struct {
		Webhooks []Status `json:"webhooks" nullable:"false" doc:"The endpoints, sorted by ID."`
	}
	// EndpointCall names an endpoint.
	EndpointCall struct {
		ID string `path:"id" maxLength:"64" pattern:"^[a-z0-9]+$" example:"a7h2k9m4p3v8x" doc:"The endpoint's id."`
	}
	// AgainBody holds the arguments of Hooks.Replay.
	AgainBody struct {
		Room  rotunda.RoomID `json:"room,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_-]*$" example:"k3v9q7m2x4ab" doc:"The room whose events to resend. If omitted, only pending messages are retried, immediately."`
		After uint64         `json:"after,omitempty" example:"16" doc:"Resend the events after this sequence number. Defaults to all events."`
	}
	// ReplayCall is a request to resend messages.
	ReplayCall struct {
		ID   string `path:"id" maxLength:"64" pattern:"^[a-z0-9]+$" example:"a7h2k9m4p3v8x" doc:"The endpoint's id."`
		Body *AgainBody
	}
	// ReplayResult is the response of AdminReplay.
	ReplayResult struct {
		OK bool `json:"ok"`
	}
)

var actions = feature.Actions[*routes]{Spec: admin.Spec{Status: admin.Statuses(http.StatusInternalServerError, map[error]int{
	ErrUnknownEndpoint: http.StatusNotFound, ErrEndpoint: http.StatusUnprocessableEntity,
	delivery.ErrUnavailable: http.StatusServiceUnavailable, delivery.ErrUnknownOutcome: http.StatusServiceUnavailable,
})}}

// endpointErrors are the error statuses of a route that changes an endpoint.
var endpointErrors = append([]int{http.StatusNotFound}, api.WriteErrors...)

// The routes of the command "rotunda webhooks".
var (
	AdminList = actions.DeclareList("GET /v1/webhooks", (*routes).list,
		func(list *api.BodyOf[endpointsBody]) []Status { return list.Body.Webhooks }, api.Operation{
			ID: "listWebhooks", Method: http.MethodGet, Path: "/webhooks", Summary: "List webhook endpoints", Audit: api.NotAudited,
			About: "Lists the endpoints from this node's configuration and those created through the API, with any delivery errors.",
		})
	AdminTest = actions.Declare("POST /v1/webhooks/{id}/test", (*routes).test, api.Operation{
		ID: "testWebhook", Method: http.MethodPost, Path: "/webhooks/{id}/test", Summary: "Send a test message", Audit: api.AuditChange,
		About: "Sends one signed message of type test, or a test announcement, from this node, without retries.", Errors: endpointErrors,
	})
	AdminReplay = actions.Declare("POST /v1/webhooks/{id}/replay", (*routes).replay, api.Operation{
		ID: "replayWebhook", Method: http.MethodPost, Path: "/webhooks/{id}/replay", Summary: "Retry pending messages or replay a room's events",
		About: "Also works for an endpoint that has responded with 410. Resent messages keep their IDs.",
		Audit: api.AuditChange, Status: http.StatusNoContent, Errors: endpointErrors,
	})
)

// register registers the operations that manage webhook endpoints.
func (a *routes) register(r *api.Router) {
	a.Router = r
	actions.Register(a, a)
	a.registerAnnouncements()
	feature.RegisterOperator(a, api.Operation{
		ID: "addWebhook", Method: http.MethodPost, Path: "/webhooks", Summary: "Create a webhook endpoint", Audit: api.AuditChange,
		About: "Sends future room events to the endpoint, following Standard Webhooks 1.0. The bodies are the same as in " +
			"followAllRooms. Rooms that are restricted to regions are excluded; to receive their events, add the endpoint to the " +
			"configuration of nodes in those regions.",
		Status: http.StatusCreated, Errors: api.WriteErrors,
	}, func(ctx context.Context, in *api.BodyOf[endpointBody]) (*api.BodyOf[endpointMade], error) {
		id, secret, err := a.hooks.Create(ctx, api.ClaimsOf(ctx).User, in.Body.URL, in.Body.Events)
		if a.Audited(ctx, audit.Entry{Target: id, Detail: weburl.Origin(in.Body.URL)}, err) != nil {
			return nil, err
		}
		return &api.BodyOf[endpointMade]{Body: endpointMade{ID: id, Secret: secret}}, nil
	})
	feature.RegisterOperator(a, api.Operation{
		ID: "removeWebhook", Method: http.MethodDelete, Path: "/webhooks/{id}", Summary: "Delete a webhook endpoint", Audit: api.AuditChange,
		Status: http.StatusNoContent, Errors: endpointErrors,
	}, func(ctx context.Context, in *EndpointCall) (*api.EmptyResponse, error) {
		return &api.EmptyResponse{}, a.Audited(ctx, audit.Entry{Target: in.ID}, a.hooks.Remove(ctx, in.ID))
	})
	feature.RegisterOperator(a, api.Operation{
		ID: "renewWebhookSecret", Method: http.MethodPost, Path: "/webhooks/{id}/secret", Summary: "Rotate an endpoint's secret", Audit: api.AuditChange,
		About:  "Messages are signed with both the new and the previous secret until the next rotation.",
		Status: http.StatusCreated, Errors: endpointErrors,
	}, func(ctx context.Context, in *EndpointCall) (*api.BodyOf[endpointMade], error) {
		secret, err := a.hooks.RotateSecret(ctx, in.ID)
		if a.Audited(ctx, audit.Entry{Target: in.ID}, err) != nil {
			return nil, err
		}
		return &api.BodyOf[endpointMade]{Body: endpointMade{ID: in.ID, Secret: secret}}, nil
	})
}

// endpoints returns the endpoints of events and of the operator's announcements, sorted by ID.
func (a *routes) endpoints() []Status {
	all := append(a.hooks.List(), a.announcer.list()...)
	slices.SortFunc(all, func(a, b Status) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

func (a *routes) list(context.Context, *admin.None) (*api.BodyOf[endpointsBody], error) {
	return &api.BodyOf[endpointsBody]{Body: endpointsBody{Webhooks: a.endpoints()}}, nil
}

func (a *routes) test(ctx context.Context, in *EndpointCall) (tried Tried, err error) {
	if t := a.announcer.target(in.ID); t != nil {
		tried, err = a.announcer.test(ctx, t.rowKey(), t, connection{}, a.Links().Of(""))
	} else {
		tried, err = a.hooks.Test(ctx, in.ID)
	}
	return tried, a.Audited(ctx, audit.Entry{Target: in.ID}, err)
}

func (a *routes) replay(ctx context.Context, in *ReplayCall) (ReplayResult, error) {
	b := cmp.Or(in.Body, &AgainBody{})
	var err error
	if t := a.announcer.target(in.ID); t == nil {
		err = a.hooks.Replay(ctx, in.ID, b.Room, b.After)
	} else if b.Room == "" {
		err = a.announcer.resume(ctx, t)
	} else {
		err = fmt.Errorf("%w: an announcement is never sent again", ErrEndpoint)
	}
	return ReplayResult{OK: true}, a.Audited(ctx, audit.Entry{Target: in.ID, Room: b.Room}, err)
}
