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
	publicAddress = "203.0.113.10"
	publicName    = "node.example.org" // only the proxy resolves it
	proxyAddress  = publicAddress + ":3128"
	// managementAddress is on a second link that has no firewall. The test uses it for the API and for metrics. The node
	// never offers it as an ICE candidate.
	managementAddress = "10.78.0.2"
)

// netHost is a network namespace and a directory in which a test runs servers.
type netHost struct {
	t       *testing.T
	network namespace
	dir     string
	output  *lines
}

func newNetHost(t *testing.T) *netHost {
	t.Helper()
	s := &netHost{t: t, network: newNamespace(t), dir: t.TempDir(), output: &lines{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the servers' output:\n%s", s.output.tail(4000))
		}
	})
	return s
}

// makeKeys writes the keys that the nodes of a mesh share.
func (s *netHost) makeKeys() {
	s.t.Helper()
	s.run(builtBinary(s.t), "certs", "init", "--dir", ".")
	s.run(builtBinary(s.t), "keygen", "token")
	s.run(builtBinary(s.t), "keygen", "gossip")
}

func (s *netHost) write(name, content string) (path string) {
	s.t.Helper()
	path = filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// command returns a command that runs in the host's namespace and directory.
func (s *netHost) command(args ...string) *exec.Cmd {
	c := s.network.command(args...)
	c.Dir = s.dir
	c.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROTUNDA_") }) // a node reads these as configuration
	c.Env = append(c.Env, "PATH="+os.Getenv("PATH")+":/usr/sbin", "HOME="+s.dir)
	return c
}

func (s *netHost) run(args ...string) (output string) {
	s.t.Helper()
	out, err := s.command(args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

// start runs a process in the host's namespace until stop is called or the test ends.
func (s *netHost) start(args ...string) (stop func()) {
	s.t.Helper()
	c := s.command(args...)
	c.Stdout, c.Stderr = s.output, s.output
	if err := c.Start(); err != nil {
		s.t.Fatal(err)
	}
	stop = func() {
		_ = c.Process.Signal(syscall.SIGINT)
		_ = c.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// firewalled is a host that runs one node behind a firewall. Clients in the test's namespace can reach only one TCP
// port of the node's public address.
type firewalled struct{ *netHost }

// behindFirewall makes the namespace, the firewall and the node's keys.
func behindFirewall(t *testing.T, openPort int) *firewalled {
	t.Helper()
	f := &firewalled{newNetHost(t)}
	here := namespace{t, fmt.Sprint(os.Getpid())}
	for _, link := range []struct{ name, near, far string }{{"wan", "203.0.113.1", publicAddress}, {"management", "10.78.0.1", managementAddress}} {
		here.ip(fmt.Sprintf("link add %[1]s type veth peer name %[1]s netns %s", link.name, f.network.pid))
		here.ip(fmt.Sprintf("addr add %s/24 dev %s", link.near, link.name))
		here.ip("link set " + link.name + " addrgenmode none up")
		f.network.ip(fmt.Sprintf("addr add %s/24 dev %s", link.far, link.name))
		f.network.ip("link set " + link.name + " up")
	}
	f.network.ip("route add default via 203.0.113.1")
	f.run("nft", fmt.Sprintf(`add table inet wall; add chain inet wall in { type filter hook input priority 0; };
		add rule inet wall in iifname wan tcp dport %d accept; add rule inet wall in iifname wan drop`, openPort))
	f.makeKeys()
	f.run(builtBinary(t), "certs", "node", "one", "--dir", ".", "--region", "here", "--host", publicAddress)
	f.installWebCertificate()
	return f
}

// installWebCertificate writes the web certificate, and makes the test and its terminal clients trust it.
func (f *firewalled) installWebCertificate() {
	f.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		f.t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: publicName}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		DNSNames: []string{publicName}, IPAddresses: []net.IP{net.ParseIP(publicAddress), net.ParseIP(managementAddress)},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		f.t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		f.t.Fatal(err)
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	f.write("web.key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	f.t.Setenv("SSL_CERT_FILE", f.write("web.crt", string(certificate)))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	http.DefaultClient.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	f.t.Cleanup(func() { http.DefaultClient.Transport = nil })
}

// startNode appends settings to the node's configuration, validates it, starts the node and waits until it is ready.
func (f *firewalled) startNode(settings string) {
	f.t.Helper()
	config := f.write("node.yaml", fmt.Sprintf(`id: one
region: here
host: %s
data: data
admin: {listen: '%s:9090'}
gossip: {key_file: gossip.key, label: firewalled}
tls: {ca: ca.crt, cert: one.crt, key: one.key}
tokens: {signing_key: token.key, guests: true}
%s
`, publicAddress, managementAddress, settings))
	f.run(builtBinary(f.t), "node", "--config", config, "--check")
	f.start(builtBinary(f.t), "node", "--config", config)
	until(f.t, "the node is ready", func() bool { return answers(f.t.Context(), "http://"+managementAddress+":9090/readyz") })
}

// startSquid runs a forward proxy that allows requests to the node's name and to nothing else.
func (f *firewalled) startSquid(rules string) {
	f.t.Helper()
	config := f.write("squid.conf", fmt.Sprintf(`http_port %s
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
`, proxyAddress, f.write("hosts", publicAddress+" "+publicName+"\n"), publicName, rules))
	f.start("unshare", "--map-user=1000", "--map-group=1000", "squid", "-N", "-d1", "-f", config) // squid refuses to run as root
	until(f.t, "squid listens", func() bool {
		c, err := net.DialTimeout("tcp", proxyAddress, time.Second)
		return err == nil && c.Close() == nil
	})
}

// sessions returns the number of connected sessions that use a transport.
func (f *firewalled) sessions(transport string) int {
	f.t.Helper()
	return int(scraped(f.t, managementAddress+":9090", fmt.Sprintf("rotunda_sessions{transport=%q}", transport)))
}

// waitForSessions waits until there are exactly n WebRTC sessions, and all of them use the transport.
func (f *firewalled) waitForSessions(n int, transport string) {
	f.t.Helper()
	until(f.t, fmt.Sprintf("%d sessions, all over %s", n, transport), func() bool {
		return f.sessions(transport) == n && f.sessions("udp")+f.sessions("tcp")+f.sessions("turn") == n
	})
}
