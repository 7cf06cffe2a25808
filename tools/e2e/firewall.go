package e2e

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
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

// Chromium ignores ICE candidates on port 443 of a private address, so the node uses an address from a documentation
// range.
const (
	PublicAddress = "203.0.113.10"
	PublicName    = "node.example.org" // only the proxy resolves it
	ProxyAddress  = PublicAddress + ":3128"
	// managementAddress is on a second link that has no firewall. The test uses it for the API and for metrics. The node
	// never offers it as an ICE candidate.
	ManagementAddress = "10.78.0.2"
)

// NetHost is a network namespace and a directory in which a test runs servers.
type NetHost struct {
	T       *testing.T
	Network Namespace
	Dir     string
	Output  *Lines
}

func NewNetHost(t *testing.T) *NetHost {
	t.Helper()
	return newHostIn(t, NewNamespace(t))
}

func newHostIn(t *testing.T, network Namespace) *NetHost {
	s := &NetHost{T: t, Network: network, Dir: t.TempDir(), Output: &Lines{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the servers' output:\n%s", s.Output.Tail(4000))
		}
	})
	return s
}

// MakeKeys writes the keys that the nodes of a mesh share.
func (s *NetHost) MakeKeys() {
	s.T.Helper()
	s.Run(BuiltBinary(s.T), "certs", "init", "--dir", ".")
	s.Run(BuiltBinary(s.T), "keygen", "token")
	s.Run(BuiltBinary(s.T), "keygen", "gossip")
}

func (s *NetHost) Write(name, content string) (path string) {
	s.T.Helper()
	path = filepath.Join(s.Dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.T.Fatal(err)
	}
	return path
}

// Command returns a command that runs in the host's namespace and directory.
func (s *NetHost) Command(args ...string) *exec.Cmd {
	c := s.Network.command(args...)
	c.Dir = s.Dir
	c.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROTUNDA_") }) // a node reads these as configuration
	c.Env = append(c.Env, "PATH="+os.Getenv("PATH")+":/usr/sbin", "HOME="+s.Dir)
	return c
}

