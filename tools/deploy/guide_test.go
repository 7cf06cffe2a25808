package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
	"github.com/miekg/dns"
)

// guideHosts maps the host names in docs/operate/cluster.md to their IP addresses.
var guideHosts = map[string]string{
	"fra-1.example.org": "203.0.113.10", "iad-1.example.org": "198.51.100.20", "sin-1.example.org": "192.0.2.30",
	"live.example.org": "198.51.100.20",
}

// letsEncrypt is the host name of the default ACME CA.
const letsEncrypt = "acme-v02.api.letsencrypt.org"

// serveNames runs a name server for guideHosts, and returns its address.
func serveNames(t *testing.T, address string) string {
	t.Helper()
	names, err := net.ListenPacket("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", names.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	answer := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		a := new(dns.Msg).SetReply(q)
		if address, ok := guideHosts[strings.TrimSuffix(q.Question[0].Name, ".")]; ok && q.Question[0].Qtype == dns.TypeA {
			a.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(address)}}
		}
		_ = w.WriteMsg(a) // fails only if the client is gone
	})
	for _, s := range []*dns.Server{{PacketConn: names, Handler: answer}, {Listener: tcp, Handler: answer}} {
		go func() { _ = s.ActivateAndServe() }() // ends with the process
	}
	return tcp.Addr().String()
}

// serveACME runs Pebble, the Let's Encrypt test server, on this process's address and under the real server's host
// name. It writes the root certificates of the server and of its CA to roots.crt in folder.
func serveACME(t *testing.T, folder string) {
	t.Helper()
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	names := serveNames(t, "127.0.0.1:0")
	quiet := log.New(io.Discard, "", 0)
	store := db.NewMemoryStore()
	signer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {Description: "default", ValidityPeriod: 90 * 24 * 3600}})
	front := wfe.New(quiet, store, va.New(quiet, 80, 443, true, names, store), signer, []string{"example.org"}, true, false, 1, 1)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{letsEncrypt}, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", gateway+":443", &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
	if err != nil {
		t.Fatal(err)
	}
	handler := front.Handler()
	go func() {
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/directory" {
				q.URL.Path = "/dir"
			}
			handler.ServeHTTP(w, q)
		}))
	}()
	pems := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), signer.GetRootCert(0).PEM()...)
	if err := os.WriteFile(filepath.Join(folder, "roots.crt"), pems, 0o644); err != nil {
		t.Fatal(err)
	}
}

// guide holds the code blocks of documentation pages, keyed by their first line. A block is removed when it is run, and
// any block that remains fails the test.
type guide struct {
	t      *testing.T
	blocks map[string]string
	room   string // ID of the room that the test created, which replaces the documented one
}

// readGuide returns the code blocks of the setup pages, which TestGuide runs, and those for resizing, which TestAMeshGrows runs.
func readGuide(t *testing.T) (guide, grows *guide) {
	t.Helper()
	read := func(pages ...string) string {
		var all []string
		for _, page := range pages {
			text, err := os.ReadFile(filepath.Join(repository, "docs", page))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, strings.Split(string(text), "\n## Reverse proxies\n")[0]) // TestReverseProxies in tools/e2e runs that section
		}
		return strings.Join(all, "\n")
	}
	setup := read("operate/cluster.md", "operate/manual-setup.md", "operate/sign-in.md", "operate/networks.md", "operate/external-etcd.md", "develop/webhooks.md")
	_, resize, _ := strings.Cut(read("operate/manual-setup.md"), "\n## Resize the log\n")
	return parseGuide(t, strings.Replace(setup, resize, "", 1)), parseGuide(t, resize)
}

func parseGuide(t *testing.T, page string) *guide {
	t.Helper()
	g := &guide{t: t, blocks: map[string]string{}}
	for _, m := range codeBlock.FindAllStringSubmatch(page, -1) {
		language, block := m[1], m[2]
		if language != "" && language != "yaml" {
			continue
		}
		begin, _, _ := strings.Cut(block, "\n")
		if g.blocks[begin] != "" {
			t.Fatalf("two code blocks in the guide start with %q", begin)
		}
		g.blocks[begin] = block
	}
	return g
}

// done fails the test for each code block that was not run.
func (g *guide) done() {
	g.t.Helper()
	for begin := range g.blocks {
		g.t.Errorf("the code block that starts with %q was not run", begin)
	}
}

