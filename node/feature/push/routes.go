package push

import (
	"cmp"
	"context"
	"net/http"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/delivery/webpush"
	"rotunda/control/people"
	"rotunda/control/room"
)

// routes serves the feature's part of the API.
type routes struct {
	*api.Router
	cfg      api.Config
	notifier *Notifier
}

// Rate limits for adding follows, reminders and subscriptions. Removing them is limited like any other command.
var (
	followsPerUser    = api.Rate{PerSecond: 0.5, Burst: 60}
	followsPerAddress = api.Rate{PerSecond: 2, Burst: 2000}
)

// countsPerUser limits the requests for the number of followers.
var countsPerUser = api.Rate{PerSecond: 1, Burst: 200}

type (
	pushKeyBody struct {
		Key string `json:"key" example:"BP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A8" doc:"The VAPID public key in base64url. Pass it to PushManager.subscribe as applicationServerKey."`
	}
	pushKeys struct {
		P256DH string `json:"p256dh" maxLength:"128" example:"BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4" doc:"The browser's public key in base64url."`
		Auth   string `json:"auth" maxLength:"64" example:"BTBZMqHH6r4Tts7J_aSIgg" doc:"The authentication secret in base64url."`
	}
	pushSubscription struct {
		Endpoint       string   `json:"endpoint" maxLength:"2048" example:"https://push.example.org/send/k3v9q7" doc:"The subscription's URL. It must belong to an allowed push service."`
		ExpirationTime *float64 `json:"expirationTime,omitempty" nullable:"true" example:"1798761600000" doc:"Ignored. A subscription is removed when its push service reports that it has expired."`
		Keys           pushKeys `json:"keys" doc:"The keys for encrypting messages."`
	}
	followBody struct {
		Subscription *pushSubscription `json:"subscription,omitempty" doc:"This browser's subscription, from PushSubscription.toJSON. If it is omitted or its push service is not allowed, the request still succeeds, and only the browsers that you subscribed before are notified."`
	}
	subscribeBody struct {
		Subscription pushSubscription `json:"subscription" doc:"This browser's subscription, from PushSubscription.toJSON."`
	}
	unsubscribeBody struct {
		Endpoint string `json:"endpoint" maxLength:"2048" example:"https://push.example.org/send/k3v9q7" doc:"The subscription's URL."`
	}
	followCall struct {
		User string `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"The host's user ID."`
		Body *followBody
	}
	unfollowCall struct {
		User string `path:"user" maxLength:"64" example:"g_7h2k9m4p" doc:"The host's user ID."`
	}
	remindCall struct {
		Room string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's ID."`
		Body *followBody
	}
	followersCall struct {
		Show rotunda.UserID `query:"show" maxLength:"128" example:"show_k3v7q7m2x4abk3v7q7m2x4abcd" doc:"Counts the followers of this show instead. Requires its team."`
	}
	removeReminderCall struct {
		ID string `path:"id" maxLength:"64" example:"k3v9q7m2x4ab" doc:"The room's ID."`
	}
)

// parse returns the subscription in b, or nil if there is none.
func (b *followBody) parse() (*webpush.Subscription, error) {
	if b == nil || b.Subscription == nil {
		return nil, nil
	}
	s, err := webpush.ParseSubscription(b.Subscription.Endpoint, b.Subscription.Keys.P256DH, b.Subscription.Keys.Auth)
	return &s, err
}

const pushTag = "Notifications"

// registerFollowing registers a route that responds with what the caller follows. If op.rate is set, the route adds something,
// and perAddress limits it too.
func registerFollowing[I any](a *routes, perAddress *api.Limiter, op api.Operation, handle func(context.Context, rotunda.UserID, *I) (Following, error)) {
	op.Tag, op.NeedsToken, op.Errors = pushTag, true, api.WriteErrors
	api.Register(a, op, func(ctx context.Context, in *I) (*api.BodyOf[Following], error) {
		if op.Rate != nil {
			if err := a.Allow(perAddress, api.AddressOf(ctx)); err != nil {
				return nil, err
			}
		}
		f, err := handle(ctx, api.ClaimsOf(ctx).User, in)
		return &api.BodyOf[Following]{Body: f}, err
	})
}

