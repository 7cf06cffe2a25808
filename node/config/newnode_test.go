package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A new node's configuration copies the first node's, omits node-specific and default values, and loads unchanged.
func TestForNewNode(t *testing.T) {
	path := folder(t, `id: fra-1
region: eu-central
host: 192.0.2.7
data: kept
http: {listen: "192.0.2.7:443", url: "https://fra-1.example.org"}
acme: {hosts: [fra-1.example.org], email: ops@example.org}
gossip: {key_file: gossip.key, label: example}
log: {control: [{id: fra-1, client: "192.0.2.7:2379"}]}
tls: {ca: ca.crt, cert: node.crt, key: node.key}
tokens: {signing_key: token.key, verify: [token.pub], guests: true}
limits: {players: 200}
webhooks: [{url: "https://example.org/hooks", secret_files: [hook.secret]}]
`)
	if err := os.WriteFile(filepath.Join(filepath.Dir(path), "hook.secret"), []byte("a secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(path, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	text, shared, err := c.ForNewNode(NewNode{ID: "sin-1", Region: "ap-southeast", Host: "192.0.2.30", Domain: "sin-1.example.org", Dir: filepath.Dir(path)})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{"ca.crt", "sin-1.crt", "sin-1.key", "sin-1.region"} {
		shared[name] = []byte("x")
	}
	shared["node.yaml"] = text
	for name, data := range shared {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got, err := Load(filepath.Join(dir, "node.yaml"), nil, nil)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if got.ID != "sin-1" || got.Region != "ap-southeast" || got.HTTP.URL != "https://sin-1.example.org" || got.HTTP.Listen != ":443" || got.Data != filepath.Join(dir, "kept") ||
		got.Gossip.Advertise != "192.0.2.30:7946" || got.Gossip.Seeds[0] != "192.0.2.7:7946" || !got.Tokens.Guests || got.Limits.Players != 200 || got.IsControl() || len(got.Log.Control) != 1 {
		t.Errorf("%+v\n%s", got, text)
	}
	if w := got.Webhooks; len(w) != 1 || w[0].SecretFiles[0] != filepath.Join(dir, "hook.secret") || c.Webhooks[0].SecretFiles[0] != filepath.Join(filepath.Dir(path), "hook.secret") {
		t.Errorf("webhooks %+v, of the first node %+v", w, c.Webhooks)
	}
	if strings.Contains(string(text), "192.0.2.7:443") || strings.Contains(string(text), "burst") {
		t.Errorf("the configuration contains node-specific or default values:\n%s", text)
	}
	c.Log.Control = nil
	if _, _, err := c.ForNewNode(NewNode{ID: "sin-1"}); err == nil || !strings.Contains(err.Error(), `control: [{id: fra-1, client: "192.0.2.7:2379"}]`) {
		t.Errorf("with a private control log: %v", err)
	}
}

// A copied configuration keeps two files of one name apart, and does not widen a private address.
func TestCopiedFilesAndAddresses(t *testing.T) {
	cfg, err := Load(folder(t, good), nil, map[string]string{"admin.metrics_listen": "10.0.1.2:9091"})
	cfg.Tokens.Verify = nil
	for _, content := range []string{"old", "new"} {
		name := filepath.Join(t.TempDir(), "token.pub")
		cfg.Tokens.Verify, err = append(cfg.Tokens.Verify, name), errors.Join(err, os.WriteFile(name, []byte(content), 0o600))
	}
	files, err1 := cfg.ForAutoscaled(AutoscaledNode{ID: "b", Region: "us", Host: "192.0.2.8"})
	values, err2 := ParseValues(AutoscaledConfig, files[AutoscaledConfig])
	got, err3 := values.Config()
	if err := errors.Join(err, err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	if v := got.Tokens.Verify; len(v) != 2 || string(files[v[0]]) != "old" || string(files[v[1]]) != "new" {
		t.Errorf("tokens.verify is %q, want the old and the new key", v)
	}
	if got.Admin.MetricsListen != "127.0.0.1:9091" {
		t.Errorf("admin.metrics_listen is %q, want the loopback address", got.Admin.MetricsListen)
	}
}
