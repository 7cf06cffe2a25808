package webhook

import (
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/feed"
	"rotunda/internal/english"
	"rotunda/internal/roomlink"
	"rotunda/node/config"
	"rotunda/node/feature"
)

// Feature delivers room events to the endpoints that the configuration and the operator API name, and announces public rooms.
func Feature() feature.Definition {
	return feature.Definition{Name: "webhooks", Open: open, Routes: remoteRoutes, Probes: probes, Check: func(cfg config.Config) config.Problems {
		_, problems := openTargets(cfg.Webhooks)
		return problems
	}}
}

func remoteRoutes(r *api.Router) { new(routes).extension().Routes(r) }

func open(h *feature.Host) (feature.Feature, error) {
	hooks := New(Config{
		Log: h.Log, Rooms: h.Control, Node: h.Config.ID, ServesRestricted: len(h.RegionSecrets()) > 0, Members: h.Mesh.Cores,
		Jobs: h.Jobs, Now: h.Mesh.Now,
		Network: h.Env.Network, Proxy: h.Env.Network.Proxy, Encode: feed.Message, Dependencies: h.Dependencies, Metrics: h.Metrics, Logger: h.Logger,
	})
	a := &routes{hooks: hooks}
	a.announcer = newAnnouncer(hooks.cfg, h.People, func() roomlink.Base { return a.Links() })
	return feature.Feature{
		API:         a.extension(),
		Admin:       actions.Handlers(a),
		Streams:     map[rotunda.RoomID]control.RepairFunc{Stream: hooks.Repair},
		AutoStreams: []rotunda.RoomID{Stream},
		Pending:     hooks.DeliveryPending,
		Health:      func() []feature.Problem { return failing(a.endpoints()) },
		Reload:      a.configure,
		Run: func(ctx context.Context) error {
			g, ctx := errgroup.WithContext(ctx)
			g.Go(func() error { a.announcer.run(ctx); return nil })
			g.Go(func() error { return hooks.Run(ctx) })
			return g.Wait()
		},
	}, nil
}

// configure starts to use the endpoints of a configuration. If one is invalid, nothing changes.
func (a *routes) configure(cfg config.Config) error {
	targets, problems := openTargets(cfg.Webhooks)
	if len(problems) > 0 {
		return problems
	}
	a.hooks.SetTargets(slices.DeleteFunc(slices.Clone(targets), Target.announces))
	a.announcer.setTargets(slices.DeleteFunc(targets, func(t Target) bool { return !t.announces() }))
	return nil
}

// failing returns one problem for all endpoints whose deliveries fail.
func failing(endpoints []Status) []feature.Problem {
	var ids []string
	for _, e := range endpoints {
		if e.State == "failing" || e.State == "ended" && e.Format != "" { // a chat does not unsubscribe; its URL or token has been revoked
			ids = append(ids, e.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	text := fmt.Sprintf("Deliveries to %s %s are failing.", english.Pick(len(ids), "webhook", "webhooks"), english.List(ids))
	return []feature.Problem{{Kind: "webhook-failing", Text: text}}
}

// callbacks describes the requests that endpoints receive, as the "webhooks" object of the OpenAPI document.
//
//go:embed openapi.json
var callbacks []byte

func (a *routes) extension() api.Extension {
	return api.Extension{
		Routes:    a.register,
		Callbacks: callbacks,
		Problems: []api.ProblemType{
			{Status: http.StatusForbidden, Type: "webhooks-off", Title: "Webhooks are disabled on this node", Before: "pictures-off"},
			{Err: ErrConfigured, Status: http.StatusConflict, Type: "configured", Title: "This resource is managed in the configuration file", Detail: true, Before: "full"},
			api.Unknown(ErrUnknownEndpoint),
			api.Invalid(ErrEndpoint),
		},
	}
}
