package operate

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rotunda/node/config"
	"rotunda/node/ops/admin"
	"rotunda/node/ops/settings"
)

// An operator who removes their own admin key can no longer list the members. That does not mean that the nodes have stopped.
func TestRemovingTheCallersOwnKey(t *testing.T) {
	var stored settings.Overview
	if err := json.Unmarshal([]byte(`{"version": 3, "nodes": [{"id": "fra-1"}]}`), &stored); err != nil || len(stored.Nodes) != 1 {
		t.Fatalf("%+v, %v", stored, err)
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == admin.Members.Path() {
			w.WriteHeader(http.StatusUnauthorized)
		} else if err := json.NewEncoder(w).Encode(stored); err != nil {
			t.Error(err)
		}
	}))
	defer node.Close()
	var out strings.Builder
	m := Mesh{Admin: admin.Client{Base: node.URL, HTTP: node.Client()}, Progress: &out}
	err := m.Set(t.Context(), config.Values{"admin.keys": ""})
	if !admin.HasStatus(err, http.StatusUnauthorized) || !strings.Contains(err.Error(), "version 3 is stored") {
		t.Errorf("the error is %v, want a refusal which says that the change is stored", err)
	}
	if strings.Contains(out.String(), "not running") {
		t.Errorf("a running node is reported as stopped:\n%s", &out)
	}
}
