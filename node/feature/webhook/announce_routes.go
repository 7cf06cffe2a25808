package webhook

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
	"rotunda/internal/weburl"
	"rotunda/node/feature/webhook/announce"
)

// testTimeout limits a user's test message. The page waits ten seconds for a response.
const testTimeout = 7 * time.Second

// Rate limits of test messages. A service may block the address of a node that sends too many invalid requests.
var (
	testsPerUser    = api.Rate{PerSecond: 0.1, Burst: 10}
	testsPerAddress = api.Rate{PerSecond: 0.5, Burst: 50}
)

type (
	ownerCall struct {
		User string `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"Your user ID, or the ID of a show on whose team you are."`
	}
	serviceCall struct {
		User    string `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"Your user ID, or the ID of a show on whose team you are."`
		Service string `path:"service" enum:"discord,slack,mastodon" example:"discord" doc:"The service."`
	}
	connectCall struct {
		User    string `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"Your user ID, or the ID of a show on whose team you are."`
		Service string `path:"service" enum:"discord,slack,mastodon" example:"discord" doc:"The service."`
		Body    connectBody
	}
	connectBody struct {
		URL    string   `json:"url,omitempty" maxLength:"1000" example:"mastodon.example" doc:"The webhook's URL, or the Mastodon server. Omit it to keep it."`
		Token  string   `json:"token,omitempty" maxLength:"500" example:"Zm9vYmFy" doc:"With a Mastodon server: an access token with the scope write:statuses."`
		Events []string `json:"events,omitempty" maxItems:"3" nullable:"false" example:"[\"live\"]" doc:"Any of live, scheduled and replay. Initially live."`
	}
	connectedService struct {
		Service announce.Format  `json:"service" enum:"discord,slack,mastodon" example:"discord" doc:"The service."`
		Server  string           `json:"server" example:"discord.com" doc:"The host name of its URL."`
		Events  []announce.Kind  `json:"events" enum:"live,scheduled,replay" nullable:"false" example:"[\"live\"]" doc:"What is announced."`
		Failure announce.Failure `json:"failure,omitempty" enum:"unreachable,busy,unauthorized,gone,rejected" example:"gone" doc:"Why the last message failed."`
		Stopped bool             `json:"stopped,omitempty" example:"true" doc:"Whether nothing is sent until a test succeeds or the service is connected again."`
	}
	connectedServices struct {
		Services []connectedService `json:"services" nullable:"false" doc:"The connected services. Their URLs and tokens are never returned."`
	}
	servicesResponse = api.BodyOf[connectedServices]
)

// registerAnnouncements registers the routes with which users manage their endpoints. Edges redirect the one that carries a secret.
func (a *routes) registerAnnouncements() {
	operation := func(op api.Operation) api.Operation {
		op.Path, op.Tag, op.Errors = "/v1/hosts/{user}/announcements"+op.Path, "Notifications", endpointErrors
		op.NeedsToken, op.Tokens, op.Audit = true, api.UserTokens, api.NotAudited
		return op
	}
	api.Register(a, operation(api.Operation{
		ID: "listAnnouncements", Method: http.MethodGet, Summary: "List the services that announce a host's or a show's rooms", Edge: api.Proxy,
	}), func(ctx context.Context, in *ownerCall) (*servicesResponse, error) {
		return a.changeServices(ctx, in.User, func(rotunda.UserID) error { return nil })
	})
	api.Register(a, operation(api.Operation{
		ID: "connectAnnouncements", Method: http.MethodPut, Path: "/{service}", Summary: "Connect a service, or change what it announces", Edge: api.Redirect,
		About: "The URL must use https and a public address. Send this request to a core node, so that no edge receives the secret.",
	}), func(ctx context.Context, in *connectCall) (*servicesResponse, error) {
		return a.changeServices(ctx, in.User, func(owner rotunda.UserID) error { return a.connect(ctx, owner, announce.Format(in.Service), in.Body) })
	})
	api.Register(a, operation(api.Operation{
		ID: "disconnectAnnouncements", Method: http.MethodDelete, Path: "/{service}", Summary: "Disconnect a service", Edge: api.Proxy,
	}), func(ctx context.Context, in *serviceCall) (*servicesResponse, error) {
		return a.changeServices(ctx, in.User, func(owner rotunda.UserID) error {
			_, err := a.announcer.update(ctx, userKey(owner, announce.Format(in.Service)), func(c *connection) error { *c = connection{}; return nil })
			return err
		})
	})
	perAddress := api.NewLimiter(testsPerAddress)
	api.Register(a, operation(api.Operation{
		ID: "testAnnouncements", Method: http.MethodPost, Path: "/{service}/test", Summary: "Send a test announcement", Edge: api.Proxy,
		About: "The service has accepted the message unless the response has a failure for it.", Rate: api.NewLimiter(testsPerUser),
	}), func(ctx context.Context, in *serviceCall) (*servicesResponse, error) {
		if err := a.Allow(perAddress, api.AddressOf(ctx)); err != nil {
			return nil, err
		}
		return a.changeServices(ctx, in.User, func(owner rotunda.UserID) error { return a.testService(ctx, owner, announce.Format(in.Service)) })
	})
}

