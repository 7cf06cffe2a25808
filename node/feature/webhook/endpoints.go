package webhook

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/delivery"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/node/feature/webhook/queue"
)

var (
	// ErrUnknownEndpoint means that the endpoint does not exist or is not in this node's configuration.
	ErrUnknownEndpoint = errors.New("no such endpoint")
	// ErrConfigured means that the endpoint is defined in the configuration and can only be changed there.
	ErrConfigured = errors.New("the endpoint is defined in the configuration file and must be changed there")
	// ErrEndpoint is wrapped by the validation errors for a new endpoint.
	ErrEndpoint = errors.New("invalid webhook endpoint")
)

const urlMax = 2000

// Status describes an endpoint and its delivery state for operators.
type Status struct {
	ID        string         `json:"id" example:"c0a1b2c3d4e5" doc:"The endpoint's ID."`
	URL       string         `json:"url" example:"https://example.org/hooks" doc:"The endpoint's URL, without a user name or password. With a format, only its origin."`
	Format    string         `json:"format,omitempty" enum:"discord,slack,mastodon" example:"slack" doc:"Present if the endpoint receives announcements."`
	Events    []string       `json:"events,omitempty" nullable:"false" doc:"The event types to send. Defaults to all types."`
	From      string         `json:"from" enum:"configuration,api" example:"api" doc:"Where the endpoint is defined."`
	State     string         `json:"state" enum:"new,ok,failing,ended" example:"ok" doc:"The delivery state. ended means that the endpoint responded with 410 and receives nothing until you replay it."`
	Sender    rotunda.NodeID `json:"sender,omitempty" example:"fra-1" doc:"The node that delivers to the endpoint."`
	Waiting   int            `json:"waiting" example:"0" doc:"The number of rooms with undelivered events."`
	Since     *time.Time     `json:"since,omitempty" doc:"When deliveries started failing."`
	Reason    string         `json:"reason,omitempty" example:"HTTP status 401: check that both sides have the same secret" doc:"The cause of the failure and how to fix it."`
	UpdatedAt *time.Time     `json:"at,omitempty" doc:"When the delivering node reported this status."`
}

