package push

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"time"

	"rotunda/control/delivery"
	"rotunda/control/delivery/webpush"
	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/env"
)

var keys = dependency.Keys{Address: "push.services", Credentials: "push.contact"}

// fault returns the cause of a failed attempt, or nil if the service works.
func fault(r response, err error) error {
	f := keys.Status(r.status, r.text)
	switch result := classify(r.status, err); {
	case errors.Is(err, delivery.ErrPrivate):
		return &dependency.Fault{Cause: dependency.Configuration, Key: "push.networks", Remedy: "add the service's network to push.networks", Err: err}
	case err != nil:
		return keys.Fault(err)
	case result == accepted, result == gone:
		return nil
	case result == throttled:
		f.Cause, f.Remedy = dependency.RateLimited, "wait; messages are retried"
	case f.Cause == dependency.Credentials:
		f.Remedy = "set push.contact to a real address, and check this machine's clock"
	}
	return f
}

// probes implements feature.Definition.Probes. It skips the services that have no fixed host.
func probes(cfg config.Config, e env.Env) (all []dependency.Probe) {
	for _, service := range cfg.Push.AllowedServices() {
		origin := strings.Replace(string(service), "*.push.apple.com", "web.push.apple.com", 1)
		if strings.Contains(origin, "*") {
			continue
		}
		all = append(all, dependency.Probe{Kind: dependency.Push, Name: string(service), Try: func(ctx context.Context) (string, error) {
			client := delivery.NewClient(e.Network, cfg.Push.Prefixes(), 1)
			defer client.CloseIdleConnections()
			return "answered a signed message to a subscription that does not exist", probe(ctx, client, origin, cfg.PushContact())
		}})
	}
	return all
}

// aboutVAPID matches an explanation of why the sender's token was refused.
var aboutVAPID = regexp.MustCompile(`(?i)jwt|vapid|authorization`)

// probe sends a message to a subscription that does not exist. The mesh's key is in the control log, so it uses a new one.
func probe(ctx context.Context, client *http.Client, origin, contact string) error {
	key, err := webpush.NewKey()
	if err != nil {
		return err
	}
	signer, err1 := webpush.NewSigner(key, contact)
	browser, err2 := ecdh.P256().GenerateKey(rand.Reader)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	to := webpush.Subscription{Endpoint: origin + "/" + rand.Text(), Key: browser.PublicKey().Bytes(), Auth: []byte(rand.Text()[:16])}
	r, err := post(ctx, client, signer, time.Now, to, webpush.Message{Payload: []byte("{}")})
	if err == nil && classify(r.status, nil) == refused && !aboutVAPID.MatchString(r.text) {
		return nil // the service refuses the subscription, as it should
	}
	return fault(r, err)
}
