package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The example configuration in `rotunda node --help` passes --check without warnings.
func TestHelpExampleIsValid(t *testing.T) {
	dir := t.TempDir()
	for _, args := range []string{"certs init --dir D/certs", "certs node fra-1 --region eu-central --host 192.0.2.7 --dir D/certs", "keygen gossip --dir D", "keygen token --dir D"} {
		if status, _, stderr := call(t, strings.Fields(strings.ReplaceAll(args, "D", dir))...); status != exitDone {
			t.Fatalf("%s: %s", args, stderr)
		}
	}
	_, help, _ := call(t, "node", "--help")
	_, example, _ := strings.Cut(help, "  id: ")
	example, _, found := strings.Cut("  id: "+example, "\n\n")
	file := filepath.Join(dir, "node.yaml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll("\n"+example, "\n  ", "\n")), 0o600); err != nil || !found {
		t.Fatal(found, err)
	}
	const want = "good: node fra-1 in eu-central, page at http://192.0.2.7:8080\n"
	if status, stdout, stderr := call(t, "node", "--config", file, "--check"); status != exitDone || stdout != want || stderr != "" {
		t.Errorf("--check: status %d, %q, %q, want %q", status, stdout, stderr, want)
	}

	// --check warns if the provider reports a different issuer, because every sign-in would fail.
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte(`{"issuer":"https://accounts.example.org/realm"}`))
	}))
	defer provider.Close()
	status, stdout, stderr := call(t, "node", "--config", file, "--check", "--oidc-issuer", provider.URL, "--oidc-client-id", "rotunda")
	if status != exitDone || stdout != want || !strings.HasPrefix(stderr, "warning: ") || !strings.Contains(stderr, "https://accounts.example.org/realm") {
		t.Errorf("--check with another issuer: status %d, %q, %q", status, stdout, stderr)
	}
}

func TestNodeWithoutConfigurationNamesTheFirstStep(t *testing.T) {
	if status, _, stderr := call(t, "node", "--data", t.TempDir()); status != 2 || !strings.Contains(stderr, "--domain NAME") {
		t.Errorf("got status %d and %q, want 2 and a hint at --domain", status, stderr)
	}
}
