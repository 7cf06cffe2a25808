package e2e

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestReverseProxies runs the configurations in docs/operate/networks.md. Streams must arrive without waiting for a buffer to fill,
// and WebSocket upgrades must pass.
func TestReverseProxies(t *testing.T) {
	f := behindFirewall(t, 443)
	f.startNode(`http: {listen: "127.0.0.1:8080", url: "https://` + publicAddress + `", trusted_proxies: [127.0.0.1]}`)
	local := strings.NewReplacer("fra-1.example.org", publicAddress, "/etc/rotunda", f.dir)
	caddy := "{\nadmin off\n}\n" + strings.Replace(local.Replace(networksSnippet(t, "caddyfile")), "{", "{\ntls web.crt web.key", 1)
	nginx := "daemon off; master_process off; user root; pid nginx.pid; events {} http { access_log off; gzip on; gzip_types *;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		nginx += kind + "_temp_path " + kind + ";\n"
	}
	nginx += local.Replace(networksSnippet(t, "nginx")) + "}"
	for _, command := range [][]string{
		{"caddy", "run", "--config", f.write("Caddyfile", caddy)},
		{"nginx", "-p", f.dir, "-e", "stderr", "-c", f.write("nginx.conf", nginx)},
	} {
		stopProxy := f.start(command...)
		until(t, command[0]+" serves", func() bool { return answers(t.Context(), "https://"+publicAddress+"/v1/ping") })
		ada := newCaller(t, "https://"+publicAddress, "Ada")
		room := ada.url + "/v1/rooms/" + ada.room("Behind "+command[0])
		for range 10 { // Caddy's compression held back most streams, but not all
			wantUnbuffered(t, command[0], room+"/events", "event: snapshot")
			wantUnbuffered(t, command[0], room+"/events?brief=true", "event: snapshot")
		}
		wantUnbuffered(t, command[0], room+"/listen.opus", "OpusHead")
		wantAudioSocket(t, command[0], room+"/audio?token="+ada.Token)
		stopProxy()
	}
}

// wantAudioSocket opens an audio socket and reads it until the first audio arrives.
func wantAudioSocket(t *testing.T, proxy, url string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatalf("%s: %v", proxy, err)
	}
	defer response.Body.Close()
	context.AfterFunc(ctx, func() { response.Body.Close() }) // the context no longer applies after an upgrade
	var got strings.Builder
	for !strings.Contains(got.String(), `"event":"media"`) {
		if _, err := io.CopyN(&got, response.Body, 1); err != nil {
			t.Fatalf("%s: the audio socket has status %d and no audio in %q: %v", proxy, response.StatusCode, got.String(), err)
		}
	}
}

// networksSnippet returns the code block of a language in docs/operate/networks.md.
func networksSnippet(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "operate", "networks.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
	snippet, _, ok := strings.Cut(rest, "```")
	if !ok {
		t.Fatalf("docs/operate/networks.md has no %s block", language)
	}
	return snippet
}

// wantUnbuffered requests a stream as a browser does, and reads it until want appears.
func wantUnbuffered(t *testing.T, proxy, url, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 14*time.Second) // before the first keepalive could flush the stream
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Accept-Encoding", "gzip") // set explicitly, so a compressed body is not decoded and fails the test
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatalf("%s: %v", proxy, err)
	}
	defer response.Body.Close()
	var got strings.Builder
	for !strings.Contains(got.String(), want) {
		if _, err := io.CopyN(&got, response.Body, 1); err != nil {
			t.Fatalf("%s: %s: no %q in the first %d bytes (Content-Encoding %q): %v", proxy, url, want, got.Len(), response.Header.Get("Content-Encoding"), err)
		}
	}
}