// changeServices calls change if the caller manages the owner's announcements, and returns the owner's services.
func (a *routes) changeServices(ctx context.Context, user string, change func(owner rotunda.UserID) error) (*servicesResponse, error) {
	owner := rotunda.UserID(user)
	if err := a.CheckTeam(ctx, owner, people.TeamHost); err != nil {
		return nil, err
	}
	if err := change(owner); err != nil {
		return nil, err
	}
	var keys []string
	for _, format := range announce.Formats {
		keys = append(keys, userKey(owner, format))
	}
	rows, err := a.announcer.read(ctx, keys...)
	services := []connectedService{}
	for _, c := range rows {
		if c.URL != "" {
			services = append(services, connectedService{Service: c.Format, Server: weburl.Hostname(c.URL), Events: c.Kinds, Failure: c.Failure, Stopped: c.Stopped()})
		}
	}
	return &servicesResponse{Body: connectedServices{Services: services}}, err
}

// connect stores an endpoint, or changes its events. A new URL never inherits the token, because another server could then collect it.
func (a *routes) connect(ctx context.Context, owner rotunda.UserID, format announce.Format, b connectBody) error {
	kinds, err := announce.ParseKinds(b.Events)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrEndpoint, err)
	}
	var e announce.Endpoint
	if b.URL != "" || b.Token != "" {
		if !owner.IsShow() && !a.Config().Creator.Allows(api.ClaimsOf(ctx)) {
			return fmt.Errorf("only a user who may create rooms can connect a service: %w", room.ErrForbidden)
		}
		if e, err = announce.NewEndpoint(format, b.URL, b.Token); err != nil {
			return fmt.Errorf("%w: %w", ErrEndpoint, err)
		}
		if CheckURL(e.URL, nil) != nil {
			return fmt.Errorf("%w: the URL must use https and a public address", ErrEndpoint)
		}
	}
	_, err = a.announcer.update(ctx, userKey(owner, format), func(c *connection) error {
		if e.URL != "" {
			deleted, _ := a.announcer.people.Forgotten(owner)
			*c = connection{Endpoint: e, Since: a.Config().Now().UTC().Truncate(time.Millisecond), After: deleted}
		} else if c.URL == "" {
			return ErrUnknownEndpoint
		}
		if len(kinds) > 0 {
			c.Kinds = kinds
		}
		return nil
	})
	return err
}

func (a *routes) testService(ctx context.Context, owner rotunda.UserID, format announce.Format) error {
	key := userKey(owner, format)
	rows, err := a.announcer.read(ctx, key)
	if err != nil {
		return err
	}
	if rows[0].URL == "" {
		return ErrUnknownEndpoint
	}
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	_, err = a.announcer.test(ctx, key, nil, rows[0], roomlink.Host(a.Links().Of(""), owner))
	return err
}
