package webhook

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/control/webhook/queue"
)

var (
	// ErrUnknownEndpoint means that the endpoint does not exist or is not in this node's configuration.
	ErrUnknownEndpoint = errors.New("no such endpoint")
	// ErrConfigured means that the endpoint is defined in the configuration and can only be changed there.
	ErrConfigured = errors.New("the endpoint is in the configuration: change it there")
	// ErrEndpoint is wrapped by the validation errors for a new endpoint.
	ErrEndpoint = errors.New("not an endpoint for webhooks")
)

const urlMax = 2000

// Status is an endpoint as operators see it.
type Status struct {
	ID       string         `json:"id" example:"c0a1b2c3d4e5" doc:"The endpoint's ID."`
	URL      string         `json:"url" example:"https://example.org/hooks" doc:"The endpoint's address."`
	Events   []string       `json:"events,omitempty" nullable:"false" doc:"The event types to send. Defaults to all types."`
	From     string         `json:"from" enum:"configuration,api" example:"api" doc:"Where the endpoint is defined."`
	State    string         `json:"state" enum:"new,ok,failing,ended" example:"ok" doc:"The delivery state. ended means that the endpoint responded with 410 and receives nothing until you replay it."`
	Sender   rotunda.NodeID `json:"sender,omitempty" example:"fra-1" doc:"The node that delivers to the endpoint."`
	Waiting  int            `json:"waiting" example:"0" doc:"The number of rooms with undelivered events."`
	Since    *time.Time     `json:"since,omitempty" doc:"When deliveries started failing."`
	Reason   string         `json:"reason,omitempty" example:"it answers 401: check that both sides have the same secret" doc:"The cause of the failure and how to fix it."`
	UpdateAt *time.Time     `json:"at,omitempty" doc:"When the delivering node reported this status."`
}

// List returns the endpoints known to this node, sorted by ID.
func (h *Hooks) List() []Status {
	all := map[string]Status{}
	h.mu.Lock()
	for id, t := range h.named {
		all[id] = Status{ID: id, URL: t.URL, Events: t.Events, From: "configuration"}
	}
	h.mu.Unlock()
	h.store.look(func(s *queue.State) {
		for id, e := range s.Endpoints {
			all[id] = Status{ID: id, URL: e.URL, Events: e.Events, From: "api"}
		}
		for id, status := range all {
			status.State = "new"
			for _, lane := range s.LanesOf(id) {
				status.add(s.Lanes[lane])
			}
			all[id] = status
		}
	})
	out := slices.AppendSeq([]Status{}, maps.Values(all))
	slices.SortFunc(out, func(a, b Status) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// add merges one of the endpoint's lanes into the status. The lane of unrestricted rooms comes first.
func (s *Status) add(l queue.Lane) {
	if s.State == "new" {
		s.State, s.Sender, s.UpdateAt = "ok", l.Sender, &l.Heard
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
	s.Since, s.Reason = &l.Failing, l.Reason
}

// Make creates an endpoint and returns its ID and secret. The secret is shown only once. Errors wrap ErrEndpoint or
// ErrUnavailable.
func (h *Hooks) Make(ctx context.Context, by rotunda.UserID, address string, events []string) (id, secret string, err error) {
	if err := CheckURL(address, nil); err != nil {
		return "", "", err
	}
	if err := CheckEvents(events); err != nil {
		return "", "", err
	}
	id, secret = "a"+strings.ToLower(rand.Text()[:12]), NewSecret()
	err = h.store.write(ctx, func(s *queue.State, now time.Time) (f queue.Fact, err error) {
		if len(s.Endpoints) >= queue.EndpointsMax {
			return f, fmt.Errorf("%w: there are %d already: remove one, or name it in the configuration", ErrEndpoint, len(s.Endpoints))
		}
		e := queue.Endpoint{ID: id, URL: address, Events: events, Secrets: []string{secret}, By: by, At: now}
		return queue.Fact{Type: queue.FactMade, Endpoint: &e}, nil
	})
	return id, secret, err
}

// CheckURL validates the URL of an endpoint that is allowed to use the given private networks. Plain HTTP is accepted
// only if networks is not empty. The error wraps ErrEndpoint.
func CheckURL(address string, networks []netip.Prefix) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Hostname() == "" || u.User != nil || u.Fragment != "" || len(address) > urlMax:
		return fmt.Errorf("%w: %.80q is no address like https://example.org/hooks", ErrEndpoint, address)
	case u.Scheme != "https" && (u.Scheme != "http" || len(networks) == 0):
		return fmt.Errorf("%w: %.80q does not begin with https://", ErrEndpoint, address)
	}
	if a, err := netip.ParseAddr(u.Hostname()); err == nil && !allowed(a, networks) {
		return fmt.Errorf("%w: %s is private: name the endpoint and its networks in the configuration (webhooks)", ErrEndpoint, a)
	}
	return nil
}

// CheckEvents returns an error wrapping ErrEndpoint if an event type is unknown.
func CheckEvents(events []string) error {
	for _, e := range events {
		if !slices.Contains(room.EventTypes(), room.EventType(e)) {
			return fmt.Errorf("%w: there are no events %.40q; /v1/openapi.json lists their types", ErrEndpoint, e)
		}
	}
	return nil
}

// Renew rotates the secret of an endpoint created by Make and returns the new one. Messages are also signed with the
// previous secret until the next rotation. It returns the same errors as Remove.
func (h *Hooks) Renew(ctx context.Context, id string) (secret string, err error) {
	secret = NewSecret()
	err = h.store.write(ctx, func(s *queue.State, _ time.Time) (f queue.Fact, err error) {
		e, made := s.Endpoints[id]
		if !made {
			return f, h.notMade(id)
		}
		e.Secrets = []string{secret, e.Secrets[0]}
		return queue.Fact{Type: queue.FactMade, Endpoint: &e}, nil
	})
	return secret, err
}

// notMade returns the error for an endpoint that was not created through the API.
func (h *Hooks) notMade(id string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.named[id] != nil {
		return ErrConfigured
	}
	return ErrUnknownEndpoint
}

// Remove deletes an endpoint created by Make. Errors: ErrUnknownEndpoint, ErrConfigured, ErrUnavailable.
func (h *Hooks) Remove(ctx context.Context, id string) error {
	return h.store.write(ctx, func(s *queue.State, _ time.Time) (f queue.Fact, err error) {
		if _, made := s.Endpoints[id]; !made {
			return f, h.notMade(id)
		}
		return queue.Fact{Type: queue.FactRemoved, Endpoint: &queue.Endpoint{ID: id}}, nil
	})
}

// Replay retries an endpoint's pending deliveries immediately, even if it has responded with 410. If a room is given,
// Replay also resends its events after the sequence number after, individually if the log still has them. Errors:
// ErrUnknownEndpoint, ErrUnavailable.
func (h *Hooks) Replay(ctx context.Context, id string, of rotunda.RoomID, after uint64) error {
	lane := queue.LaneOf(id, nil)
	if of != "" {
		if length, err := h.cfg.Rooms.Length(ctx, of); err != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, err)
		} else if length == 0 {
			return fmt.Errorf("room %.64q: %w: no such room", string(of), ErrUnknownEndpoint)
		}
		lane = queue.LaneOf(id, h.fenceOf(ctx, of))
	}
	made := h.target(id) != nil
	err := h.store.write(ctx, func(s *queue.State, _ time.Time) (f queue.Fact, err error) {
		if _, known := s.Lanes[lane]; !known && of == "" && made {
			return f, errMoot // a new endpoint has no pending deliveries
		} else if !known {
			return f, ErrUnknownEndpoint
		}
		is := queue.Lane{Again: map[rotunda.RoomID]uint64{of: after}}
		return queue.Fact{Type: queue.FactAgain, Lane: lane, Is: &is}, nil
	})
	if errors.Is(err, errMoot) {
		return nil
	}
	return err
}

