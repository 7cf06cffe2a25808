package main

import (
	"context"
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

// inGuide are the machines of docs/operate/cluster.md, by the names of their pages.
var inGuide = map[string]string{"fra-1.example.org": "203.0.113.10", "iad-1.example.org": "198.51.100.20", "sin-1.example.org": "192.0.2.30"}

// letsEncrypt is the host name of the default ACME CA.
const letsEncrypt = "acme-v02.api.letsencrypt.org"

// serveACME runs the Let's Encrypt test server on this process's address, under the real server's name. It writes the
// roots for the server and for the certificates that it issues to roots.crt in folder.
func serveACME(t *testing.T, folder string) {
	t.Helper()
	t.Setenv("PEBBLE_VA_NOSLEEP", "1")
	t.Setenv("PEBBLE_WFE_NONCEREJECT", "0")
	names, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", names.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	answer := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		a := new(dns.Msg).SetReply(q)
		if address, ok := inGuide[strings.TrimSuffix(q.Question[0].Name, ".")]; ok && q.Question[0].Qtype == dns.TypeA {
			a.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(address)}}
		}
		_ = w.WriteMsg(a) // fails only if the client is gone
	})
	for _, s := range []*dns.Server{{PacketConn: names, Handler: answer}, {Listener: tcp, Handler: answer}} {
		go func() { _ = s.ActivateAndServe() }() // ends with the process
	}
	quiet := log.New(io.Discard, "", 0)
	store := db.NewMemoryStore()
	signer := ca.New(quiet, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": {Description: "default", ValidityPeriod: 90 * 24 * 3600}})
	front := wfe.New(quiet, store, va.New(quiet, 80, 443, true, tcp.Addr().String(), store), signer, []string{"example.org"}, true, false, 1, 1)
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
			if id, ok := strings.CutPrefix(q.URL.Path, "/my-order/"); ok {
				awaitOrder(q.Context(), store, id)
			}
			handler.ServeHTTP(w, q)
		}))
	}()
	pems := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), signer.GetRootCert(0).PEM()...)
	if err := os.WriteFile(filepath.Join(folder, "roots.crt"), pems, 0o644); err != nil {
		t.Fatal(err)
	}
}

// awaitOrder returns when Pebble is not issuing the order's certificate. Pebble's handler for orders takes the order's
// read lock twice, and deadlocks if the issuer asks for the write lock in between.
func awaitOrder(ctx context.Context, store *db.MemoryStore, id string) {
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for ctx.Err() == nil {
		if order := store.GetOrderByID(id); order == nil || order.Status != "processing" {
			return
		}
		<-poll.C
	}
}

// guide is what docs/operate/cluster.md has in its grey boxes, by how each begins. What has been run is taken out: a box that nobody runs fails the test.
type guide struct {
	t     *testing.T
	boxes map[string]string
	room  string // ID of the room that the test created, which replaces the documented one
}

// readGuide returns the code blocks of the setup pages, which TestGuide runs, and those of the resizing page, which TestAMeshGrows runs.
func readGuide(t *testing.T) (guide, grows *guide) {
	t.Helper()
	read := func(pages ...string) string {
		var all []string
		for _, page := range pages {
			text, err := os.ReadFile(filepath.Join(repository, "docs", page))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, string(text))
		}
		return strings.Join(all, "\n")
	}
	setup := read("operate/cluster.md", "operate/sign-in.md", "operate/restrictive-networks.md", "operate/external-etcd.md", "develop/webhooks.md")
	return boxesOf(t, setup), boxesOf(t, read("operate/resize.md"))
}

func boxesOf(t *testing.T, page string) *guide {
	t.Helper()
	g := &guide{t: t, boxes: map[string]string{}}
	for _, m := range greyBox.FindAllStringSubmatch(page, -1) {
		begin, _, _ := strings.Cut(m[1], "\n")
		if g.boxes[begin] != "" {
			t.Fatalf("two boxes of the guide begin with %q", begin)
		}
		g.boxes[begin] = m[1]
	}
	return g
}

