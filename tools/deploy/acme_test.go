package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// certified leads to the node from the beginning, and second does not at first.
const (
	certified = "fra-1.example.org"
	second    = "live.example.org"
)

// authority is Let's Encrypt's own test server, for which the names are this machine.
type authority struct {
	server    *httptest.Server
	roots     *x509.CertPool
	ready     atomic.Bool // second leads here too
	orders    atomic.Int32
	store     *db.MemoryStore
	lastOrder atomic.Pointer[[]byte] // the request's body
	limited   atomic.Bool            // orders are refused for an hour
	forgetful atomic.Bool            // orders that name a certificate to replace fail with an internal error
}

func startAuthority(t *testing.T, tlsPort int) *authority {
	t.Helper()
	return startPebble(t, tlsPort, false)
}

func startPebble(t *testing.T, tlsPort int, requireBinding bool) *authority {
	t.Helper()
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0") // or every twentieth request is sent twice
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{roots: x509.NewCertPool()}
	names := &dns.Server{Listener: listener, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		answer := new(dns.Msg).SetReply(q)
		if q.Question[0].Qtype == dns.TypeA && (a.ready.Load() || q.Question[0].Name != second+".") {
			answer.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(127, 0, 0, 1)}}
		}
		_ = w.WriteMsg(answer) // who asked is gone, or gets it
	})}
	served := make(chan error, 1)
	go func() { served <- names.ActivateAndServe() }()
	t.Cleanup(func() { _ = names.Shutdown(); <-served })
	quiet := log.New(io.Discard, "", 0)
	store := db.NewMemoryStore()
	if a.store = store; requireBinding {
		if err := store.AddExternalAccountKeyByID(bindingID, bindingKey); err != nil {
			t.Fatal(err)
		}
	}
	signer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {Description: "default", ValidityPeriod: 90 * 24 * 3600}})
	front := wfe.New(quiet, store, va.New(quiet, 0, tlsPort, true, listener.Addr().String(), store), signer, []string{"example.org"}, true, requireBinding, 1, 1)
	handler := front.Handler()
	a.server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/order-plz" {
			a.orders.Add(1)
			body, _ := io.ReadAll(q.Body) // Pebble rejects an incomplete one
			a.lastOrder.Store(&body)
			if q.Body = io.NopCloser(bytes.NewReader(body)); a.limited.Load() {
				w.Header().Set("Retry-After", "3600")
				http.Error(w, `{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many new orders"}`, http.StatusTooManyRequests)
				return
			}
			if a.forgetful.Load() && replaces(body) {
				http.Error(w, `{"type":"urn:ietf:params:acme:error:serverInternal","detail":"no such certificate"}`, http.StatusInternalServerError)
				return
			}
		}
		handler.ServeHTTP(w, q)
	}))
	t.Cleanup(a.server.Close)
	a.roots.AppendCertsFromPEM(signer.GetRootCert(0).PEM())
	return a
}

// portsTried counts the ports that freePort has looked at.
var portsTried atomic.Int32

// freePort returns a port that is free for TCP and UDP, and never the same one twice. It lies below those that the system gives to
// connections, and apart from those of package e2e and of the guide.
func freePort(t *testing.T) int {
	t.Helper()
	for range 100 {
		port := 19_100 + int(portsTried.Add(1))
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			continue
		}
		u, err := net.ListenPacket("udp", l.Addr().String())
		l.Close()
		if err == nil {
			u.Close()
			return port
		}
	}
	t.Fatal("no port is free for TCP and UDP")
	return 0
}

