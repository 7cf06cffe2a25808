package node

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
	"rotunda/node/config"
)

var update = flag.Bool("update", false, "rewrite docs/reference/openapi.json")

// The document is committed, so that reviewers see changes of the API. It does not depend on the configuration.
func TestOpenAPIIsCommitted(t *testing.T) {
	t.Parallel()
	for _, edit := range []func(*config.Config, *Options){func(*config.Config, *Options) {}, allowRecording} {
		synctest.Test(t, func(t *testing.T) {
			m := startNodesWith(t, 1, edit, Features()...)
			response, err := m.client.Get(m.urls[0] + "/v1/openapi.json")
			must(t, err)
			served, err := io.ReadAll(response.Body)
			must(t, errors.Join(err, response.Body.Close()))
			if got := response.Header.Get("Content-Type"); got != "application/vnd.oai.openapi+json;version=3.1" {
				t.Errorf("Content-Type %q", got)
			}
			if *update {
				must(t, os.WriteFile(apitest.DocumentFile(), served, 0o644))
			}
			committed, err := os.ReadFile(apitest.DocumentFile())
			must(t, err)
			if !bytes.Equal(committed, served) {
				t.Error("docs/reference/openapi.json is stale: run make reference")
			}
		})
	}
}

// A node works without any one feature. The remaining features serve their routes without a server error.
func TestAnyFeatureCanBeLeftOut(t *testing.T) {
	t.Parallel()
	for i, missing := range Features() {
		t.Run(missing.Name, func(t *testing.T) {
			virtual(t, func(t *testing.T) {
				m := startNodesWith(t, 1, allowRecording, slices.Delete(Features(), i, i+1)...)
				ada := m.guest(0, "Ada")
				room := "/rooms/" + ada.createRoom("Tides")
				for _, step := range []struct {
					method, path string
					body         any
				}{
					{"POST", room + "/recording", nil}, {"POST", room + "/captions", map[string]any{"lines": []any{map[string]any{"text": "Hello."}}}},
					{"POST", room + "/end", nil}, {"GET", room + "/recording", nil}, {"GET", room + "/recording/transcript", nil},
					{"GET", room + "/attendance", nil}, {"GET", "/following", nil}, {"GET", "/hosts/" + ada.User, nil}, {"DELETE", room, nil},
				} {
					if status, body := ada.ask(step.method, step.path, step.body, step.method+step.path); status >= 500 {
						t.Errorf("%s %s: %d %s", step.method, step.path, status, body)
					}
				}
				if status, body := m.operator().ask("GET", "/operator/mesh", nil, ""); status != http.StatusOK && missing.Name != "operator" {
					t.Errorf("the console's overview: %d %s", status, body)
				}
			})
		})
	}
}
