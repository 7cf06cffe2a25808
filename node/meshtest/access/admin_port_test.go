package access_test

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda/node"
	"rotunda/node/admin"
	"rotunda/node/feature/operator"
	"rotunda/node/meshtest"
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
			if status, _ := core.AdminRequest(method, path, nil, "Sec-Fetch-Site", "cross-site"); (status == http.StatusForbidden) == (method == http.MethodGet) {
				t.Errorf("%s from a web page: got %d", spec.Pattern, status)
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
		meshtest.CallAdmin(core, operator.AdminBan.At(string(guest.User)), operator.ReasonRequest{Reason: "Spam."})
		for user, want := range map[string]int{string(guest.User): 1, "a&b": 0} {
			if got := meshtest.CallAdmin(core, operator.AdminAudit, operator.AuditQuery{User: user}); len(got) != want {
				t.Errorf("the audit log of %s: got %v, want %d entries", user, got, want)
			}
		}
		_, err := admin.RevokeNode.At("a/b").Call(t.Context(), core.Admin(), admin.None{})
		if !admin.HasStatus(err, http.StatusNotFound) || !strings.Contains(err.Error(), `"a/b"`) {
			t.Errorf("revoking an unknown node: got %v, want 404 with its ID", err)
		}
	})
}
