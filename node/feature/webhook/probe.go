package webhook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"rotunda/control/delivery"
	"rotunda/internal/dependency"
	"rotunda/internal/weburl"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature/webhook/queue"
)

var keys = dependency.Keys{Address: "webhooks[].url", Credentials: "webhooks[].secret_files", CA: "webhooks[].ca"}

// name identifies the endpoint among the node's dependencies.
func (t *target) name() string { return t.id + " at " + weburl.Origin(t.URL) }

// fault returns the cause of a failed delivery, or nil if the message was accepted.
func fault(response queue.Response, err error) error {
	f := keys.Status(response.Status, "")
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, delivery.ErrPrivate):
		f.Cause, f.Key, f.Remedy = dependency.Configuration, "webhooks[].networks", "check webhooks[].networks"
	case err != nil:
		errors.As(keys.Fault(err), &f)
	case response.Verdict() == queue.Accepted:
		return nil
	}
	f.Wait, f.Err = response.RetryAfter, errors.New(explain(response, err)) // the original may contain the URL
	return f
}

// postTest sends one signed message of type "test".
func (t *target) postTest(ctx context.Context, now time.Time) (queue.Response, error) {
	body, err := json.Marshal(map[string]any{"type": "test", "at": now.UTC().Truncate(time.Millisecond)})
	if err != nil {
		return queue.Response{}, err
	}
	return t.post(ctx, now, message{id: "test_" + rand.Text(), body: body})
}

// probes implements feature.Definition.Probes for the endpoints in the configuration.
func probes(cfg config.Config, e env.Env) (all []dependency.Probe) {
	targets, _ := openTargets(cfg.Webhooks)                                   // the configuration is valid
	for _, configured := range slices.DeleteFunc(targets, Target.announces) { // a probe must not post in a chat
		t := Config{Network: e.Network, Proxy: e.Network.Proxy}.newTarget(configured.ID(), configured, true)
		all = append(all, dependency.Probe{Kind: dependency.Webhook, Name: t.name(), Try: func(ctx context.Context) (string, error) {
			defer t.client.CloseIdleConnections()
			return "accepted a signed test message", fault(t.postTest(ctx, time.Now()))
		}})
	}
	return all
}
