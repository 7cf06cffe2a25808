package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/node/feature/webhook"
)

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
		Webhooks []webhook.Status `json:"webhooks" nullable:"false" doc:"The endpoints, sorted by ID."`
	}
	endpointCall struct {
		ID string `path:"id" maxLength:"64" pattern:"^[a-z0-9]+$" example:"a7h2k9m4p3v8x" doc:"The endpoint's id."`
	}
	againBody struct {
		Room  rotunda.RoomID `json:"room,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_-]*$" example:"k3v9q7m2x4ab" doc:"The room whose events to resend. If omitted, only pending messages are retried, immediately."`
		After uint64         `json:"after,omitempty" example:"16" doc:"Resend the events after this sequence number. Defaults to all events."`
	}
	replayCall struct {
		ID   string `path:"id" maxLength:"64" pattern:"^[a-z0-9]+$" example:"a7h2k9m4p3v8x" doc:"The endpoint's id."`
		Body *againBody
	}
)

// documentWebhook adds the requests that endpoints receive to the OpenAPI document.
func (a *API) documentWebhook(change, snapshot *huma.Schema) {
	test := &huma.Schema{Title: "Test", Type: huma.TypeObject, Description: "A test message.", Required: []string{"type", "at"}, Properties: map[string]*huma.Schema{
		"type": {Type: huma.TypeString, Enum: []any{"test"}, Description: "The event type."},
		"at":   {Type: huma.TypeString, Format: "date-time", Description: "When the message was sent."},
	}}
	test.PrecomputeMessages() // huma validates only prepared schemas
	header := func(name, about string) *huma.Param {
		return &huma.Param{Name: name, In: "header", Required: true, Description: about, Schema: &huma.Schema{Type: huma.TypeString}}
	}
	a.huma.OpenAPI().Webhooks = map[string]*huma.PathItem{"roomEvent": {Post: &huma.Operation{
		OperationID: "receiveWebhook", Tags: []string{"Operator"}, Summary: "Receive a room event",
		Description: "The request that a webhook endpoint receives. It follows Standard Webhooks 1.0.",
		Parameters: []*huma.Param{
			header("webhook-id", "Identifies the message. It is the same for every attempt."),
			header("webhook-timestamp", "The time of the attempt, in Unix seconds."),
			header("webhook-signature", "One signature for each secret, separated by spaces."),
		},
		RequestBody: &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{
			"application/json": {Schema: &huma.Schema{OneOf: []*huma.Schema{change, snapshot, test}}},
		}},
		Responses: map[string]*huma.Response{
			"2XX":     {Description: "The message is accepted."},
			"410":     {Description: "Deliveries to the endpoint stop."},
			"default": {Description: "The message is retried, after the delay in Retry-After if that header is present."},
		},
	}}}
}

