package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// publicName leads to every node of TestSharedName.
const publicName = "rooms.example.org"

// sharedNode is a node that serves publicName by ACME and its own address from a file.
type sharedNode struct {
	id, dir, binary string
	page            int
	validations     atomic.Int32 // connections from the CA
	process         *exec.Cmd
}

func (n *sharedNode) path(suffix string) string { return filepath.Join(n.dir, n.id+suffix) }

func (n *sharedNode) start(t *testing.T) {
	t.Helper()
	log, err := os.OpenFile(n.path(".log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	n.process = exec.Command(n.binary, "node", "--config", n.path(".yaml"))
	n.process.Stderr = log
	if err := n.process.Start(); err != nil {
		t.Fatal(err)
	}
}

func (n *sharedNode) kill() {
	if n.process != nil {
		_ = n.process.Process.Kill() // it may have exited already
		_ = n.process.Wait()
		n.process = nil
	}
}

func (n *sharedNode) logged() string {
	text, _ := os.ReadFile(n.path(".log")) // empty if the node never started
	return string(text)
}

// await returns the certificate that the node serves with a TLS configuration, as soon as a handshake succeeds.
func (n *sharedNode) await(t *testing.T, config *tls.Config) *x509.Certificate {
	t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		c, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", fmt.Sprint("127.0.0.1:", n.page), config)
		if err == nil {
			defer c.Close()
			return c.ConnectionState().PeerCertificates[0]
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s, server name %q: %v", n.id, config.ServerName, err)
		}
	}
}

// roundRobin forwards the connections to a port to the nodes in turn, like a TCP load balancer.
func roundRobin(t *testing.T, port int, nodes []*sharedNode) {
	t.Helper()
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for i := 0; ; i++ {
			front, err := l.Accept()
			if err != nil {
				return
			}
			n := nodes[i%len(nodes)]
			n.validations.Add(1)
			go func() {
				defer front.Close()
				if back, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", n.page)); err == nil {
					go func() { _, _ = io.Copy(back, front); back.Close() }()
					_, _ = io.Copy(front, back) // ends when either side closes
				}
			}()
		}
	}()
}

// configureSharedNodes writes the keys and the configuration of three control nodes.
func configureSharedNodes(t *testing.T, root string, a *authority) (nodes []*sharedNode) {
	t.Helper()
	dir := t.TempDir()
	for _, args := range [][]string{{"certs", "init"}, {"keygen", "gossip"}, {"keygen", "token"}} {
		runBinary(t, root, append(args, "--dir", dir)...)
	}
	var control, seeds []string
	var ports [3]struct{ peer, client, gossip int }
	for i, id := range []string{"a", "b", "c"} {
		p := &ports[i]
		p.peer, p.client, p.gossip = freePort(t), freePort(t), freePort(t)
		control = append(control, fmt.Sprintf(`{id: %s, peer: "127.0.0.1:%d", client: "127.0.0.1:%d"}`, id, p.peer, p.client))
		seeds = append(seeds, fmt.Sprintf(`"127.0.0.1:%d"`, p.gossip))
		nodes = append(nodes, &sharedNode{id: id, dir: dir, binary: filepath.Join(root, "usr/bin/rotunda"), page: freePort(t)})
	}
	for i, n := range nodes {
		for _, id := range []string{n.id, n.id + "-web"} {
			runBinary(t, root, "certs", "node", id, "--region", "eu", "--host", "127.0.0.1", "--dir", dir)
		}
		text := fmt.Sprintf(`id: %[1]s
region: eu
host: 127.0.0.1
data: %[1]s.data
http: {listen: "127.0.0.1:%d", public_url: "https://%[3]s", cert: %[1]s-web.crt, key: %[1]s-web.key}
acme: {hosts: [%[3]s], directory: "%s/dir", roots: roots.crt}
media: {listen: "127.0.0.1:0"}
cascade: {listen: "127.0.0.1:%d"}
gossip: {listen: "127.0.0.1:%d", key_file: gossip.key, label: acme, seeds: [%s]}
log: {listen_peer: "127.0.0.1:%d", listen_client: "127.0.0.1:%d", control: [%s]}
admin: {listen: "127.0.0.1:0"}
tls: {ca: ca.crt, cert: %[1]s.crt, key: %[1]s.key}
tokens: {signing_key: token.key, guests: true}
log_format: json
`, n.id, n.page, publicName, a.server.URL, freePort(t), ports[i].gossip, strings.Join(seeds, ", "), ports[i].peer, ports[i].client, strings.Join(control, ", "))
		server := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.server.Certificate().Raw})
		if err := errorsOf(os.WriteFile(n.path(".yaml"), []byte(text), 0o600), os.WriteFile(filepath.Join(dir, "roots.crt"), server, 0o600)); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if n.kill(); t.Failed() {
				t.Logf("node %s:\n%s", n.id, n.logged())
			}
		})
	}
	return nodes
}

