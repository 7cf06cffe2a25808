package webhook

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"rotunda/internal/dependency"
	"rotunda/internal/textfile"
	"rotunda/internal/weburl"
	"rotunda/node/config"
	"rotunda/node/feature/webhook/announce"
)

// openAnnouncements reads the keys of a configured endpoint that has a format. It calls fail with the result of checking each key.
func openAnnouncements(w config.Webhook, fail func(key string, err error)) announce.Endpoint {
	var token string
	for j, name := range w.SecretFiles {
		text, err := textfile.Read(name)
		fail(fmt.Sprintf("secret_files[%d]", j), err)
		token += string(text) + "\n" // a second token is refused
	}
	e, err := announce.NewEndpoint(announce.Format(w.Format), w.URL, token)
	switch {
	case errors.Is(err, announce.ErrFormat):
		fail("format", err)
	case errors.Is(err, announce.ErrToken):
		fail("secret_files", err)
	case err != nil:
		fail("url", err)
	default:
		fail("url", CheckURL(e.URL, w.Prefixes()))
	}
	if len(w.Events) > 0 {
		e.Kinds, err = announce.ParseKinds(w.Events)
		fail("events", err)
	}
	return e
}

// setTargets replaces the configured endpoints.
func (n *announcer) setTargets(targets []Target) {
	var all []*target
	for _, t := range targets {
		all = append(all, n.cfg.newTarget(t.ID(), t, true))
	}
	for _, old := range *n.configured.Swap(&all) {
		n.cfg.Dependencies.Forget(dependency.Webhook, old.name())
	}
}

// target returns the configured endpoint with the given ID, or nil.
func (n *announcer) target(id string) *target {
	all := *n.configured.Load()
	if i := slices.IndexFunc(all, func(t *target) bool { return t.id == id }); i >= 0 {
		return all[i]
	}
	return nil
}

// list describes the configured endpoints. It shows only the origin of a URL, because the path is a secret.
func (n *announcer) list() (all []Status) {
	for _, t := range *n.configured.Load() {
		known, _ := n.statuses.Load(t.rowKey())
		c, _ := known.(connection)
		s := Status{ID: t.id, URL: weburl.Origin(t.URL), Format: string(t.Announce.Format), From: "configuration", State: "new", Reason: c.Reason}
		for _, kind := range t.Announce.Kinds {
			s.Events = append(s.Events, string(kind))
		}
		if !c.At.IsZero() {
			s.State, s.Sender, s.UpdatedAt = "ok", c.Sender, &c.At
		}
		if c.Failure != "" {
			s.State, s.Since = "failing", &c.Failing
		}
		if c.Stopped() {
			s.State = "ended"
		}
		all = append(all, s)
	}
	return all
}

// resume clears the failure and the backoff of a configured endpoint.
func (n *announcer) resume(ctx context.Context, t *target) error {
	c, err := n.update(ctx, t.rowKey(), func(c *connection) error {
		*c = connection{Sender: c.Sender, At: c.At, Finished: c.Finished}
		return nil
	})
	if err == nil {
		n.statuses.Store(t.rowKey(), c)
	}
	return err
}

// test sends a test message with a link, and records the result, so a success resumes an endpoint that has stopped. See post for to and c.
func (n *announcer) test(ctx context.Context, key string, to *target, c connection, link string) (Tried, error) {
	a := announce.Announcement{Kind: announce.Test, At: n.cfg.Now()}
	response, cause := n.post(ctx, to, c, a, link)
	tried := Tried{Status: response.Status, Accepted: announce.FailureOf(response.Status) == "", Seconds: n.cfg.Now().Sub(a.At).Seconds()}
	if !tried.Accepted {
		tried.Reason = explain(response, cause)
	}
	return tried, n.record(context.WithoutCancel(ctx), key, to, c, a, response, cause)
}
