package page

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"rotunda/control/auth/oidc/oidctest"
	"rotunda/tools/e2e"
)

// balance starts a load balancer that sends each request to the next node, and returns its URL.
func balance(t *testing.T, nodes []string) string {
	t.Helper()
	var requests atomic.Int64
	server := httptest.NewServer(&httputil.ReverseProxy{
		FlushInterval: -1,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(nodes[int(requests.Add(1))%len(nodes)], "http://")
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	})
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
}

// TestPublicName uses the page under a name that sends every request to another node.
func TestPublicName(t *testing.T) {
	issuer := oidctest.New(t, "ES256")
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(oidctest.ClientSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	mesh := e2e.StartMeshOf(t, e2e.BuiltBinary(t), e2e.Regions)
	public := balance(t, mesh.URLs)
	for key, value := range map[string]string{
		"ROTUNDA_HTTP_PUBLIC_URL": public, "ROTUNDA_OIDC_ISSUER": issuer.URL, "ROTUNDA_OIDC_CLIENT_ID": oidctest.ClientID, "ROTUNDA_OIDC_CLIENT_SECRET_FILE": secret,
	} {
		t.Setenv(key, value)
	}
	for i := range mesh.URLs {
		mesh.Terminate(t, i)
		mesh.Restart(t, i)
	}

	// Ada starts at a node's own name. Signing in takes her to the public name.
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.open(mesh.URLs[0] + "/?raw")
	ada.signIn()
	ada.sees("You are signed in as Ada Lovelace.")
	if at := ada.location(); at != public+"/?raw" {
		t.Errorf("after signing in, Ada is at %s", at)
	}
	ada.press("Start a room")
	ada.fill("Room title", "Engines")
	ada.press("Go live")
	ada.until("is in her room", phase("live"), e2e.Patience)
	ada.press("Start speaking")
	link, err := url.Parse(ada.location())
	if err != nil {
		t.Fatal(err)
	}

	// Bob's feed moves from the public name to a node's own name.
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	bob.first(`{ const send = fetch; window.requested = []; window.fetch = (url, init) => (requested.push(String(url)), send(url, init)); }`)
	bob.open(public + link.Path)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.until("follows the room at a node", `requested.filter((url) => url.includes("/events")).at(-1).startsWith("http://127.0.0.1:")`, e2e.Patience)
	bob.hears(adasVoice, true)

	// A page under a node's own name shares the public name.
	bob.open(mesh.URLs[2] + link.Path)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.press("Share")
	bob.until("sees the public link", fmt.Sprintf(`document.querySelector(".share-link .link-text")?.textContent === %q`, public+link.Path), e2e.Patience)

	// A pinned client stays at the public name, and its session's URL still leads to the right node.
	bob.open(public + link.Path + "?pin")
	bob.press("Start listening")
	bob.hears(adasVoice, true)
	bob.press("Leave")
	bob.until("ends the session at its node", `requested.some((url) => /^http:\/\/127\.0\.0\.1:.*\/whep\/./.test(url))`, e2e.Patience)
}
