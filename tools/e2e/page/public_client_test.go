package page

import (
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/tools/e2e"
)

//go:embed client.js
var clientScenarios string

// TestPagePublicClient runs the scenarios in client.js on a page of another origin.
func TestPagePublicClient(t *testing.T) {
	expect(t, "409")
	mesh := sharedNode(t)
	room := e2e.NewCaller(t, mesh.URLs[0], "Ada").Room("Tides")
	site := http.NewServeMux()
	site.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><meta charset="utf-8"><button></button><script>const config = {client: %q, link: %q}</script><script type="module">%s</script>`,
			mesh.URLs[0]+"/client/v1.js", mesh.URLs[0]+"/r/"+room, clientScenarios)
	})
	site.HandleFunc("GET /token", func(w http.ResponseWriter, r *http.Request) {
		claims := token.Claims{User: rotunda.UserID(r.FormValue("user")), Room: rotunda.RoomID(room), Role: rotunda.Role(r.FormValue("role")), Expires: time.Now().Add(time.Hour)}
		_, _ = io.WriteString(w, mesh.Mint(t, claims))
	})
	server := httptest.NewServer(site)
	t.Cleanup(server.Close)

	p := openBrowser(t, "an app's user", bobsVoice.record(t))
	p.open(server.URL)
	p.press("Run")
	p.until("has run the scenarios", `"result" in window`, 4*e2e.Patience)
	if result, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`result`)); err != nil || result != "passed" {
		t.Errorf("%s (%v)", result, err)
	}
}

// TestPageClientPackage installs the package from a node, as the guide describes, and imports it without a browser.
func TestPageClientPackage(t *testing.T) {
	url := sharedNode(t).URLs[0] + "/client/v1.tgz"
	registry := httptest.NewServer(http.NotFoundHandler()) // npm looks up the optional peer dependency
	t.Cleanup(registry.Close)
	app := t.TempDir()
	run := func(command ...string) string {
		t.Helper()
		c := exec.CommandContext(t.Context(), command[0], command[1:]...)
		c.Dir = app
		c.Env = append(os.Environ(), "npm_config_cache="+t.TempDir(), "npm_config_registry="+registry.URL,
			"npm_config_audit=false", "npm_config_update_notifier=false", "npm_config_noproxy=localhost,127.0.0.1")
		out, err := c.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		return string(out)
	}
	if err := os.WriteFile(filepath.Join(app, "package.json"), []byte(`{"private": true}`), 0o600); err != nil {
		t.Fatal(err)
	}
	run("npm", "install", url)
	run("npm", "ci") // downloads the package again and checks it against the lock file
	out := run("node", "--input-type=module", "--eval", `import { connect } from "rotunda-client"; try { connect("https://audio.example.org/r/k3v9") } catch (error) { console.log(error.message) }`)
	if !strings.Contains(out, "server-side rendering") {
		t.Errorf("connect on a server printed %q, want an error that mentions server-side rendering", out)
	}
	installed, err := os.ReadFile(filepath.Join(app, "node_modules", "rotunda-client", "v1.js"))
	if err != nil || !bytes.Equal(installed, fetched(t, strings.TrimSuffix(url, ".tgz")+".js")) {
		t.Errorf("the installed client differs from /client/v1.js (%v)", err)
	}
}
