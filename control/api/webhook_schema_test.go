package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"rotunda/control/eventlog"
	"rotunda/node/feature/webhook"
)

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
	var hooks *webhook.Hooks
	n := newNode(t, "n1", log, func(c *Config) {
		hooks = webhook.New(webhook.Config{Log: log, Rooms: c.Control, Node: "n1", Encode: Message})
	})
	target := webhook.Target{URL: endpoint.URL, Networks: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	hooks.SetTargets([]webhook.Target{target})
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
	ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
	path := "/v1/rooms/" + n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides","externalId":"lesson-42"}`).body["id"].(string)
	n.ask("POST", path+"/requests", bob, `{}`)
	n.want(200, "POST", path+"/requests/bob/approve", ada, "")
	n.want(200, "POST", path+"/participants/bob/warn", ada, `{"reason":"Loud"}`)
	n.want(200, "POST", path+"/end", ada, `{"reason":"Done"}`)

	doc := n.api.huma.OpenAPI()
	registry, schema := doc.Components.Schemas, doc.Webhooks["roomEvent"].Post.RequestBody.Content["application/json"].Schema
	change := registry.Schema(reflect.TypeFor[allRoomsChange](), false, "")
	if want := []string{"at", "patch", "room", "seq", "type"}; !slices.Equal(slices.Sorted(slices.Values(change.Required)), want) {
		t.Errorf("RoomChange requires %v, want %v", change.Required, want)
	}
	var types []any
	for !slices.Contains(types, "ended") {
		select {
		case <-late:
			t.Fatalf("got the events %v, want them up to ended", types)
		case body := <-bodies:
			types = append(types, body["type"])
			var result huma.ValidateResult
			if huma.Validate(registry, schema, huma.NewPathBuffer(nil, 0), huma.ModeReadFromServer, body, &result); len(result.Errors) > 0 {
				t.Errorf("%v: %v", body, result.Errors)
			}
			for name := range body {
				if change.Properties[name] == nil {
					t.Errorf("%v: RoomChange lacks %s", body["type"], name)
				}
			}
		}
	}
	if !slices.Contains(types, "test") || !slices.Contains(types, "withheld") {
		t.Errorf("got the events %v, want test and withheld among them", types)
	}
}
