package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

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
}