// register registers the routes for following hosts, reminders and push subscriptions.
func (a *routes) register() {
	const hosts = "/v1/following/hosts/{user}"
	perUser, perAddress := api.NewLimiter(followsPerUser), api.NewLimiter(followsPerAddress)
	registerFollowing(a, perAddress, api.Operation{
		ID: "getFollowing", Method: http.MethodGet, Path: "/v1/following", Summary: "List the hosts that you follow and your reminders",
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, u rotunda.UserID, _ *struct{}) (Following, error) {
		return a.notifier.Following(ctx, u)
	})
	registerFollowing(a, perAddress, api.Operation{
		ID: "followHost", Method: http.MethodPut, Path: hosts, Summary: "Follow a host", Rate: perUser,
		About: "Your subscribed browsers are notified when the host starts a public room. You can follow up to 200 hosts.",
		Edge:  api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, u rotunda.UserID, in *followCall) (Following, error) {
		s, err := in.Body.parse()
		if err != nil {
			return Following{}, err
		}
		return a.notifier.Follow(ctx, u, rotunda.UserID(in.User), s)
	})
	registerFollowing(a, perAddress, api.Operation{
		ID: "unfollowHost", Method: http.MethodDelete, Path: hosts, Summary: "Unfollow a host",
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, u rotunda.UserID, in *unfollowCall) (Following, error) {
		return a.notifier.Unfollow(ctx, u, rotunda.UserID(in.User))
	})
	registerFollowing(a, perAddress, api.Operation{
		ID: "addReminder", Method: http.MethodPut, Path: "/v1/rooms/{room}/reminder", Summary: "Set a reminder for a scheduled room", Rate: perUser,
		About: "Your subscribed browsers are notified when the room starts, provided that you still have access to it. You can have up to 50 reminders.",
		Edge:  api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.addReminder)
	registerFollowing(a, perAddress, api.Operation{
		ID: "removeReminder", Method: http.MethodDelete, Path: "/v1/following/reminders/{id}", Summary: "Delete a reminder",
		About: "Works on every node, and also if you no longer have access to the room.",
		Edge:  api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, u rotunda.UserID, in *removeReminderCall) (Following, error) {
		return a.notifier.RemoveReminder(ctx, u, rotunda.RoomID(in.ID))
	})
	api.Register(a, api.Operation{
		ID: "getFollowers", Method: http.MethodGet, Path: "/v1/followers", Tag: pushTag, Summary: "Count your followers",
		About:      "The response does not say who they are.",
		NeedsToken: true, Rate: api.NewLimiter(countsPerUser), Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *followersCall) (*api.BodyOf[Followers], error) {
		if in.Show != "" {
			if err := a.CheckTeam(ctx, in.Show, people.TeamHost); err != nil {
				return nil, err
			}
		}
		f, err := a.notifier.Followers(ctx, cmp.Or(in.Show, api.ClaimsOf(ctx).User))
		return &api.BodyOf[Followers]{Body: f}, err
	})
	a.registerSubscriptions(perUser, perAddress)
}

func (a *routes) registerSubscriptions(perUser, perAddress *api.Limiter) {
	api.Register(a, api.Operation{
		ID: "getPushKey", Method: http.MethodGet, Path: "/v1/push/key", Tag: pushTag, Summary: "Get the key for push subscriptions",
		About: "The key is the same on all nodes.", Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[pushKeyBody], error) {
		key, err := a.notifier.PublicKey(ctx)
		return &api.BodyOf[pushKeyBody]{Body: pushKeyBody{Key: key}}, err
	})
	registerFollowing(a, perAddress, api.Operation{
		ID: "subscribePush", Method: http.MethodPut, Path: "/v1/push/subscription", Summary: "Subscribe a browser to your notifications", Rate: perUser,
		About: "The browser is also notified ten minutes before a room that you host is due to start. A sixth browser replaces the oldest one.",
		Edge:  api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, u rotunda.UserID, in *api.BodyOf[subscribeBody]) (Following, error) {
		s, err := (&followBody{Subscription: &in.Body.Subscription}).parse()
		if err != nil {
			return Following{}, err
		}
		return a.notifier.Subscribe(ctx, u, *s)
	})
	registerFollowing(a, perAddress, api.Operation{
		ID: "unsubscribePush", Method: http.MethodPost, Path: "/v1/push/unsubscribe", Summary: "Unsubscribe a browser",
		About: "You keep following the same hosts.",
		Edge:  api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, u rotunda.UserID, in *api.BodyOf[unsubscribeBody]) (Following, error) {
		return a.notifier.Unsubscribe(ctx, u, in.Body.Endpoint)
	})
}

func (a *routes) addReminder(ctx context.Context, u rotunda.UserID, in *remindCall) (Following, error) {
	id, c := rotunda.RoomID(in.Room), api.ClaimsOf(ctx)
	if err := c.For(id); err != nil {
		return Following{}, err
	}
	subscription, err := in.Body.parse()
	if err != nil {
		return Following{}, err
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return Following{}, err
	}
	if a.cfg.Access.Banned(s, u) {
		return Following{}, room.ErrBanned
	}
	return a.notifier.Remind(ctx, c, access.VisitorOf(ctx), s, subscription)
}