// done fails the test for each code block that was not run.
func (g *guide) done() {
	g.t.Helper()
	for begin := range g.boxes {
		g.t.Errorf("nobody has run the box of the guide that begins with %q", begin)
	}
}

// take returns the only code block that starts with begin.
func (g *guide) take(begin string) string {
	g.t.Helper()
	for first, box := range g.boxes {
		if strings.HasPrefix(first, begin) {
			delete(g.boxes, first)
			return box
		}
	}
	g.t.Fatalf("the guide has no box that begins with %q", begin)
	return ""
}

// greyBox matches a fenced code block.
var greyBox = regexp.MustCompile("(?ms)^```(?:yaml)?\n(.*?)^```$")

var (
	figures = regexp.MustCompile(`\d+(\.\d+)*`)
	rooms   = regexp.MustCompile(`/r/([0-9a-z]{12})`)
	blanks  = regexp.MustCompile(`[ \t]+`)
)

// alike normalizes the parts of the output that vary between runs: numbers, IDs, the version and column widths.
func alike(s string) string {
	s = rooms.ReplaceAllString(strings.ReplaceAll(s, "test", "1.0.0"), "/r/ROOM")
	return strings.TrimSpace(blanks.ReplaceAllString(figures.ReplaceAllString(s, "0"), " "))
}

// step is a command or comment in a code block, with its documented output.
type step struct{ line, says string }

func steps(box string) (all []step) {
	for line := range strings.Lines(box) {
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
		if strings.HasPrefix(command, "rotunda speak ") { // the others listen meanwhile
			got = m.running(folder, command)
			if found := rooms.FindStringSubmatch(got); found != nil {
				g.room = found[1]
			}
		} else {
			got = m.ok(folder, command)
		}
		if want != "" && alike(got) != alike(want) {
			g.t.Errorf("%s: %s\nsays\n%s\nand the guide\n%s", m.name, command, got, want)
		}
	}
}

// of adapts the first node's configuration to another node by replacing the ID, region, host and names.
func of(config, id, region string) string {
	var out strings.Builder
	for line := range strings.Lines(config) {
		switch key, _, _ := strings.Cut(line, ":"); key {
		case "id", "region", "host", "http", "acme", "tls":
			line = strings.NewReplacer("fra-1", id, "eu-central", region, inGuide["fra-1.example.org"], inGuide[id+".example.org"]).Replace(line)
		}
		out.WriteString(line)
	}
	return out.String()
}

// with returns config with its keys replaced by those in a code block.
func with(config, box string) string {
	for _, key := range regexp.MustCompile(`(?m)^\w+`).FindAllString(box, -1) {
		config = without(config, key)
	}
	return config + box
}

func without(config, key string) string {
	return regexp.MustCompile(`(?m)^`+key+`:.*\n(?:\s.*\n)*`).ReplaceAllString(config, "")
}