// take removes and returns the only code block that starts with begin.
func (g *guide) take(begin string) string {
	g.t.Helper()
	for first, block := range g.blocks {
		if strings.HasPrefix(first, begin) {
			delete(g.blocks, first)
			return block
		}
	}
	g.t.Fatalf("the guide has no code block that starts with %q", begin)
	return ""
}

// codeBlock matches the language and the content of a fenced code block.
var codeBlock = regexp.MustCompile("(?ms)^```([a-z]*)\n(.*?)^```$")

var (
	numbers = regexp.MustCompile(`\d+(\.\d+)*`)
	rooms   = regexp.MustCompile(`/r/([0-9a-z]{12})`)
	commits = regexp.MustCompile(`(\d)\+\w+`)
	blanks  = regexp.MustCompile(`[ \t]+`)
)

// normalize normalizes the parts of the output that vary between runs: numbers, IDs, the version and column widths.
func normalize(s string) string {
	s = rooms.ReplaceAllString(commits.ReplaceAllString(s, "$1"), "/r/ROOM")
	s = blanks.ReplaceAllString(numbers.ReplaceAllString(s, "0"), " ")
	return strings.TrimSpace(strings.ReplaceAll(s, " \n", "\n")) // an empty last column leaves padding
}

// step is a command or comment in a code block, with its documented output.
type step struct{ line, says string }

func steps(block string) (all []step) {
	for line := range strings.Lines(block) {
		first, _, _ := strings.Cut(line, " ")
		if len(all) == 0 || first == "rotunda" || first == "systemctl" || first == "#" {
			all = append(all, step{line: strings.TrimSpace(line)})
		} else {
			all[len(all)-1].says += line
		}
	}
	return all
}

// run runs the commands of a code block on a machine, and compares their output with the documented output, if any.
func (g *guide) run(m machine, folder, begin string) {
	g.t.Helper()
	for _, s := range steps(g.take(begin)) {
		command, want := s.line, s.says
		if g.room != "" {
			command = regexp.MustCompile(`(/r/|trace )[0-9a-z]{12}`).ReplaceAllString(command, "${1}"+g.room)
		}
		var got string
		if strings.Contains(command, "rotunda speak ") { // keep the speaker running for the commands that follow
			got = m.startCommand(folder, "env "+command)
			if found := rooms.FindStringSubmatch(got); found != nil {
				g.room = found[1]
			}
		} else {
			got = m.mustRun(folder, command)
		}
		if command == "rotunda members" && want != "" {
			got = m.awaitOutput(folder, command, want)
		}
		if want != "" && normalize(got) != normalize(want) {
			g.t.Errorf("%s: %s\ngot:\n%s\nwant, as documented:\n%s", m.name, command, got, want)
		}
	}
}

// inviteHost creates a link for hosting on one machine, and revokes it on another.
func (g *guide) inviteHost(first, second machine) {
	g.t.Helper()
	block := steps(g.take("rotunda invite --host"))
	first.mustRun("/", block[0].line)
	second.mustRun("/", block[2].line)
	if list := second.mustRun("/", block[1].line); !strings.Contains(list, "revoked") {
		g.t.Errorf("the link is not revoked:\n%s", list)
	}
}

