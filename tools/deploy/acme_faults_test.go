package main

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The credentials that a CA with external account binding has issued.
const (
	bindingID  = "kid-1"
	bindingKey = "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"
)

// boundNode is a node whose CA requires external account binding.
type boundNode struct {
	t           *testing.T
	ca          *authority
	root, dir   string
	page, admin int
}

func newBoundNode(t *testing.T) *boundNode {
	t.Helper()
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	n := &boundNode{t: t, root: root, dir: t.TempDir(), page: freePort(t), admin: freePort(t)}
	n.ca = startPebble(t, n.page, true)
	for _, args := range [][]string{
		{"certs", "init"}, {"certs", "node", "fra-1", "--region", "eu", "--host", "127.0.0.1"}, {"keygen", "gossip"}, {"keygen", "token"},
	} {
		runBinary(t, root, append(args, "--dir", n.dir)...)
	}
	n.write("roots.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: n.ca.server.Certificate().Raw})))
	return n
}

func (n *boundNode) write(name, text string) {
	n.t.Helper()
	if err := os.WriteFile(filepath.Join(n.dir, name), []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// configure writes the configuration, with a binding unless key is empty, and returns its path.
func (n *boundNode) configure(key string) string {
	binding := ""
	if key != "" {
		n.write("eab.key", key+"\n")
		binding = ", eab_key_id: " + bindingID + ", eab_key_file: eab.key"
	}
	n.write("node.yaml", fmt.Sprintf(`id: fra-1
region: eu
host: 127.0.0.1
data: data
http: {listen: "127.0.0.1:%d", url: "https://%s"}
acme: {hosts: [%[2]s], directory: "%s/dir", roots: roots.crt%s}
media: {listen: "127.0.0.1:0"}
cascade: {listen: "127.0.0.1:%d"}
gossip: {listen: "127.0.0.1:%d", key_file: gossip.key, label: acme}
admin: {listen: "127.0.0.1:%d"}
tls: {ca: ca.crt, cert: fra-1.crt, key: fra-1.key}
tokens: {signing_key: token.key, guests: true}
`, n.page, certified, n.ca.server.URL, binding, freePort(n.t), freePort(n.t), n.admin))
	return filepath.Join(n.dir, "node.yaml")
}

// diagnosis is the CA's entry in /healthz or in the output of doctor.
type diagnosis struct{ Kind, Cause, Key, Done string }

func diagnosisOfCA(all []diagnosis) diagnosis {
	if i := slices.IndexFunc(all, func(d diagnosis) bool { return d.Kind == "acme" }); i >= 0 {
		return all[i]
	}
	return diagnosis{}
}

// get decodes a response of the admin port, and returns its status, or 0 if there is none.
func (n *boundNode) get(path string, v any) int {
	response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", n.admin, path))
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(v); err != nil {
		n.t.Fatal(err)
	}
	return response.StatusCode
}

func (n *boundNode) await(what string, done func() bool) {
	n.t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			n.t.Fatal("timed out waiting for " + what)
		}
	}
}

// doctor runs "rotunda doctor" and returns its result for the CA.
func (n *boundNode) doctor(file string) diagnosis {
	n.t.Helper()
	doctor := exec.Command(filepath.Join(n.root, "usr/bin/rotunda"), "doctor", "--json", "--config", file)
	doctor.Env = append(os.Environ(), "ROTUNDA_PUSH_NOTIFICATIONS=off") // or it would try the real push services
	out, _ := doctor.Output()                                           // exits with 1 after a failure
	var all []diagnosis
	for line := range strings.Lines(string(out)) {
		var d diagnosis
		if err := json.Unmarshal([]byte(line), &d); err != nil {
			n.t.Fatalf("doctor printed %q: %v", out, err)
		}
		all = append(all, d)
	}
	return diagnosisOfCA(all)
}

// start starts the node. The returned function stops it, and shows its log if the test has failed.
func (n *boundNode) start(file string) (stop func()) {
	n.t.Helper()
	node := exec.Command(filepath.Join(n.root, "usr/bin/rotunda"), "node", "--config", file)
	var output strings.Builder
	node.Stderr = &output
	if err := node.Start(); err != nil {
		n.t.Fatal(err)
	}
	return func() {
		_ = node.Process.Signal(syscall.SIGTERM)
		if err := node.Wait(); n.t.Failed() {
			n.t.Logf("the node ended with error %v after logging:\n%s", err, output.String())
		}
	}
}

// wantFault runs the node, and checks that /healthz and doctor name the fault. It returns the reason in /readyz, if any.
func (n *boundNode) wantFault(file, cause, key string) (unready string) {
	n.t.Helper()
	defer n.start(file)()
	var health struct{ Dependencies []diagnosis }
	n.await("the CA's status", func() bool { return n.get("/healthz", &health) != 0 && diagnosisOfCA(health.Dependencies).Cause != "" })
	want := diagnosis{Kind: "acme", Cause: cause, Key: key}
	if status, probe := diagnosisOfCA(health.Dependencies), n.doctor(file); status != want || probe != want {
		n.t.Errorf("health reports %+v and doctor %+v, want %+v", status, probe, want)
	}
	n.await("the end of the start", func() bool {
		var ready struct{ Reason string }
		n.get("/readyz", &ready)
		unready = ready.Reason
		return !strings.HasPrefix(unready, "starting")
	})
	return unready
}

// Pebble requires external account binding. The node names each fault, obtains its certificate, and renews it when the CA asks,
// even if the CA cannot find the old certificate.
func TestACMEBindingAndRenewal(t *testing.T) {
	n := newBoundNode(t)
	if got := n.doctor(n.configure(bindingKey)); !strings.Contains(got.Done, "first start") {
		t.Errorf("before the first start, doctor reports %+v", got)
	}
	if reason := n.wantFault(n.configure(""), "credentials", "acme.eab_key_id"); !strings.Contains(reason, "no certificate for the page at "+certified) {
		t.Errorf("without a certificate, /readyz gives the reason %q", reason)
	}
	n.wantFault(n.configure(strings.ToLower(bindingKey)), "credentials", "acme.eab_key_file")

	file := n.configure(bindingKey)
	first := runUntilCertified(t, n.root, file, n.page, n.admin, n.ca, func() {
		if got := n.doctor(file); !strings.Contains(got.Done, "found this node's account") {
			t.Errorf("with a certificate, doctor reports %+v", got)
		}
	})
	if got := n.ca.orders.Load(); got != 1 {
		t.Errorf("the CA received %d orders, want 1", got)
	}

	second := n.renew(file, first)
	if got, last := n.ca.orders.Load()-1, *n.ca.lastOrder.Load(); got != 1 || !replaces(last) {
		t.Errorf("the renewal took %d orders, want one that names the old certificate; the last is %s", got, last)
	}
	n.ca.forgetful.Store(true)
	n.renew(file, second)

	n.ca.server.Close()
	if reason := n.wantFault(file, "unreachable", "acme.directory"); reason != "" {
		t.Errorf("with a certificate and without the CA, the node is not ready: %s", reason)
	}
}

// renew makes the CA ask for the renewal of a certificate, runs the node until it serves another one, and returns that.
func (n *boundNode) renew(file string, old *x509.Certificate) (leaf *x509.Certificate) {
	n.t.Helper()
	past := func(d time.Duration) string { return time.Now().Add(-d).UTC().Format(time.RFC3339) }
	window := fmt.Sprintf(`{"suggestedWindow":{"start":%q,"end":%q}}`, past(2*time.Hour), past(time.Hour))
	if err := n.ca.store.SetARIResponse(old.SerialNumber, window); err != nil {
		n.t.Fatal(err)
	}
	defer n.start(file)()
	awaitReady(n.t, n.admin)
	n.await("the renewal", func() bool {
		var err error
		leaf, err = pageOf(n.t, n.page, certified, n.ca)
		return err == nil && !leaf.Equal(old)
	})
	return leaf
}

// replaces reports whether the request for a new order names a certificate to replace.
func replaces(request []byte) bool {
	var jws struct{ Payload string }
	if json.Unmarshal(request, &jws) != nil {
		return false
	}
	order, err := base64.RawURLEncoding.DecodeString(jws.Payload)
	return err == nil && strings.Contains(string(order), `"replaces":"`)
}

func TestACMERetryAfterSurvivesRestarts(t *testing.T) {
	n := newBoundNode(t)
	n.ca.limited.Store(true)
	for range 2 {
		n.wantFault(n.configure(bindingKey), "rate-limited", "acme.hosts")
	}
	if got := n.ca.orders.Load(); got != 1 {
		t.Errorf("the CA received %d orders, want 1", got)
	}
}