// target returns the endpoint with the given ID, or nil if this node cannot send to it.
func (h *Hooks) target(id string) *target {
	h.mu.Lock()
	t := cmp.Or(h.named[id], h.made[id])
	h.mu.Unlock()
	if t != nil {
		return t
	}
	h.store.look(func(s *queue.State) {
		if e, ok := s.Endpoints[id]; ok { // created too recently to be in h.made
			t = newTarget(id, targetOf(e))
		}
	})
	return t
}

// Tried is the result of a test message.
type Tried struct {
	Status   int     `json:"status" example:"204" doc:"The HTTP status code, or 0 if there was no response."`
	Accepted bool    `json:"accepted" doc:"Whether the endpoint accepted the message."`
	Seconds  float64 `json:"seconds" example:"0.08" doc:"The duration of the request."`
	Reason   string  `json:"reason,omitempty" example:"it answers 401: check that both sides have the same secret" doc:"The cause of the failure and how to fix it."`
}

// Test sends one signed message of type "test" to an endpoint, without retrying. Error: ErrUnknownEndpoint.
func (h *Hooks) Test(ctx context.Context, id string) (Tried, error) {
	t := h.target(id)
	if t == nil {
		return Tried{}, ErrUnknownEndpoint
	}
	now := h.cfg.Now()
	body, err := json.Marshal(map[string]any{"type": "test", "at": now.UTC().Truncate(time.Millisecond)})
	if err != nil {
		return Tried{}, err
	}
	answer, err := t.post(ctx, now, message{id: "test_" + rand.Text(), body: body})
	out := Tried{Status: answer.Status, Accepted: err == nil && answer.Verdict() == queue.Accepted, Seconds: h.cfg.Now().Sub(now).Seconds()}
	if !out.Accepted {
		out.Reason = explain(answer, err)
	}
	return out, nil
}

// explain describes why a delivery failed and how to fix it. err is the transport error if there was no response.
func explain(a queue.Answer, err error) string {
	var name *net.DNSError
	var certificate *x509.UnknownAuthorityError
	var host x509.HostnameError
	var late net.Error
	switch {
	case errors.Is(err, ErrPrivate):
		return "its name leads to a private address: name that network under networks of the endpoint in the configuration, or give it a public address"
	case errors.As(err, &name):
		return fmt.Sprintf("its name %.100q cannot be resolved: check the address, and this node's name server", name.Name)
	case errors.As(err, &certificate), errors.As(err, &host):
		return "its certificate is not one for that name by an authority that this machine believes"
	case errors.As(err, &late) && late.Timeout():
		return fmt.Sprintf("it has not answered within %v: answer first, work later", answerMax)
	case err != nil:
		return fmt.Sprintf("%.200s", fmt.Sprint("it cannot be reached: ", err))
	}
	hint := ""
	switch {
	case a.Status >= 300 && a.Status < 400:
		hint = ": redirects are not followed; give the address that it leads to"
	case a.Status == 401 || a.Status == 403:
		hint = ": check that both sides have the same secret"
	case a.Status == 404 || a.Status == 405:
		hint = ": check the path; it has to take POST"
	case a.Status == 410:
		hint = ": it wants no more; `rotunda webhooks replay` begins again"
	case a.Status == 429 || a.Status == 503:
		hint = ": it asks for a pause"
	case a.Status == 400 || a.Status == 413 || a.Status == 415 || a.Status == 422:
		hint = ": it refuses this message; its own log says why"
	case a.Status >= 500:
		hint = ": its own log says why"
	}
	return fmt.Sprintf("it answers %d%s", a.Status, hint)
}
