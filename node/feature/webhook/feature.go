package webhook

import (
	_ "embed"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/feed"
	"rotunda/internal/english"
	"rotunda/node/config"
	"rotunda/node/feature"
)

// Feature delivers room events to the endpoints that the configuration and the operator API name.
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
	return feature.Feature{
		API:         a.extension(),
		Admin:       actions.Handlers(a),
		Streams:     map[rotunda.RoomID]control.RepairFunc{Stream: hooks.Repair},
		AutoStreams: []rotunda.RoomID{Stream},
		Pending:     hooks.DeliveryPending,
		Health:      func() []feature.Problem { return failing(hooks.List()) },
		Reload:      hooks.configure,
		Run:         hooks.Run,
	}, nil
}

// configure starts to use the endpoints of a configuration. If one is invalid, nothing changes.
func (h *Hooks) configure(cfg config.Config) error {
	targets, problems := openTargets(cfg.Webhooks)
	if len(problems) > 0 {
		return problems
	}
	h.SetTargets(targets)
	return nil
}

// failing returns one problem for all endpoints whose deliveries fail.
func failing(endpoints []Status) []feature.Problem {
	var ids []string
	for _, e := range endpoints {
		if e.State == "failing" {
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
