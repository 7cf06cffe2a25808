package api

import (
	"context"
	"net/http"

	"rotunda"
	"rotunda/control/delivery/webpush"
	"rotunda/control/room"
	"rotunda/node/feature/push"
)

// Rate limits for adding follows, reminders and subscriptions. Removing them is limited like any other command.
var (
	followsPerUser    = Rate{PerSecond: 0.5, Burst: 60}
	followsPerAddress = Rate{PerSecond: 2, Burst: 2000}
)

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
		Subscription *pushSubscription `json:"subscription,omitempty" doc:"This browser's subscription, from PushSubscription.toJSON. If omitted, only the browsers that you subscribed before are notified."`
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

// following registers a route that responds with what the caller follows. If op.rate is set, the route adds something,
// and perAddress limits it too.
func following[I any](a *API, perAddress *buckets, op operation, handle func(context.Context, rotunda.UserID, *I) (push.Following, error)) {
	op.tag, op.user, op.errors = pushTag, true, peopleErrors
	register(a, op, func(ctx context.Context, in *I) (*bodyOf[push.Following], error) {
		if a.cfg.Push == nil {
			return nil, push.ErrDisabled
		}
		if op.rate != nil {
			if err := allow(perAddress, a.cfg.Now(), addressOf(ctx)); err != nil {
				return nil, err
			}
		}
		f, err := handle(ctx, claimsOf(ctx).User, in)
		return &bodyOf[push.Following]{Body: f}, err
	})
}

// registerPush registers the routes for following hosts, reminders and push subscriptions.
func (a *API) registerPush() {
	const hosts = "/v1/following/hosts/{user}"
	perUser, perAddress := newBuckets(followsPerUser, bucketsMax), newBuckets(followsPerAddress, bucketsMax)
	following(a, perAddress, operation{
		id: "getFollowing", method: http.MethodGet, path: "/v1/following", summary: "List the hosts that you follow and your reminders",
	}, func(ctx context.Context, u rotunda.UserID, _ *struct{}) (push.Following, error) {
		return a.cfg.Push.Following(ctx, u)
	})
	following(a, perAddress, operation{
		id: "followHost", method: http.MethodPut, path: hosts, summary: "Follow a host", rate: perUser,
		about: "Your subscribed browsers are notified when the host starts a public room. You can follow up to 200 hosts.",
	}, func(ctx context.Context, u rotunda.UserID, in *followCall) (push.Following, error) {
		s, err := in.Body.parse()
		if err != nil {
			return push.Following{}, err
		}
		return a.cfg.Push.Follow(ctx, u, rotunda.UserID(in.User), s)
	})
	following(a, perAddress, operation{
		id: "unfollowHost", method: http.MethodDelete, path: hosts, summary: "Unfollow a host",
	}, func(ctx context.Context, u rotunda.UserID, in *unfollowCall) (push.Following, error) {
		return a.cfg.Push.Unfollow(ctx, u, rotunda.UserID(in.User))
	})
	following(a, perAddress, operation{
		id: "addReminder", method: http.MethodPut, path: "/v1/rooms/{room}/reminder", summary: "Set a reminder for a scheduled room", rate: perUser,
		about: "Your subscribed browsers are notified when the room starts, provided that you still have access to it. You can have up to 50 reminders.",
	}, a.addReminder)
	following(a, perAddress, operation{
		id: "removeReminder", method: http.MethodDelete, path: "/v1/following/reminders/{id}", summary: "Delete a reminder",
		about: "Works on every node, and also if you no longer have access to the room.",
	}, func(ctx context.Context, u rotunda.UserID, in *removeReminderCall) (push.Following, error) {
		return a.cfg.Push.RemoveReminder(ctx, u, rotunda.RoomID(in.ID))
	})
	a.registerSubscriptions(perUser, perAddress)
}

func (a *API) registerSubscriptions(perUser, perAddress *buckets) {
	register(a, operation{
		id: "getPushKey", method: http.MethodGet, path: "/v1/push/key", tag: pushTag, summary: "Get the key for push subscriptions",
		about: "The key is the same on all nodes.", errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
	}, func(ctx context.Context, _ *struct{}) (*bodyOf[pushKeyBody], error) {
		if a.cfg.Push == nil {
			return nil, push.ErrDisabled
		}
		key, err := a.cfg.Push.PublicKey(ctx)
		return &bodyOf[pushKeyBody]{Body: pushKeyBody{Key: key}}, err
	})
	following(a, perAddress, operation{
		id: "subscribePush", method: http.MethodPut, path: "/v1/push/subscription", summary: "Subscribe a browser to your notifications", rate: perUser,
		about: "The browser is also notified ten minutes before a room that you host is due to start. A sixth browser replaces the oldest one.",
	}, func(ctx context.Context, u rotunda.UserID, in *bodyOf[subscribeBody]) (push.Following, error) {
		s, err := (&followBody{Subscription: &in.Body.Subscription}).parse()
		if err != nil {
			return push.Following{}, err
		}
		return a.cfg.Push.Subscribe(ctx, u, *s)
	})
	following(a, perAddress, operation{
		id: "unsubscribePush", method: http.MethodPost, path: "/v1/push/unsubscribe", summary: "Unsubscribe a browser",
		about: "You keep following the same hosts.",
	}, func(ctx context.Context, u rotunda.UserID, in *bodyOf[unsubscribeBody]) (push.Following, error) {
		return a.cfg.Push.Unsubscribe(ctx, u, in.Body.Endpoint)
	})
}

func (a *API) addReminder(ctx context.Context, u rotunda.UserID, in *remindCall) (push.Following, error) {
	id, c := rotunda.RoomID(in.Room), claimsOf(ctx)
	if err := c.For(id); err != nil {
		return push.Following{}, err
	}
	subscription, err := in.Body.parse()
	if err != nil {
		return push.Following{}, err
	}
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil {
		return push.Following{}, err
	}
	if a.banned(s, u) {
		return push.Following{}, room.ErrBanned
	}
	return a.cfg.Push.Remind(ctx, c, VisitorOf(ctx), s, subscription)
}
