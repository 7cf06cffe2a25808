package system

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// TestReverseProxies runs the configurations in docs/operate/networks.md. Streams must arrive without waiting for a buffer to fill,
// WebSocket upgrades must pass, and the ETags of compressed responses must work.
func TestReverseProxies(t *testing.T) {
	f := e2e.BehindFirewall(t, 443)
	f.StartNode(`http: {listen: "127.0.0.1:8080", url: "https://` + e2e.PublicAddress + `", trusted_proxies: [127.0.0.1]}`)
	local := strings.NewReplacer("fra-1.example.org", e2e.PublicAddress, "/etc/rotunda", f.Dir)
	caddy := "{\nadmin off\n}\n" + strings.Replace(local.Replace(e2e.NetworksSnippet(t, "caddyfile")), "{", "{\ntls web.crt web.key", 1)
	for proxy, command := range map[string][]string{
		"Caddy":  {"caddy", "run", "--config", f.Write("Caddyfile", caddy)},
		"nginx":  f.Nginx("gzip_types *;\n" + local.Replace(e2e.NetworksSnippet(t, "nginx"))),
		"Apache": apache(f.NetHost, local.Replace(e2e.NetworksSnippet(t, "apache"))),
	} {
		stopProxy := f.Start(command...)
		e2e.Until(t, proxy+" serves", func() bool { return e2e.Answers(t.Context(), "https://"+e2e.PublicAddress+"/v1/ping") })
		ada := e2e.NewCaller(t, "https://"+e2e.PublicAddress, "Ada")
		room := ada.URL + "/v1/rooms/" + ada.Room("Behind "+proxy)
		for range 10 { // Caddy's compression held back most streams, but not all
			wantUnbuffered(t, proxy, room+"/events", "event: snapshot")
			wantUnbuffered(t, proxy, room+"/events?brief=true", "event: snapshot")
		}
		wantUnbuffered(t, proxy, room+"/listen.opus", "OpusHead")
		wantAudioSocket(t, proxy, room+"/audio?token="+ada.Token)
		wantETags(t, proxy, room, ada.Token)
		wantCrowd(t, proxy, room+"/events?brief=true")
		stopProxy()
	}
}

// apache returns the command that runs Apache with a site, and compresses text and JSON. Apache refuses to run as root.
func apache(h *e2e.NetHost, site string) []string {
	var text strings.Builder
	for module := range strings.FieldsSeq("mpm_event authz_core filter deflate ssl proxy proxy_http") {
		fmt.Fprintf(&text, "LoadModule %[1]s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", module)
	}
	text.WriteString("ServerName localhost\nListen 443\nPidFile apache.pid\nErrorLog \"|/bin/cat\"\nStartServers 1\n")
	text.WriteString("AddOutputFilterByType DEFLATE text/html text/plain text/css text/javascript application/json\n")
	h.Run("sh", "-c", "echo 443 >/proc/sys/net/ipv4/ip_unprivileged_port_start") // of the host's namespace
	return []string{"unshare", "--map-user=1000", "--map-group=1000", "apache2", "-DNO_DETACH", "-d", h.Dir, "-f", h.Write("apache.conf", text.String()+site)}
}

// wantETags changes a room, and returns the ETag of the compressed response in both headers that accept it.
func wantETags(t *testing.T, proxy, room, token string) {
	t.Helper()
	send := func(method, body, header, value string) *http.Response {
		request, err := http.NewRequestWithContext(t.Context(), method, room, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		request.Header = http.Header{"Accept-Encoding": {"gzip"}, header: {value}}
		if method != http.MethodGet { // a host's view is never answered with 304
			request.Header.Set("Authorization", "Bearer "+token)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatalf("%s: %v", proxy, err)
		}
		response.Body.Close()
		return response
	}
	written := send(http.MethodPatch, `{"description": "`+strings.Repeat("Neap tides. ", 40)+`"}`, "Content-Type", "application/json")
	if written.StatusCode != http.StatusOK || written.Header.Get("Content-Encoding") != "gzip" {
		t.Fatalf("%s: the write has status %d and the headers %v, want a compressed response", proxy, written.StatusCode, written.Header)
	}
	read := send(http.MethodGet, "", "Rotunda-After", written.Header.Get("ETag"))
	if read.StatusCode != http.StatusOK {
		t.Errorf("%s: Rotunda-After: %s gives status %d", proxy, written.Header.Get("ETag"), read.StatusCode)
	}
	e2e.Until(t, proxy+" passes on a 304", func() bool { // the room may change between two requests
		read = send(http.MethodGet, "", "If-None-Match", read.Header.Get("ETag"))
		return read.StatusCode == http.StatusNotModified
	})
}

// wantCrowd opens an event feed for each of many listeners, on a connection of its own.
func wantCrowd(t *testing.T, proxy, url string) {
	t.Helper()
	listeners := 500 // nginx's default allows half as many
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		listeners = 5000
	}
	for i := range listeners {
		response, err := http.Get(url) // HTTP/1.1, so an open response keeps its connection
		if err != nil {
			t.Fatalf("%s: listener %d: %v", proxy, i+1, err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Fatalf("%s: listener %d: status %d", proxy, i+1, response.StatusCode)
		}
	}
}

// wantAudioSocket opens an audio socket and reads it until the first audio arrives.
func wantAudioSocket(t *testing.T, proxy, url string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), e2e.Patience)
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
