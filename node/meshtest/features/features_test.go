package features_test

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"rotunda/control/api/apitest"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

var update = flag.Bool("update", false, "rewrite docs/reference/openapi.json")

// The document is committed, so that reviewers see changes of the API. It does not depend on the configuration.
func TestOpenAPIIsCommitted(t *testing.T) {
	t.Parallel()
	for _, edit := range []func(*config.Config, *node.Options){func(*config.Config, *node.Options) {}, meshtest.AllowRecording} {
		synctest.Test(t, func(t *testing.T) {
			m := meshtest.StartNodesWith(t, 1, edit, node.Features()...)
			response, err := m.Client().Get(m.Nth(0).URL + "/v1/openapi.json")
			noError(t, err)
			served, err := io.ReadAll(response.Body)
			noError(t, errors.Join(err, response.Body.Close()))
			if got := response.Header.Get("Content-Type"); got != "application/vnd.oai.openapi+json;version=3.1" {
				t.Errorf("Content-Type %q", got)
			}
			if *update {
				noError(t, os.WriteFile(apitest.DocumentFile(), served, 0o644))
			}
			committed, err := os.ReadFile(apitest.DocumentFile())
			noError(t, err)
			if !bytes.Equal(committed, served) {
				t.Error("docs/reference/openapi.json is stale: run make reference")
			}
		})
	}
}

// A node works without any one feature. The remaining features serve their routes without a server error.
func TestAnyFeatureCanBeLeftOut(t *testing.T) {
	t.Parallel()
	for i, missing := range node.Features() {
		t.Run(missing.Name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, slices.Delete(node.Features(), i, i+1)...)
				ada := m.Nth(0).Guest("Ada")
				room := "/rooms/" + ada.CreateTitledRoom("Tides")
				for _, step := range []struct {
					method, path string
					body         any
				}{
					{"POST", room + "/recording", nil}, {"POST", room + "/captions", map[string]any{"lines": []any{map[string]any{"text": "Hello."}}}},
					{"POST", room + "/end", nil}, {"GET", room + "/recording", nil}, {"GET", room + "/recording/transcript", nil},
					{"GET", room + "/attendance", nil}, {"GET", "/following", nil}, {"GET", "/hosts/" + ada.ID(), nil}, {"DELETE", room, nil},
				} {
					if status, body := ada.Try(step.method, step.path, step.body, step.method+step.path); status >= 500 {
						t.Errorf("%s %s: %d %s", step.method, step.path, status, body)
					}
				}
				if status, body := m.NamedOperator(0).Try("GET", "/operator/mesh", nil, ""); status != http.StatusOK && missing.Name != "operator" {
					t.Errorf("the console's overview: %d %s", status, body)
				}
			})
		})
	}
}
