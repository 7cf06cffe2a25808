package access_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"rotunda/internal/localsocket"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/hostlink"
)

// TestAdminPort checks the rules that hold for the whole table of the admin port.
func TestAdminPort(t *testing.T) {
	t.Parallel()
	servedOnEdges := []string{
		"GET /metrics", "GET /healthz", "GET /readyz", "GET /v1/targets", "GET /v1/port-check", "GET /v1/rooms", "GET /v1/rooms/{room}/trace",
		"GET /v1/members", "GET /v1/settings", "GET /v1/drain", "POST /v1/drain", "DELETE /v1/drain",
	}
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, node.Features()...)
		core, edge, wildcard := m.Nth(0), m.AddEdge("eu-west"), regexp.MustCompile(`\{\w+\}`)
		for _, spec := range admin.Table() {
			method, path := spec.Method(), wildcard.ReplaceAllString(spec.Path(), "missing")
			if strings.HasPrefix(path, "/debug/pprof/") { // the profiler does not run in virtual time
				continue
			}
			if status, _ := edge.AdminRequest(method, path, nil); (status != http.StatusForbidden) != slices.Contains(servedOnEdges, spec.Pattern) {
				t.Errorf("%s on an edge: got %d", spec.Pattern, status)
			}
			// The table has no route without a handler. Those of the log need etcd.
			if _, body := core.AdminRequest(method, path, nil); !strings.HasPrefix(path, "/v1/log/") && !json.Valid(body) && path != "/metrics" {
				t.Errorf("%s has no handler: %.80s", spec.Pattern, body)
			}
		}
		guest := core.Guest("ada")
		for _, spec := range unlistedAdminRoutes {
			guest.Expect(http.StatusNotFound, spec.Method(), wildcard.ReplaceAllString(spec.Path(), string(core.ID)), "{}")
		}

		// The client escapes path values, sends queries, and returns the handler's error.
		meshtest.CallAdmin(core, operator.AdminBan, operator.BanCall{User: guest.User, Body: &operator.BanBody{Reason: "Spam."}})
		for user, want := range map[string]int{string(guest.User): 1, "a&b": 0} {
			if got := meshtest.CallAdmin(core, operator.AdminAudit, operator.AuditCall{User: user}); len(got) != want {
				t.Errorf("the audit log of %s: got %v, want %d entries", user, got, want)
			}
		}
		_, err := admin.RevokeNode.At("a/b").Call(t.Context(), core.Admin(), admin.None{})
		if !admin.HasStatus(err, http.StatusNotFound) || !strings.Contains(err.Error(), `"a/b"`) {
			t.Errorf("revoking an unknown node: got %v, want 404 with its ID", err)
		}
	})
}

// TCP needs a key except for monitoring, the local socket needs a privileged user, and the audit log names the caller.
func TestAdminPortKnowsItsCallers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		key, hash := admin.NewKey()
		otherKey, otherHash := admin.NewKey()
		local := new(switchableUser)
		m := meshtest.StartWith(t, meshtest.Options{
			Configure: func(c *config.Config) { c.Admin.Keys = []string{strings.ToUpper(hash), otherHash} },
			Env:       func(_ *meshtest.Node, e *env.Env) { local.Sockets, e.Local = e.Local, local },
		}, "eu-west")
		// client is a command on the node's machine or, unless onMachine is set, behind a forwarder.
		client := func(key string, onMachine bool) admin.Client {
			c := m.Nth(0).AdminTCP()
			transport := admin.Transport{TCP: c.HTTP.Transport, Local: local, Key: func() (string, error) { return key, nil }}
			if !onMachine {
				transport.Local = otherMachine{}
			}
			c.HTTP.Transport = transport
			return c
		}

		local.stranger.Store(true)
		wildcard := regexp.MustCompile(`\{\w+\}`)
		for _, c := range []admin.Client{client("", false), client(hash, false), client("", true), client("revoked", true)} {
			for _, spec := range admin.Table() {
				r, _ := http.NewRequestWithContext(t.Context(), spec.Method(), c.Base+wildcard.ReplaceAllString(spec.Path(), "missing"), nil)
				response, err := c.HTTP.Do(r)
				if err != nil {
					t.Fatal(err)
				}
				if response.Body.Close(); (response.StatusCode == http.StatusUnauthorized) == spec.Monitoring {
					t.Errorf("%s without a valid key: got %d", spec.Pattern, response.StatusCode)
				}
			}
		}

		local.stranger.Store(false)
		if _, err := admin.Members.Call(t.Context(), m.Nth(0).AdminTCP(), admin.None{}); !admin.HasStatus(err, http.StatusUnauthorized) {
			t.Errorf("root over TCP without a key: got %v, want 401", err)
		}
		callers := map[string]admin.Client{hash: client(key, false), otherHash: client(otherKey, true), "uid:0": client("revoked", true)}
		for _, c := range callers {
			// These are a route of a feature and one of the core.
			_, banErr := operator.AdminBan.Call(t.Context(), c, operator.BanCall{User: "eve"})
			_, linkErr := admin.CreateHostLink.Call(t.Context(), c, hostlink.Request{Host: rand.Text(), Life: "1h"})
			if err := errors.Join(banErr, linkErr); err != nil {
				t.Fatal(err)
			}
		}
		for by, want := range map[string]int{hash: 2, otherHash[:19]: 2, "uid:0": 2, "admin-port": 6} {
			if got := meshtest.CallAdmin(m.Nth(0), operator.AdminAudit, operator.AuditCall{By: by}); len(got) != want {
				t.Errorf("the actions of %s: got %+v, want %d", by, got, want)
			}
		}
	})
}

// switchableUser makes the peers of local sockets root or another user.
type switchableUser struct {
	localsocket.Sockets
	stranger atomic.Bool
}

func (s *switchableUser) Peer(net.Conn) (int, bool) {
	if s.stranger.Load() {
		return 1000, false
	}
	return 0, true
}

// otherMachine has none of the node's local sockets.
type otherMachine struct{ localsocket.Sockets }

func (otherMachine) Dial(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
