package api

import (
	"context"
	"strings"
	"sync"
	"testing"

	"rotunda/control/eventlog"
	"rotunda/node/feature/webhook"
)

// Operators can create endpoints, rotate their secrets and delete them, and errors say how to fix the request. No webhook is sent, because no
// room changes.
func TestWebhooksOfTheAPI(t *testing.T) {
	log := new(eventlog.Memory)
	var hooks *webhook.Hooks
	n := newNode(t, "n1", log, func(c *Config) {
		hooks = webhook.New(webhook.Config{Log: log, Rooms: c.Control, Node: "n1", Encode: Message})
		c.Webhooks = hooks
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = hooks.Run(ctx) })
	defer running.Wait()
	defer cancel()

	const path = "/v1/operator/webhooks"
	olga := operator(t)
	n.want(401, "GET", path, "", "")
	n.want(403, "POST", path, bearer(t, "ada", nil), `{"url":"https://endpoint.invalid/hooks"}`)
	for body, says := range map[string]string{
		`{"url":"http://endpoint.invalid/hooks"}`:                       "https://",
		`{"url":"https://127.0.0.1/hooks"}`:                             "in the configuration",
		`{"url":"https://endpoint.invalid/hooks","events":["sneezed"]}`: "openapi.json lists the valid types",
	} {
		if a := n.want(422, "POST", path, olga, body); !strings.Contains(a.raw, says) {
			t.Errorf("%s: %s, want %q", body, a.raw, says)
		}
	}
	var made answered
	for made.status != 201 { // retry until the node has loaded the webhook stream
		made = n.ask("POST", path, olga, `{"url":"https://endpoint.invalid/hooks","events":["started"]}`)
	}
	id, secret := made.body["id"].(string), made.body["secret"].(string)
	list := n.want(200, "GET", path, olga, "")
	if !strings.Contains(list.raw, id) || strings.Contains(list.raw, secret) {
		t.Errorf("list = %s, want the endpoint without its secret", list.raw)
	}
	renewed := n.want(201, "POST", path+"/"+id+"/secret", olga, "").body["secret"]
	if _, err := webhook.ParseSecret(renewed.(string)); err != nil || renewed == secret {
		t.Errorf("rotated secret = %v, %v; want a new valid secret", renewed, err)
	}
	n.want(204, "POST", path+"/"+id+"/replay", olga, "")
	n.want(404, "POST", path+"/nobody/test", olga, "")
	n.want(204, "DELETE", path+"/"+id, olga, "")
	n.want(404, "DELETE", path+"/"+id, olga, "")
	if list := n.want(200, "GET", path, olga, ""); strings.Contains(list.raw, id) {
		t.Errorf("the deleted endpoint is still listed: %s", list.raw)
	}
	off := newNode(t, "n2", log, nil)
	if a := off.want(403, "GET", path, olga, ""); a.slug() != "webhooks-off" {
		t.Errorf("with webhooks disabled: got %s, want webhooks-off", a.raw)
	}
}
