package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestWebhookProblemsHideURLs(t *testing.T) {
	for _, text := range []string{
		"webhooks:\n  - url: 'https://a.example/SECRET\n",
		"webhooks:\n  - url: https://a.example/SECRET: x\n",
		"webhooks: [{url: 'https://a.example/SECRET'\n",
		"webhook: [{url: 'https://a.example/SECRET'}]\n",
		"webhooks: [{url: 'https://a.example/SECRET'}, {url: 'https://a.example/SECRET'}]\n",
	} {
		if _, err := Load(folder(t, good+text), nil, nil); err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: got %v, want an error without the URL", text, err)
		}
	}
}

func TestWebhooksVariableRoundTrip(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	hooks, err := ParseWebhooks(`[{url: 'https://a.example/x?a=1&b="2"', secret_files: s, headers_file: h, ca: c, proxy: direct, networks: ['::1']}]`, dir)
	want := []Webhook{{URL: `https://a.example/x?a=1&b="2"`, SecretFiles: []string{in("s")}, HeadersFile: in("h"), CA: in("c"), Proxy: "direct", Networks: []string{"::1"}}}
	if err != nil || !reflect.DeepEqual(hooks, want) {
		t.Fatalf("got %+v, %v; want %+v", hooks, err, want)
	}
	for name, mode := range map[string]os.FileMode{"s": 0o600, "h": 0o600, "c": 0o644} {
		if err := os.WriteFile(in(name), []byte("x"), mode); err != nil {
			t.Fatal(err)
		}
	}
	text, err := FormatWebhooks(hooks)
	if err != nil {
		t.Fatal(err)
	}
	if c, err := Load(folder(t, good), []string{WebhooksVariable + "=" + text}, nil); err != nil || !reflect.DeepEqual(c.Webhooks, want) {
		t.Errorf("%s: got %+v, %v; want %+v", text, c.Webhooks, err, want)
	}
}