// A node gets its page's certificate from an ACME authority, shows it, tells the metrics when it runs out, and after a restart still has it. A name
// that does not lead to it yet has none, which it says, and does not keep the other from having one. Another authority gives others.
func TestACME(t *testing.T) {
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	page, admin := freePort(t), freePort(t)
	a := startAuthority(t, page)
	dir := t.TempDir()
	for _, args := range [][]string{
		{"certs", "init"}, {"certs", "node", "fra-1", "--region", "eu-central", "--host", "127.0.0.1"}, {"keygen", "gossip"}, {"keygen", "token"},
	} {
		runBinary(t, root, append(args, "--dir", dir)...)
	}
	const config = `id: fra-1
region: eu-central
host: 127.0.0.1
data: data
http: {listen: "127.0.0.1:%d", url: "https://%s"}
acme: {hosts: [%s, %s], email: ops@example.org, directory: "%s/dir", roots: roots.crt}
media: {listen: "127.0.0.1:0"}
cascade: {listen: "127.0.0.1:%d"}
gossip: {listen: "127.0.0.1:%d", key_file: gossip.key, label: acme}
admin: {listen: "127.0.0.1:%d"}
tls: {ca: ca.crt, cert: fra-1.crt, key: fra-1.key}
tokens: {signing_key: token.key, guests: true}
`
	file := filepath.Join(dir, "node.yaml")
	use := func(a *authority) {
		t.Helper()
		text := fmt.Sprintf(config, page, certified, second, certified, a.server.URL, freePort(t), freePort(t), admin)
		server := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.server.Certificate().Raw})
		if err := errorsOf(os.WriteFile(file, []byte(text), 0o600), os.WriteFile(filepath.Join(dir, "roots.crt"), server, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	use(a)
	first := runUntilCertified(t, root, file, page, admin, a, func() {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			health := runBinary(t, root, "health", "--ready", "--admin", fmt.Sprintf("127.0.0.1:%d", admin))
			if strings.Contains(health, "no certificate for the page at "+second+" (the authority says") && missing(t, admin) == 1 {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("of the name without a certificate it says %q, and that %v are missing", health, missing(t, admin))
			}
		}
	})
	a.ready.Store(true)
	again := runUntilCertified(t, root, file, page, admin, a, func() {
		for deadline := time.Now().Add(time.Minute); missing(t, admin) != 0; time.Sleep(50 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("the second name gets no certificate")
			}
		}
		if _, err := pageOf(t, page, second, a); err != nil {
			t.Error(err)
		}
	})
	if again.SerialNumber.Cmp(first.SerialNumber) != 0 {
		t.Error("after a restart it has another certificate")
	}
	other := startAuthority(t, page)
	use(other)
	runUntilCertified(t, root, file, page, admin, other, func() {})
}

// pageOf asks for the page by a name, and returns the certificate that it is shown with.
func pageOf(t *testing.T, page int, name string, a *authority) (*x509.Certificate, error) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: a.roots, ServerName: name}}}
	answer, err := client.Get(fmt.Sprintf("https://127.0.0.1:%d/", page))
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Errorf("the page: %s", answer.Status)
	}
	return answer.TLS.PeerCertificates[0], nil
}

// runUntilCertified runs a node until its page is certified, calls look, and returns the certificate.
func runUntilCertified(t *testing.T, root, file string, page, admin int, a *authority, look func()) *x509.Certificate {
	t.Helper()
	node := exec.Command(filepath.Join(root, "usr/bin/rotunda"), "node", "--config", file)
	var said strings.Builder
	node.Stderr = &said
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = node.Process.Signal(syscall.SIGTERM)
		if err := node.Wait(); err != nil || t.Failed() {
			t.Errorf("the node: %v\n%s", err, said.String())
		}
	}()
	awaitReady(t, admin) // until then, the start page has the status 503, even with a certificate from the previous run
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		leaf, err := pageOf(t, page, certified, a)
		if err != nil {
			if time.Now().After(deadline) {
				t.Fatal(err)
			}
			continue
		}
		for !expires(t, admin, leaf.NotAfter) { // told right after
			if time.Now().After(deadline) {
				t.Fatal("the metrics do not say when it runs out")
			}
			time.Sleep(50 * time.Millisecond)
		}
		look()
		return leaf
	}
}

// awaitReady waits until the node with the given admin port is ready.
func awaitReady(t *testing.T, admin int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/readyz", admin))
		if err != nil {
			continue
		}
		if answer.Body.Close(); answer.StatusCode == http.StatusOK {
			return
		}
	}
	t.Fatal("the node is not ready after a minute")
}

// expires reports whether the metrics say that the page's certificate runs out then.
func expires(t *testing.T, admin int, at time.Time) bool {
	t.Helper()
	return int64(series(t, admin, `rotunda_cert_expiry_timestamp_seconds{cert="web"}`)) == at.Unix()
}

// missing is how many names have no certificate, by the metrics.
func missing(t *testing.T, admin int) float64 { return series(t, admin, "rotunda_cert_missing") }

// series is the value that the node exports now.
func series(t *testing.T, admin int, name string) (value float64) {
	t.Helper()
	answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", admin))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (\S+)`).FindStringSubmatch(string(body))
	if found == nil {
		t.Fatalf("%s is not exported", name)
	}
	fmt.Sscan(found[1], &value)
	return value
}