// awaitOutput repeats a command for up to a minute until it prints want, and returns its last output. Gossip takes a few
// seconds to spread the health of nodes that have just started.
func (m machine) awaitOutput(folder, command, want string) string {
	poll := time.NewTicker(200 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(time.Minute); ; <-poll.C {
		if got := m.mustRun(folder, command); normalize(got) == normalize(want) || time.Now().After(deadline) {
			return got
		}
	}
}

// configFor adapts the first node's configuration to another node by replacing the ID, region, host and names.
func configFor(config, id, region string) string {
	var out strings.Builder
	for line := range strings.Lines(config) {
		switch key, _, _ := strings.Cut(line, ":"); key {
		case "id", "region", "host", "http", "acme", "tls":
			line = strings.NewReplacer("fra-1", id, "eu-central", region, guideHosts["fra-1.example.org"], guideHosts[id+".example.org"]).Replace(line)
		}
		out.WriteString(line)
	}
	return out.String()
}

// withKeys returns config with each top-level key that the code block sets replaced by the block's version.
func withKeys(config, block string) string {
	for _, key := range regexp.MustCompile(`(?m)^\w+`).FindAllString(block, -1) {
		config = withoutKey(config, key)
	}
	return config + block
}

func withoutKey(config, key string) string {
	return regexp.MustCompile(`(?m)^`+key+`:.*\n(?:\s.*\n)*`).ReplaceAllString(config, "")
}

// TestGuide runs the code blocks of docs/operate/manual-setup.md and the related pages unchanged. The simulated machines
// have the documented addresses and host names, and get their web certificates from a local stand-in for the default
// ACME CA.
func TestGuide(t *testing.T) {
	if !runIsolated(t) {
		return
	}
	n := newNetwork(t)
	serveACME(t, n.folder)
	n.environ = append(n.environ, "SSL_CERT_FILE=/etc/roots.crt")
	n.hosts += gateway + " " + letsEncrypt + "\n127.0.0.1 etcd-1.example.org etcd-2.example.org etcd-3.example.org\n" // no etcd listens there
	for name, address := range guideHosts {
		n.hosts += address + " " + name + "\n"
	}
	desk := n.start("desk", "198.51.100.99")
	fra, iad, sin := n.start("fra-1", "203.0.113.10"), n.start("iad-1", "198.51.100.20"), n.start("sin-1", "192.0.2.30")
	sin.mustRun("/", "ip link set eth0 mtu 1280") // the MTU of WireGuard or Tailscale; links, media and pages must work with it
	g, _ := readGuide(t)

	g.run(desk, "/root", "rotunda certs init")
	config := g.take("id: fra-1")
	n.write(desk, "/root/certs/node.yaml", config)
	for m, text := range map[machine]string{fra: config, iad: configFor(config, "iad-1", "us-east")} {
		m.copyKeys(desk, text)
	}
	join := desk.startCommand("/root", strings.TrimSpace(g.take("rotunda certs join-token")))
	sin.mustRun("/", join)

	for _, m := range []machine{fra, iad, sin} {
		m.install()
	}
	g.run(fra, "/", "rotunda node --config")
	for _, m := range []machine{fra, iad, sin} {
		m.startService()
	}
	for _, m := range []machine{fra, iad, sin} {
		m.waitHealthy()
	}
	g.run(fra, "/", "rotunda health --ready")
	g.run(desk, "/root", "rotunda token")
	g.inviteHost(fra, iad)
	g.run(fra, "/", "ROTUNDA_TOKEN=")
	g.run(sin, "/", "rotunda drain --self")

	check := func(m machine, want string, text string) {
		t.Helper()
		n.write(m, "/etc/rotunda/other.yaml", text)
		if got := m.mustRun("/", "rotunda node --check --config /etc/rotunda/other.yaml"); !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want it to contain %q", text, got, want)
		}
	}
	check(fra, "good", withKeys(config, g.take(`http: {listen: ":8443"`))) // first, because the next prefix matches it too
	check(fra, "page at https://fra-1.example.org", withKeys(config, g.take("http: {listen")))
	fra.mustRun("/etc/rotunda", "umask 077; echo secret >turn.secret; cp ca.crt etcd-ca.crt; cp fra-1.crt etcd-client.crt; cp fra-1.key etcd-client.key")
	check(fra, "good", withKeys(config, g.take("turn:")))
	check(fra, "good", withKeys(config, g.take("log:")))
	fra.mustRun("/etc/rotunda", "umask 077; rotunda keygen webhook")
	check(fra, "good", withKeys(config, g.take("webhooks:")))

	// Restart the drained node with the documented configuration for a mesh without domain names.
	named := sin.mustRun("/", "cat /etc/rotunda/node.yaml")
	n.write(sin, "/etc/rotunda/node.yaml", withKeys(withoutKey(configFor(config, "sin-1", "ap-southeast"), "acme"), "http: {listen: \":8080\"}\n"))
	sin.startService()
	sin.waitHealthy()
	if said := fra.mustRun("/", "rotunda members"); !strings.Contains(said, "http://192.0.2.30:8080") {
		t.Errorf("without domain names, the node's URL is missing from:\n%s\nits previous configuration was\n%s", said, named)
	}
	g.done()
}
