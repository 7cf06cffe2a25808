package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/delivery"
	"rotunda/control/eventlog"
	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/feature/webhook"
)

// openTargets reads the configured webhook endpoints and their files, and returns the problems of each.
func openTargets(hooks []config.Webhook) (targets []webhook.Target, problems config.Problems) {
	for i, w := range hooks {
		fail := func(key string, err error) {
			if err != nil {
				problems = append(problems, config.Problem{Key: fmt.Sprintf("webhooks[%d].%s", i, key), Text: err.Error()})
			}
		}
		t := openTarget(w, fail)
		if j := slices.IndexFunc(targets, func(o webhook.Target) bool { return o.ID() == t.ID() }); j >= 0 {
			fail("url", fmt.Errorf("the same endpoint as webhooks[%d]", j))
		}
		targets = append(targets, t)
	}
	return targets, problems
}

// openTarget reads one endpoint. It calls fail with the result of checking each key.
func openTarget(w config.Webhook, fail func(key string, err error)) webhook.Target {
	t := webhook.Target{URL: w.URL, Events: w.Events, Networks: w.Prefixes(), Direct: strings.EqualFold(w.Proxy, "direct")}
	fail("url", webhook.CheckURL(w.URL, t.Networks))
	fail("events", webhook.CheckEvents(w.Events))
	for j, name := range w.SecretFiles {
		secret, err := readSecret(name)
		fail(fmt.Sprintf("secret_files[%d]", j), err)
		t.Secrets = append(t.Secrets, secret)
	}
	var err error
	if w.HeadersFile != "" {
		t.Headers, err = readHeaders(w.HeadersFile, w.URL)
		fail("headers_file", err)
	}
	if w.CA != "" {
		t.Roots, err = textfile.CertPool(w.CA)
		fail("ca", err)
	}
	if w.Proxy != "" && !t.Direct {
		t.Proxy, err = webhook.ParseProxy(w.Proxy)
		fail("proxy", err)
	}
	return t
}

// readHeaders reads the extra headers of the endpoint with the given URL.
func readHeaders(name, address string) (http.Header, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	headers, err := webhook.ParseHeaders(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if u, err := url.Parse(address); err == nil && u.User != nil && headers.Get("Authorization") != "" {
		return nil, fmt.Errorf("%s sets Authorization, and the URL has a user name: remove one of them", name)
	}
	return headers, nil
}

func readSecret(name string) (webhook.Secret, error) {
	b, err := textfile.Read(name)
	if err != nil {
		return webhook.Secret{}, err
	}
	secret, err := webhook.ParseSecret(string(b))
	if err != nil {
		return secret, fmt.Errorf("%s: %w (generate one with: rotunda keygen webhook)", name, err)
	}
	return secret, nil
}

// applyTargets validates the configured endpoints and starts to use them.
func (n *Node) applyTargets(hooks []config.Webhook) error {
	targets, problems := openTargets(hooks)
	if len(problems) > 0 {
		return problems
	}
	n.targets.Store(&targets)
	if h := n.hooks.Load(); h != nil {
		h.SetTargets(targets)
	}
	return nil
}

// openWebhooks creates this node's webhook sender.
func (n *Node) openWebhooks(log eventlog.Log, rooms *control.Control) *webhook.Hooks {
	h := webhook.New(webhook.Config{
		Log: log, Rooms: rooms, Node: n.cfg.ID, ServesRestricted: len(n.regions.Keys) > 0, Members: n.mesh.Members, PeersCompatible: func() bool { return n.logs.allAnnounced(n.mesh.Members()) },
		PeersSupportUniqueIDs: func() bool { return n.logs.allSupportUniqueWebhookIDs(n.cfg.ID, n.mesh.Members()) }, Proxy: http.ProxyFromEnvironment,
		Encode: api.Message, Metrics: n.metrics, Logger: n.logger,
	})
	n.hooks.Store(h)
	h.SetTargets(*n.targets.Load()) // set again, in case the configuration was reloaded before h was stored
	return h
}

// allSupportUniqueWebhookIDs reports whether every other node that is up supports unique webhook IDs.
func (l *logAnnouncements) allSupportUniqueWebhookIDs(self rotunda.NodeID, members []rotunda.Member) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID != self && m.State.Up() && !l.latest[m.ID].UniqueWebhookIDs })
}

// repairWebhooks repairs the webhook state in the log. It loads n.hooks at call time, because the component that calls
// it is created before the hooks are.
func (n *Node) repairWebhooks(ctx context.Context) ([]string, error) {
	return n.hooks.Load().Repair(ctx)
}

// adminWebhooks registers the admin routes for webhooks.
func (n *Node) adminWebhooks(mux *http.ServeMux) {
	for pattern, do := range map[string]func(http.ResponseWriter, *http.Request, *webhook.Hooks) error{
		"GET /v1/webhooks": func(w http.ResponseWriter, _ *http.Request, h *webhook.Hooks) error {
			answer(w, http.StatusOK, h.List())
			return nil
		},
		"POST /v1/webhooks/{id}/test": func(w http.ResponseWriter, q *http.Request, h *webhook.Hooks) error {
			result, err := h.Test(q.Context(), q.PathValue("id"))
			if err == nil {
				n.auditAdmin(q, audit.Entry{Action: "testWebhook", Target: q.PathValue("id")})
				answer(w, http.StatusOK, result)
			}
			return err
		},
		"POST /v1/webhooks/{id}/replay": func(w http.ResponseWriter, q *http.Request, h *webhook.Hooks) error {
			var replay struct {
				Room  rotunda.RoomID `json:"room"`
				After uint64         `json:"after"`
			}
			if err := json.NewDecoder(io.LimitReader(q.Body, 4096)).Decode(&replay); err != nil {
				fail(w, http.StatusBadRequest, err)
				return nil
			}
			if err := h.Replay(q.Context(), q.PathValue("id"), replay.Room, replay.After); err != nil {
				return err
			}
			n.auditAdmin(q, audit.Entry{Action: "replayWebhook", Target: q.PathValue("id"), Room: replay.Room})
			answer(w, http.StatusOK, map[string]bool{"ok": true})
			return nil
		},
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			h := n.hooks.Load()
			if h == nil {
				fail(w, http.StatusServiceUnavailable, errors.New("the control log is not open yet"))
				return
			}
			switch err := do(w, q, h); {
			case err == nil:
			case errors.Is(err, webhook.ErrUnknownEndpoint):
				fail(w, http.StatusNotFound, err)
			case errors.Is(err, delivery.ErrUnavailable), errors.Is(err, delivery.ErrUnknownOutcome):
				fail(w, http.StatusServiceUnavailable, err)
			default:
				fail(w, http.StatusInternalServerError, err)
			}
		})
	}
}
