package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"rotunda"
	"rotunda/node/feature/webhook"
)

// `up` sends events to the endpoints of --webhook and of ROTUNDA_WEBHOOKS, and prints the secret of the former.
func TestUpWithWebhooks(t *testing.T) {
	t.Chdir(t.TempDir())
	secrets := map[string]string{"/variable": webhook.NewSecret()}
	if err := os.WriteFile("own.secret", []byte(secrets["/variable"]), 0o600); err != nil {
		t.Fatal(err)
	}
	printed, received := make(chan struct{}), newTranscript()
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		<-printed
		if hook, err := standardwebhooks.NewWebhook(secrets[q.URL.Path]); err == nil && hook.Verify(body, q.Header) == nil {
			fmt.Fprintf(received, "%s %s\n", q.URL.Path, body)
		}
	}))
	defer endpoint.Close()
	t.Setenv("ROTUNDA_WEBHOOKS", fmt.Sprintf("[{url: '%s/variable', secret_files: own.secret, networks: 127.0.0.1}]", endpoint.URL))
	r, rows := startUp(t, "--regions", "us-east", "--data", "mesh", "--webhook", endpoint.Listener.Addr().String()+"/flag")
	secrets["/flag"] = r.stdout.waitFor(t, `WEBHOOK_SECRET=(\S+)`)[1]
	close(printed)
	ada := &retryingClient{t: t, bases: []string{rows[0].url}}
	ada.token = ada.want("POST", "/v1/guests", `{"name":"Ada"}`)["token"].(string)
	ada.want("POST", "/v1/rooms", `{"title":"Tides"}`)
	received.waitFor(t, `/flag .*"type":"created"`)
	received.waitFor(t, `/variable .*"type":"created"`)

	if again, err := newUpWebhooks("mesh", []string{endpoint.URL}); err != nil || again.secret != secrets["/flag"] {
		t.Errorf("the next run has another secret (error %v)", err)
	}
}

// An edited configuration is kept, and still gets the mesh's current addresses. The others are generated again.
func TestUpKeepsEditedConfiguration(t *testing.T) {
	dir, regions := t.TempDir(), []rotunda.Region{"us-east", "eu-west", "ap-south"}
	read := func(id string) string {
		data, err := os.ReadFile(filepath.Join(dir, id, "node.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	for _, wan := range []bool{false, true} {
		m, err := newLocalMesh(dir, "127.0.0.1:0", regions, 0, wan, false)
		if err != nil {
			t.Fatal(err)
		}
		edited := read("us-east-1") + "log_level: debug # mine\n"
		if err := os.WriteFile(m.configFile(0), []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
		if m, err = newLocalMesh(dir, "127.0.0.1:0", regions, 0, !wan, false); err != nil {
			t.Fatal(err)
		}
		if got := read("us-east-1"); got != edited {
			t.Errorf("the edited file became:\n%s", got)
		}
		if got := read("eu-west-1"); strings.Contains(got, "wan:") == wan || len(m.overrides) != 1 {
			t.Errorf("got the overrides %v and the unedited file:\n%s", m.overrides, got)
		}
		if flags := strings.Join(m.overrides[0], " "); !strings.Contains(flags, "--wan=") || strings.Contains(flags, "--log-level") {
			t.Errorf("got the overrides %s, want wan and not log_level", flags)
		}
		if status, _, stderr := call(t, append([]string{"node", "--check", "--config", m.configFile(0)}, m.overrides[0]...)...); status != exitDone {
			t.Errorf("with %v: %s", m.overrides[0], stderr)
		}
		if err := os.Remove(m.configFile(0)); err != nil {
			t.Fatal(err)
		}
	}
}