// registerWebhooks registers the operations that manage webhook endpoints.
func (a *API) registerWebhooks() {
	const tag, root = "Operator", "/v1/operator/webhooks"
	missing := append([]int{http.StatusNotFound}, peopleErrors...)
	register(a, operation{
		id: "listWebhooks", method: http.MethodGet, path: root, tag: tag, summary: "List webhook endpoints", user: true, only: true,
		about: "Lists the endpoints from this node's configuration and those created through the API, with any delivery errors.",
	}, func(context.Context, *struct{}) (*bodyOf[endpointsBody], error) {
		if a.cfg.Webhooks == nil {
			return nil, errWebhooks
		}
		return &bodyOf[endpointsBody]{Body: endpointsBody{Webhooks: a.cfg.Webhooks.List()}}, nil
	})
	register(a, operation{
		id: "addWebhook", method: http.MethodPost, path: root, tag: tag, summary: "Create a webhook endpoint", user: true, only: true,
		about: "Sends future room events to the endpoint, following Standard Webhooks 1.0. The bodies are the same as in " +
			"followAllRooms. Rooms that are restricted to regions are excluded; to receive their events, add the endpoint to the " +
			"configuration of nodes in those regions.",
		status: http.StatusCreated, errors: peopleErrors,
	}, func(ctx context.Context, in *bodyOf[endpointBody]) (*bodyOf[endpointMade], error) {
		if a.cfg.Webhooks == nil {
			return nil, errWebhooks
		}
		id, secret, err := a.cfg.Webhooks.Create(ctx, claimsOf(ctx).User, in.Body.URL, in.Body.Events)
		if a.audited(ctx, audit.Entry{Action: "addWebhook", Target: id, Detail: webhook.Origin(in.Body.URL)}, err) != nil {
			return nil, err
		}
		return &bodyOf[endpointMade]{Body: endpointMade{ID: id, Secret: secret}}, nil
	})
	register(a, operation{
		id: "removeWebhook", method: http.MethodDelete, path: root + "/{id}", tag: tag, summary: "Delete a webhook endpoint", user: true, only: true,
		status: http.StatusNoContent, errors: append([]int{http.StatusConflict}, missing...),
	}, func(ctx context.Context, in *endpointCall) (*emptyAnswer, error) {
		if a.cfg.Webhooks == nil {
			return nil, errWebhooks
		}
		return &emptyAnswer{}, a.audited(ctx, audit.Entry{Action: "removeWebhook", Target: in.ID}, a.cfg.Webhooks.Remove(ctx, in.ID))
	})
	register(a, operation{
		id: "renewWebhookSecret", method: http.MethodPost, path: root + "/{id}/secret", tag: tag, summary: "Rotate an endpoint's secret", user: true, only: true,
		about:  "Messages are signed with both the new and the previous secret until the next rotation.",
		status: http.StatusCreated, errors: append([]int{http.StatusConflict}, missing...),
	}, func(ctx context.Context, in *endpointCall) (*bodyOf[endpointMade], error) {
		if a.cfg.Webhooks == nil {
			return nil, errWebhooks
		}
		secret, err := a.cfg.Webhooks.RotateSecret(ctx, in.ID)
		if a.audited(ctx, audit.Entry{Action: "renewWebhookSecret", Target: in.ID}, err) != nil {
			return nil, err
		}
		return &bodyOf[endpointMade]{Body: endpointMade{ID: in.ID, Secret: secret}}, nil
	})
	a.registerWebhookDelivery(root, missing)
}

func (a *API) registerWebhookDelivery(root string, missing []int) {
	const tag = "Operator"
	register(a, operation{
		id: "testWebhook", method: http.MethodPost, path: root + "/{id}/test", tag: tag, summary: "Send a test message", user: true, only: true,
		about: "Sends one signed message of type test from this node, without retries.", errors: []int{http.StatusNotFound},
	}, func(ctx context.Context, in *endpointCall) (*bodyOf[webhook.Tried], error) {
		if a.cfg.Webhooks == nil {
			return nil, errWebhooks
		}
		tried, err := a.cfg.Webhooks.Test(ctx, in.ID)
		if a.audited(ctx, audit.Entry{Action: "testWebhook", Target: in.ID}, err) != nil {
			return nil, err
		}
		return &bodyOf[webhook.Tried]{Body: tried}, nil
	})
	register(a, operation{
		id: "replayWebhook", method: http.MethodPost, path: root + "/{id}/replay", tag: tag, summary: "Retry pending messages or replay a room's events",
		about: "Also works for an endpoint that has responded with 410. Resent messages keep their IDs.", user: true, only: true, status: http.StatusNoContent, errors: missing,
	}, func(ctx context.Context, in *replayCall) (*emptyAnswer, error) {
		if a.cfg.Webhooks == nil {
			return nil, errWebhooks
		}
		b := againBody{}
		if in.Body != nil {
			b = *in.Body
		}
		return &emptyAnswer{}, a.audited(ctx, audit.Entry{Action: "replayWebhook", Target: in.ID, Room: b.Room}, a.cfg.Webhooks.Replay(ctx, in.ID, b.Room, b.After))
	})
}