func (s *NetHost) Run(args ...string) (output string) {
	s.T.Helper()
	out, err := s.Command(args...).CombinedOutput()
	if err != nil {
		s.T.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

// Start runs a process in the host's namespace until stop is called or the test ends.
func (s *NetHost) Start(args ...string) (stop func()) {
	s.T.Helper()
	c := s.Command(args...)
	c.Stdout, c.Stderr = s.Output, s.Output
	if err := c.Start(); err != nil {
		s.T.Fatal(err)
	}
	stop = func() {
		_ = c.Process.Signal(syscall.SIGINT)
		_ = c.Wait()
	}
	s.T.Cleanup(stop)
	return stop
}

// Firewalled is a host that runs one node behind a firewall. Clients in the test's namespace can reach only one TCP
// port of the node's public address.
type Firewalled struct{ *NetHost }

// BehindFirewall makes the namespace, the firewall and the node's keys.
func BehindFirewall(t *testing.T, openPort int) *Firewalled {
	t.Helper()
	f := &Firewalled{NewNetHost(t)}
	here := OwnNamespace(t)
	for _, link := range []struct{ name, near, far string }{{"wan", "203.0.113.1", PublicAddress}, {"management", "10.78.0.1", ManagementAddress}} {
		here.IP(fmt.Sprintf("link add %[1]s type veth peer name %[1]s netns %s", link.name, f.Network.PID))
		here.IP(fmt.Sprintf("addr add %s/24 dev %s", link.near, link.name))
		here.IP("link set " + link.name + " addrgenmode none up")
		f.Network.IP(fmt.Sprintf("addr add %s/24 dev %s", link.far, link.name))
		f.Network.IP("link set " + link.name + " up")
	}
	f.Network.IP("route add default via 203.0.113.1")
	f.Run("nft", fmt.Sprintf(`add table inet wall; add chain inet wall in { type filter hook input priority 0; };
		add rule inet wall in iifname wan tcp dport %d accept; add rule inet wall in iifname wan drop`, openPort))
	f.MakeKeys()
	f.Run(BuiltBinary(t), "certs", "node", "one", "--dir", ".", "--region", "here", "--host", PublicAddress)
	f.installWebCertificate()
	return f
}

// installWebCertificate writes the web certificate, and makes the test and its terminal clients trust it.
func (f *Firewalled) installWebCertificate() {
	f.T.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		f.T.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: PublicName}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		DNSNames: []string{PublicName}, IPAddresses: []net.IP{net.ParseIP(PublicAddress), net.ParseIP(ManagementAddress)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		f.T.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		f.T.Fatal(err)
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	f.Write("web.key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	f.T.Setenv("SSL_CERT_FILE", f.Write("web.crt", string(certificate)))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	http.DefaultClient.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	f.T.Cleanup(func() { http.DefaultClient.Transport = nil })
}

// StartNode appends settings to the node's configuration, validates it, starts the node and waits until it is ready.
func (f *Firewalled) StartNode(settings string) {
	f.T.Helper()
	config := f.Write("node.yaml", fmt.Sprintf(`id: one
region: here
host: %s
data: data
admin: {listen: '%s:9090'}
gossip: {key_file: gossip.key, label: firewalled}
tls: {ca: ca.crt, cert: one.crt, key: one.key}
tokens: {signing_key: token.key, guests: true, create_rooms: everyone}
%s
`, PublicAddress, ManagementAddress, settings))
	f.Run(BuiltBinary(f.T), "node", "--config", config, "--check")
	f.Start(BuiltBinary(f.T), "node", "--config", config)
	Until(f.T, "the node is ready", func() bool { return Answers(f.T.Context(), "http://"+ManagementAddress+":9090/readyz") })
}

// StartSquid runs a forward proxy that allows requests to the node's name and to nothing else.
func (f *Firewalled) StartSquid(rules string) {
	f.T.Helper()
	config := f.Write("squid.conf", fmt.Sprintf(`http_port %s
hosts_file %s
dns_nameservers 127.0.0.1
visible_hostname proxy.example.org
acl node dstdomain -n %s
%s
http_access allow node
http_access deny all
cache deny all
cache_mem 0
access_log none
cache_log /dev/null
pid_filename none
netdb_filename none
pinger_enable off
shutdown_lifetime 0 seconds
`, ProxyAddress, f.Write("hosts", PublicAddress+" "+PublicName+"\n"), PublicName, rules))
	f.Start("unshare", "--map-user=1000", "--map-group=1000", "squid", "-N", "-d1", "-f", config) // squid refuses to run as root
	Until(f.T, "squid listens", func() bool {
		c, err := net.DialTimeout("tcp", ProxyAddress, time.Second)
		return err == nil && c.Close() == nil
	})
}

// Sessions returns the number of connected sessions that use a transport.
func (f *Firewalled) Sessions(transport string) int {
	f.T.Helper()
	return int(Scraped(f.T, ManagementAddress+":9090", fmt.Sprintf("rotunda_sessions{transport=%q}", transport)))
}

// WaitForSessions waits until there are exactly n WebRTC sessions, and all of them use the transport.
func (f *Firewalled) WaitForSessions(n int, transport string) {
	f.T.Helper()
	Until(f.T, fmt.Sprintf("%d sessions, all over %s", n, transport), func() bool {
		return f.Sessions(transport) == n && f.Sessions("udp")+f.Sessions("tcp")+f.Sessions("turn") == n
	})
}

// NetworksSnippet returns the code block of a language in docs/operate/networks.md.
func NetworksSnippet(t *testing.T, language string) string {
	t.Helper()
	return snippetOf(t, "networks.md", language)
}

// CDNSnippet returns the code block of a language in docs/operate/large-event.md.
func CDNSnippet(t *testing.T, language string) string {
	t.Helper()
	return snippetOf(t, "large-event.md", language)
}

// snippetOf returns the first code block of a language in a page of docs/operate.
func snippetOf(t *testing.T, name, language string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(Root(t), "docs", "operate", name))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
	snippet, _, ok := strings.Cut(rest, "```")
	if !ok {
		t.Fatalf("docs/operate/%s has no %s block", name, language)
	}
	return snippet
}