// TestGuide does what docs/operate/cluster.md says: its grey boxes run as they stand, on machines with the addresses and names that it has, which get their pages'
// certificates from the authority that is the default.
func TestGuide(t *testing.T) {
	if !alone(t) {
		return
	}
	n := newNetwork(t)
	serveACME(t, n.folder)
	n.environ = append(n.environ, "SSL_CERT_FILE=/etc/roots.crt")
	n.hosts += gateway + " " + letsEncrypt + "\n127.0.0.1 etcd-1.example.org etcd-2.example.org etcd-3.example.org\n" // where there is no etcd
	for name, address := range inGuide {
		n.hosts += address + " " + name + "\n"
	}
	desk := n.start("desk", "198.51.100.99")
	fra, iad, sin := n.start("fra-1", "203.0.113.10"), n.start("iad-1", "198.51.100.20"), n.start("sin-1", "192.0.2.30")
	sin.ok("/", "ip link set eth0 mtu 1280") // as behind WireGuard or Tailscale: links, media and pages go through it
	g, _ := readGuide(t)

	g.run(desk, "/root", "rotunda certs init")
	config := g.take("id: fra-1")
	n.write(desk, "/root/certs/node.yaml", config)
	for m, text := range map[machine]string{fra: config, iad: of(config, "iad-1", "us-east")} {
		m.equip(desk, text)
	}
	join := desk.running("/root", strings.TrimSpace(g.take("rotunda certs join-token")))
	sin.ok("/", join)

	for _, m := range []machine{fra, iad, sin} {
		m.install()
	}
	g.run(fra, "/", "rotunda node --config")
	for _, m := range []machine{fra, iad, sin} {
		m.serve()
	}
	for _, m := range []machine{fra, iad, sin} {
		m.well()
	}
	g.run(fra, "/", "rotunda health --ready")
	g.run(desk, "/root", "rotunda token")
	g.run(fra, "/", "rotunda speak")
	g.run(sin, "/", "rotunda drain --self")

	check := func(m machine, want string, text string) {
		t.Helper()
		n.write(m, "/etc/rotunda/other.yaml", text)
		if got := m.ok("/", "rotunda node --check --config /etc/rotunda/other.yaml"); !strings.Contains(got, want) {
			t.Errorf("%s\nsays %s, want %s", text, got, want)
		}
	}
	check(fra, "page at https://fra-1.example.org", with(config, g.take("http: {listen")))
	fra.ok("/etc/rotunda", "umask 077; echo secret >turn.secret; cp ca.crt etcd-ca.crt; cp fra-1.crt etcd-client.crt; cp fra-1.key etcd-client.key")
	check(fra, "good", with(config, g.take("turn:")))
	check(fra, "good", with(config, g.take("log:")))
	fra.ok("/etc/rotunda", "umask 077; rotunda keygen webhook")
	check(fra, "good", with(config, g.take("webhooks:")))

	// Without names, as the page says it: the node that was taken out comes back so.
	named := sin.ok("/", "cat /etc/rotunda/node.yaml")
	n.write(sin, "/etc/rotunda/node.yaml", with(without(of(config, "sin-1", "ap-southeast"), "acme"), "http: {listen: \":8080\"}\n"))
	sin.serve()
	sin.well()
	if said := fra.ok("/", "rotunda members"); !strings.Contains(said, "http://192.0.2.30:8080") {
		t.Errorf("without names: %s\nits own file was\n%s", said, named)
	}
	g.done()
}

// TestReadme does what README says of one node on a real machine.
func TestReadme(t *testing.T) {
	if !alone(t) {
		return
	}
	n := newNetwork(t)
	inGuide["fra1.example.org"] = "192.0.2.7"
	serveACME(t, n.folder)
	n.environ = append(n.environ, "SSL_CERT_FILE=/etc/roots.crt")
	n.hosts += gateway + " " + letsEncrypt + "\n192.0.2.7 fra1.example.org\n"
	m := n.start("fra-1", "192.0.2.7")
	page, err := os.ReadFile(filepath.Join(repository, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## One node on a real machine\n")
	boxes := greyBox.FindAllStringSubmatch(section, 2)
	if len(boxes) != 2 {
		t.Fatalf("%d boxes", len(boxes))
	}
	m.ok("/root", "mkdir mesh")
	n.write(m, "/root/mesh/rotunda.yaml", boxes[1][1])
	lines := strings.Split(strings.TrimSpace(boxes[0][1]), "\n")
	for _, line := range lines[:len(lines)-1] {
		m.ok("/root/mesh", line)
	}
	m.begin("/root/mesh", lines[len(lines)-1])
	m.well()
	if said := m.running("/", "rotunda speak https://fra1.example.org --tone 440"); !strings.HasPrefix(said, "https://fra1.example.org/r/") {
		t.Errorf("a room there: %s", said)
	}
}
