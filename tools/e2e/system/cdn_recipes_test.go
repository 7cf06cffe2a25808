package system

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

// TestCDNRecipes runs the caches of docs/operate/large-event.md with HTTPS on both sides, and lets doctor check them. The first origin is down, and
// the second has a certificate from ACME with two intermediates. The caches must keep working while that node accepts no new connection, because
// their handshakes wait behind those of a crowd.
func TestCDNRecipes(t *testing.T) {
	const cdn = "https://" + e2e.PublicAddress
	f := e2e.BehindFirewall(t, 443)
	for i := range 3 {
		f.Network.IP(fmt.Sprintf("addr add 10.0.0.%d/32 dev lo", i+1))
	}
	if err := os.MkdirAll(filepath.Join(f.Dir, "data", "acme"), 0o700); err != nil {
		t.Fatal(err)
	}
	root, keyAndChain := issueChain(t, "rooms.example.org")
	f.Write("data/acme/rooms.example.org", keyAndChain)
	f.StartNode(`http: {listen: "10.0.0.2:443", url: "https://rooms.example.org", cdn_url: "` + cdn + `"}
acme: {hosts: [rooms.example.org], directory: "https://127.0.0.1:1/directory"}
push: {notifications: off}`)
	f.Run("sh", "-c", "cat web.crt web.key >cdn.pem")
	local := strings.NewReplacer(
		"/etc/ssl/certs/ca-certificates.crt", f.Write("root.crt", root), "/etc/nginx/cdn.", f.Dir+"/web.", "/etc/haproxy", f.Dir, "/var/cache/nginx", "cache",
		"listen 443", "listen "+e2e.PublicAddress+":443", "bind :443", "bind "+e2e.PublicAddress+":443", // the node shares the machine
	)
	nginx := func(changes ...string) []string {
		https := strings.NewReplacer(":8080", ":443", "proxy_pass http://cores;", "proxy_pass https://cores;\n"+e2e.CDNSnippet(t, "text"))
		return f.Nginx(strings.NewReplacer(changes...).Replace(local.Replace(https.Replace(e2e.CDNSnippet(t, "nginx")))))
	}
	vcl := strings.NewReplacer("10.0.0.1:8080", "127.0.0.1:8001", "10.0.0.2:8080", "127.0.0.1:8002", "10.0.0.3:8080", "127.0.0.1:8003")
	behind := func(check func(cache string), commands ...[]string) {
		t.Helper()
		for _, command := range commands {
			defer f.Start(command...)()
		}
		e2e.Until(t, commands[0][0]+" serves", func() bool { return e2e.Answers(t.Context(), cdn+"/cdn/favicon.svg") })
		check(commands[0][0])
	}
	doctorSays := func(cache string, want ...string) {
		t.Helper()
		out, _ := f.Command(e2e.BuiltBinary(t), "doctor", "--config", "node.yaml").CombinedOutput() // other dependencies fail in this namespace
		for _, text := range want {
			if !strings.Contains(string(out), text) {
				t.Errorf("behind %s, doctor does not say %q:\n%s", cache, text, out)
			}
		}
	}
	works := func(cache string) {
		doctorSays(cache, "collapses concurrent requests")
		f.Run("nft", `add table inet busy; add chain inet busy in { type filter hook input priority 0; };
			add rule inet busy in ip daddr 10.0.0.2 tcp flags syn drop`)
		defer f.Run("nft", "delete table inet busy")
		if f.Command("timeout", "0.2", "bash", "-c", ": </dev/tcp/10.0.0.2/443").Run() == nil {
			t.Fatal("the node still accepts connections")
		}
		for _, kind := range []string{"slow", "plain"} { // the first takes long enough for a health check to fail
			response, err := http.Get(cdn + "/cdn/check/" + kind + "-" + cache + ".mp4")
			if err != nil {
				t.Fatal(err)
			}
			if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
				t.Errorf("%s answers %d for a %s object of a busy node", cache, response.StatusCode, kind)
			}
		}
	}
	behind(works, nginx())
	behind(works,
		[]string{"varnishd", "-F", "-j", "none", "-n", f.Dir + "/varnish", "-a", "127.0.0.1:6081", "-f", f.Write("cdn.vcl", vcl.Replace(e2e.CDNSnippet(t, "vcl")))},
		[]string{"haproxy", "-db", "-f", f.Write("haproxy.cfg", local.Replace(e2e.CDNSnippet(t, "haproxy")))},
	)
	// This cache sends its own name in SNI and Host, and has many of the defaults of commercial CDNs.
	behind(func(cache string) {
		doctorSays(cache, "query string", "for a cookie", "changes the browser TTL of .mp4 files, .m3u8 files, .json files",
			"404 responses, redirects after they have expired", "that the origin has removed", "response timeout")
	}, nginx(
		"proxy_ssl_name rooms.example.org;", "proxy_ssl_name cdn.example.org; proxy_set_header Host cdn.example.org;", "proxy_ssl_verify on;", "",
		"proxy_cache_key $uri;", "proxy_cache_key $request_uri$http_cookie;", "proxy_read_timeout 4s;", "proxy_read_timeout 2s;",
		"proxy_cache_lock on;", `proxy_cache_lock on; proxy_ignore_headers Cache-Control; proxy_cache_valid any 10s; expires 4h;`,
	))
}

// issueChain returns a root certificate, and a host's key and chain in the format of a node's ACME cache.
func issueChain(t *testing.T, host string) (root, keyAndChain string) {
	t.Helper()
	encode := func(kind string, der []byte, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	var issuer *x509.Certificate
	var issuerKey *ecdsa.PrivateKey
	for _, name := range []string{"root", "cross-signed root", "intermediate", host} {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		c := &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(90 * 24 * time.Hour),
			BasicConstraintsValid: true, IsCA: name != host,
		}
		if name == host {
			c.DNSNames = []string{host}
		} else if issuer == nil {
			issuer, issuerKey = c, key
		}
		der, err := x509.CreateCertificate(rand.Reader, c, issuer, key.Public(), issuerKey)
		if text := encode("CERTIFICATE", der, err); root == "" {
			root = text
		} else {
			keyAndChain = text + keyAndChain
		}
		issuer, issuerKey = c, key
	}
	der, err := x509.MarshalECPrivateKey(issuerKey)
	return root, encode("EC PRIVATE KEY", der, err) + keyAndChain
}