// List returns the endpoints known to this node, sorted by ID.
func (h *Hooks) List() []Status {
	all := map[string]Status{}
	h.mu.Lock()
	for id, t := range h.configured {
		all[id] = Status{ID: id, URL: withoutUser(t.URL), Events: t.Events, From: "configuration"}
	}
	h.mu.Unlock()
	h.store.View(func(s *queue.State) {
		for id, e := range s.Endpoints {
			all[id] = Status{ID: id, URL: withoutUser(e.URL), Events: e.Events, From: "api"}
		}
		for id, status := range all {
			status.State = "new"
			for _, shard := range s.ShardsOf(id) {
				status.add(s.Shards[shard])
			}
			all[id] = status
		}
	})
	out := slices.AppendSeq([]Status{}, maps.Values(all))
	slices.SortFunc(out, func(a, b Status) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// add merges the state of one of the endpoint's shards into s. The first shard that is added determines s.Sender, so
// the caller must add the shard of unrestricted rooms first.
func (s *Status) add(l queue.Shard) {
	if s.State == "new" {
		s.State, s.Sender, s.UpdatedAt = "ok", l.Sender, &l.ReportedAt
	}
	s.Waiting += l.Waiting
	switch {
	case l.Ended:
		s.State = "ended"
	case !l.Failing.IsZero() && s.State != "ended":
		s.State = "failing"
	default:
		return
	}
	s.Since, s.Reason = &l.Failing, withoutURL(l.Reason)
}

// Create creates an endpoint and returns its ID and secret. The secret is shown only once. Errors wrap ErrEndpoint or
// delivery.ErrUnavailable.
func (h *Hooks) Create(ctx context.Context, by rotunda.UserID, address string, events []string) (id, secret string, err error) {
	if err := CheckURL(address, nil); err != nil {
		return "", "", err
	}
	if err := CheckEvents(events); err != nil {
		return "", "", err
	}
	id, secret = "a"+strings.ToLower(rand.Text()[:12]), NewSecret()
	err = h.store.Write(ctx, func(s *queue.State, now time.Time) (f queue.Entry, err error) {
		if len(s.Endpoints) >= queue.EndpointsMax {
			return f, fmt.Errorf("%w: the limit of %d endpoints is reached; delete one, or define this one in the configuration", ErrEndpoint, len(s.Endpoints))
		}
		e := queue.Endpoint{ID: id, URL: address, Events: events, Secrets: []string{secret}, By: by, At: now}
		return queue.Entry{Type: queue.EntryCreated, Endpoint: &e}, nil
	})
	return id, secret, err
}

// CheckURL validates the URL of an endpoint that is allowed to use the given private networks. Plain HTTP is accepted
// only if networks is not empty. The error wraps ErrEndpoint and does not repeat the URL, which may contain a secret.
func CheckURL(address string, networks []netip.Prefix) error {
	u, err := url.Parse(address)
	switch {
	case len(address) > urlMax:
		return fmt.Errorf("%w: the URL is longer than %d bytes", ErrEndpoint, urlMax)
	case err != nil || u.Hostname() == "" || u.Fragment != "":
		return fmt.Errorf("%w: the URL is not valid; use the form https://example.org/hooks, and percent-encode special characters in a password", ErrEndpoint)
	case u.Scheme != "https" && (u.Scheme != "http" || len(networks) == 0):
		return fmt.Errorf("%w: the URL must start with https://; http:// is allowed only in the configuration, for an endpoint with networks", ErrEndpoint)
	}
	if a, err := netip.ParseAddr(u.Hostname()); err == nil && !delivery.Allowed(a, networks) {
		return fmt.Errorf("%w: %s is a private address; define the endpoint and its networks under webhooks in the configuration", ErrEndpoint, a)
	}
	return nil
}

// ParseProxy parses the URL of a proxy. Like HTTPS_PROXY, it may omit the scheme http. The error does not repeat the URL,
// which may contain a password.
func ParseProxy(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || !slices.Contains([]string{"http", "https", "socks5", "socks5h"}, u.Scheme) {
		return nil, errors.New(`must be "direct" or an http, https or socks5 URL such as http://proxy.example.org:3128`)
	}
	return u, nil
}

// CheckEvents returns an error wrapping ErrEndpoint if an event type is unknown.
func CheckEvents(events []string) error {
	for _, e := range events {
		if !slices.Contains(room.EventTypes(), room.EventType(e)) {
			return fmt.Errorf("%w: unknown event type %.40q; /v1/openapi.json lists the valid types", ErrEndpoint, e)
		}
	}
	return nil
}

// RotateSecret rotates the secret of an endpoint created through the API and returns the new one. Messages are also signed with the
// previous secret until the next rotation. It returns the same errors as Remove.
func (h *Hooks) RotateSecret(ctx context.Context, id string) (secret string, err error) {
	secret = NewSecret()
	err = h.store.Write(ctx, func(s *queue.State, _ time.Time) (f queue.Entry, err error) {
		e, exists := s.Endpoints[id]
		if !exists {
			return f, h.notCreatedError(id)
		}
		e.Secrets = []string{secret, e.Secrets[0]}
		return queue.Entry{Type: queue.EntryCreated, Endpoint: &e}, nil
	})
	return secret, err
}

// notCreatedError returns the error for an endpoint that was not created through the API.
func (h *Hooks) notCreatedError(id string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.configured[id] != nil {
		return ErrConfigured
	}
	return ErrUnknownEndpoint
}

// Remove deletes an endpoint created through the API. Errors: ErrUnknownEndpoint, ErrConfigured, delivery.ErrUnavailable.
func (h *Hooks) Remove(ctx context.Context, id string) error {
	return h.store.Write(ctx, func(s *queue.State, _ time.Time) (f queue.Entry, err error) {
		if _, exists := s.Endpoints[id]; !exists {
			return f, h.notCreatedError(id)
		}
		return queue.Entry{Type: queue.EntryRemoved, Endpoint: &queue.Endpoint{ID: id}}, nil
	})
}

// Replay retries an endpoint's pending deliveries immediately, even if it has responded with 410. If a room is given,
// Replay also resends that room's events that follow the sequence number after. Events that have been compacted are
// replaced by a snapshot. Errors: ErrUnknownEndpoint, delivery.ErrUnavailable.
func (h *Hooks) Replay(ctx context.Context, id string, roomID rotunda.RoomID, after uint64) error {
	shard := queue.ShardOf(id, nil)
	if roomID != "" {
		if length, err := h.cfg.Rooms.Length(ctx, roomID); err != nil {
			return fmt.Errorf("%w: %w", delivery.ErrUnavailable, err)
		} else if length == 0 {
			return fmt.Errorf("room %.64q: %w: no such room", string(roomID), ErrUnknownEndpoint)
		}
		shard = queue.ShardOf(id, h.residencyOf(ctx, roomID))
	}
	exists := h.target(id) != nil
	err := h.store.Write(ctx, func(s *queue.State, _ time.Time) (f queue.Entry, err error) {
		if _, known := s.Shards[shard]; !known && roomID == "" && exists {
			return f, errNoChange // a new endpoint has no pending deliveries
		} else if !known {
			return f, ErrUnknownEndpoint
		}
		update := queue.Shard{Replays: map[rotunda.RoomID]uint64{roomID: after}}
		return queue.Entry{Type: queue.EntryReplay, Shard: shard, Update: &update}, nil
	})
	if errors.Is(err, errNoChange) {
		return nil
	}
	return err
}

// target returns the endpoint with the given ID, or nil if this node cannot send to it.
func (h *Hooks) target(id string) *target {
	h.mu.Lock()
	t := cmp.Or(h.configured[id], h.created[id])
	h.mu.Unlock()
	if t != nil {
		return t
	}
	h.store.View(func(s *queue.State) {
		if e, ok := s.Endpoints[id]; ok { // created too recently to be in h.created
			t = h.cfg.newTarget(id, targetOf(e), false)
		}
	})
	return t
}

// Tried is the result of a test message.
type Tried struct {
	Status   int     `json:"status" example:"204" doc:"The HTTP status code, or 0 if there was no response."`
	Accepted bool    `json:"accepted" doc:"Whether the endpoint accepted the message."`
	Seconds  float64 `json:"seconds" example:"0.08" doc:"The duration of the request."`
	Reason   string  `json:"reason,omitempty" example:"HTTP status 401: check that both sides have the same secret" doc:"The cause of the failure and how to fix it."`
}

// Test sends one signed message of type "test" to an endpoint, without retrying. Error: ErrUnknownEndpoint.
func (h *Hooks) Test(ctx context.Context, id string) (Tried, error) {
	t := h.target(id)
	if t == nil {
		return Tried{}, ErrUnknownEndpoint
	}
	now := h.cfg.Now()
	response, err := t.postTest(ctx, now)
	h.cfg.Dependencies.Record(dependency.Webhook, t.name(), fault(response, err))
	out := Tried{Status: response.Status, Accepted: err == nil && response.Verdict() == queue.Accepted, Seconds: h.cfg.Now().Sub(now).Seconds()}
	if !out.Accepted {
		out.Reason = explain(response, err)
	}
	return out, nil
}
