package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/api/feed"
	"rotunda/control/eventlog"
	"rotunda/node/feature/featuretest"
)

// Operators can create endpoints, rotate their secrets and delete them, and errors say how to fix the request. No webhook is sent, because no
// room changes.
func TestWebhooksOfTheAPI(t *testing.T) {
	log := new(eventlog.Memory)
	var hooks *Hooks
	n := featuretest.NewNode(t, "n1", log, func(c *api.Config) {
		hooks = New(Config{Log: log, Rooms: c.Control, Node: "n1", Encode: feed.Message})
		c.Extensions = []api.Extension{(&routes{hooks: hooks, announcer: newAnnouncer(hooks.cfg, nil, nil)}).extension()}
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = hooks.Run(ctx) })
	defer running.Wait()
	defer cancel()

	const path = "/v1/operator/webhooks"
	olga := apitest.Operator(t)
	n.Want(401, "GET", path, "", "")
	n.Want(403, "POST", path, apitest.Bearer(t, "ada", nil), `{"url":"https://endpoint.invalid/hooks"}`)
	for body, says := range map[string]string{
		`{"url":"http://endpoint.invalid/hooks"}`:                       "https://",
		`{"url":"https://127.0.0.1/hooks"}`:                             "in the configuration",
		`{"url":"https://endpoint.invalid/hooks","events":["sneezed"]}`: "openapi.json lists the valid types",
	} {
		if a := n.Want(422, "POST", path, olga, body); !strings.Contains(a.Raw, says) {
			t.Errorf("%s: %s, want %q", body, a.Raw, says)
		}
	}
	var made apitest.Response
	for made.Status != 201 { // retry until the node has loaded the webhook stream
		made = n.Do("POST", path, olga, `{"url":"https://endpoint.invalid/hooks","events":["started"]}`)
	}
	id, secret := made.Body["id"].(string), made.Body["secret"].(string)
	list := n.Want(200, "GET", path, olga, "")
	if !strings.Contains(list.Raw, id) || strings.Contains(list.Raw, secret) {
		t.Errorf("list = %s, want the endpoint without its secret", list.Raw)
	}
	renewed := n.Want(201, "POST", path+"/"+id+"/secret", olga, "").Body["secret"]
	if _, err := ParseSecret(renewed.(string)); err != nil || renewed == secret {
		t.Errorf("rotated secret = %v, %v; want a new valid secret", renewed, err)
	}
	n.Want(204, "POST", path+"/"+id+"/replay", olga, "")
	n.Want(404, "POST", path+"/nobody/test", olga, "")
	n.Want(204, "DELETE", path+"/"+id, olga, "")
	n.Want(404, "DELETE", path+"/"+id, olga, "")
	if list := n.Want(200, "GET", path, olga, ""); strings.Contains(list.Raw, id) {
		t.Errorf("the deleted endpoint is still listed: %s", list.Raw)
	}
}

// Real deliveries are valid against the OpenAPI document, which declares each of their fields.
func TestDeliveriesMatchTheirSchema(t *testing.T) {
	bodies := make(chan map[string]any, 100)
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		var body map[string]any
		if err := json.NewDecoder(q.Body).Decode(&body); err == nil {
			bodies <- body
		}
	}))
	defer endpoint.Close()
	log := new(eventlog.Memory)
	var hooks *Hooks
	n := featuretest.NewNode(t, "n1", log, func(c *api.Config) {
		hooks = New(Config{Log: log, Rooms: c.Control, Node: "n1", Encode: feed.Message})
	})
	target := Target{URL: endpoint.URL, Networks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	hooks.SetTargets([]Target{target})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = hooks.Run(ctx) })
	defer running.Wait()
	defer cancel()
	late := time.After(time.Minute)
	for hooks.List()[0].Sender == "" {
		select {
		case <-late:
			t.Fatal("the endpoint has no sender")
		case <-time.After(5 * time.Millisecond):
		}
	}

	if _, err := hooks.Test(ctx, target.ID()); err != nil {
		t.Fatal(err)
	}
	ada, bob := apitest.Bearer(t, "ada", nil), apitest.Bearer(t, "bob", nil)
	path := "/v1/rooms/" + n.Want(201, "POST", "/v1/rooms", ada, `{"title":"Tides","externalId":"lesson-42"}`).Body["id"].(string)
	n.Do("POST", path+"/requests", bob, `{}`)
	n.Want(200, "POST", path+"/requests/bob/approve", ada, "")
	n.Want(200, "POST", path+"/participants/bob/warn", ada, `{"reason":"Loud"}`)
	n.Want(200, "POST", path+"/end", ada, `{"reason":"Done"}`)

	doc, err := apitest.Document()
	if err != nil {
		t.Fatal(err)
	}
	schemas := apitest.At(doc, "webhooks", "roomEvent", "post", "requestBody", "content", "application/json", "schema", "oneOf").([]any)
	if got := fmt.Sprint(apitest.At(doc, "components", "schemas", "RoomChange", "required")); got != "[room seq type at patch]" {
		t.Errorf("RoomChange requires %v, want room, seq, type, at and patch", got)
	}
	var types []any
	for !slices.Contains(types, "ended") {
		select {
		case <-late:
			t.Fatalf("got the events %v, want them up to ended", types)
		case body := <-bodies:
			types = append(types, body["type"])
			matching := 0
			for _, schema := range schemas {
				if len(apitest.Conforms(doc, schema, body, "body")) == 0 { // also refuses undeclared fields
					matching++
				}
			}
			if matching != 1 {
				t.Errorf("%v matches %d schemas, want 1", body, matching)
			}
		}
	}
	if !slices.Contains(types, "test") || !slices.Contains(types, "withheld") {
		t.Errorf("got the events %v, want test and withheld among them", types)
	}
}