// Three nodes get one certificate for their shared name with one order, although the CA's validation reaches all of them.
// They keep it without the ordering node, the control log and the CA.
func TestSharedName(t *testing.T) {
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	balancer := freePort(t)
	a := startAuthority(t, balancer)
	nodes := configureSharedNodes(t, root, a)
	roundRobin(t, balancer, slices.Clone(nodes))
	for _, n := range nodes {
		n.start(t)
	}
	public := &tls.Config{RootCAs: a.roots, ServerName: publicName}
	issued := nodes[0].await(t, public)
	expectIssued := func(when string, n *sharedNode) {
		t.Helper()
		if !n.await(t, public).Equal(issued) {
			t.Errorf("%s, %s serves another certificate", when, n.id)
		}
	}
	for _, n := range nodes {
		expectIssued("at first", n)
		if n.validations.Load() == 0 { // Pebble validates three times, and requires all three to succeed
			t.Errorf("the CA did not connect to %s", n.id)
		}
	}
	a.server.Close()
	if got := a.orders.Load(); got != 1 {
		t.Errorf("the CA received %d orders, want 1", got)
	}
	checkPublicLinks(t, nodes[0], public)
	checkFileCertificate(t, root, nodes[1])
	checkKeyNotInLog(t, nodes[0])

	for i, n := range nodes {
		if strings.Contains(n.logged(), `"from":"ca"`) {
			nodes[0], nodes[i] = n, nodes[0]
		}
	}
	nodes[0].kill()
	nodes[1].kill()
	if err := os.RemoveAll(nodes[1].path(".data/acme")); err != nil {
		t.Fatal(err)
	}
	nodes[1].start(t)
	expectIssued("without a cache and without the ordering node", nodes[1])
	nodes[1].kill()
	nodes[2].kill()
	nodes[2].start(t)
	expectIssued("after a restart without the control log", nodes[2])
}

// checkPublicLinks checks that a node's previews and API name the public URL.
func checkPublicLinks(t *testing.T, n *sharedNode, config *tls.Config) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}}
	for path, want := range map[string]string{"/": `"https://` + publicName + `/card.png`, "/v1/door": `"publicUrl":"https://` + publicName + `"`} {
		response, err := client.Get(fmt.Sprintf("https://127.0.0.1:%d%s", n.page, path))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		if response.Body.Close(); err != nil || !strings.Contains(string(body), want) {
			t.Errorf("GET %s does not contain %s: %v\n%s", path, want, err, body)
		}
	}
}

// checkFileCertificate checks that a TURN client gets http.cert, and that the node loads a replacement without a signal.
func checkFileCertificate(t *testing.T, root string, n *sharedNode) {
	t.Helper()
	trust := func(dir string) *tls.Config {
		text, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
		config := &tls.Config{RootCAs: x509.NewCertPool(), NextProtos: []string{"stun.turn"}}
		if err != nil || !config.RootCAs.AppendCertsFromPEM(text) {
			t.Fatalf("cannot read the CA in %s: %v", dir, err)
		}
		return config
	}
	n.await(t, trust(n.dir))
	next := t.TempDir()
	runBinary(t, root, "certs", "init", "--dir", next)
	runBinary(t, root, "certs", "node", "web", "--region", "eu", "--host", "127.0.0.1", "--dir", next)
	if err := os.Rename(filepath.Join(next, "web.crt"), n.path("-web.crt")); err != nil {
		t.Fatal(err)
	}
	n.await(t, trust(n.dir)) // the key is still the old one
	if err := os.Rename(filepath.Join(next, "web.key"), n.path("-web.key")); err != nil {
		t.Fatal(err)
	}
	n.await(t, trust(next))
}

// checkKeyNotInLog checks that no file of the node's control log contains the shared private key.
func checkKeyNotInLog(t *testing.T, n *sharedNode) {
	t.Helper()
	cached, err := filepath.Glob(n.path(".data/acme/*/" + publicName))
	if err != nil || len(cached) != 1 {
		t.Fatalf("cached certificates: %q, %v", cached, err)
	}
	bundle, err := os.ReadFile(cached[0])
	key, _ := pem.Decode(bundle)
	if err != nil || key == nil {
		t.Fatalf("cannot read the cached key: %v", err)
	}
	firstLine := bytes.Split(bundle, []byte("\n"))[1]
	err = filepath.WalkDir(n.path(".data/log"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if data, _ := os.ReadFile(path); bytes.Contains(data, key.Bytes) || bytes.Contains(data, firstLine) { // etcd may remove a file meanwhile
			t.Errorf("%s contains the private key", path)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
