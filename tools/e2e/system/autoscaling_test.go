package system

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/textfile"
	"rotunda/tools/e2e"
)

// poolGateway is the address of a pool's permanent node. The virtual machines are in the same /24.
const poolGateway = "10.81.0.1"

// pool is one permanent node with an issuer, and virtual machines that can join it.
type pool struct {
	t         *testing.T
	dir       string // keys and configuration
	permanent *e2e.Command
	machines  int
}

// newPool starts the permanent node.
func newPool(t *testing.T) *pool {
	t.Helper()
	if _, err := net.InterfaceByName("far"); err != nil {
		t.Fatal("this test changes the network, so it needs the namespace that tools/apart creates")
	}
	p := &pool{t: t, dir: t.TempDir()}
	p.shell("ip link add pool type bridge && ip addr add " + poolGateway + "/24 dev pool && ip link set pool up")
	for _, args := range []string{"certs init", "certs node fra-1 --region eu --host " + poolGateway, "certs issuer --region eu", "keygen gossip", "keygen token"} {
		e2e.Terminal(t, append(strings.Fields(args), "--dir", p.dir)...).Wait(e2e.Patience)
	}
	if err := os.Remove(filepath.Join(p.dir, "ca.key")); err != nil { // it stays offline
		t.Fatal(err)
	}
	p.write("node.yaml", fmt.Sprintf(`id: fra-1
region: eu
host: %[1]s
data: data
gossip: {key_file: gossip.key, label: pool, seeds: ["%[1]s:7946"]}
log: {control: [{id: fra-1, client: "%[1]s:2379"}]}
admin: {metrics_listen: ":9091"}
tls: {ca: ca.crt, cert: fra-1.crt, key: fra-1.key, region: fra-1.region}
tokens: {signing_key: token.key, guests: true, create_rooms: everyone}
autoscale: {issuers: [eu.issuer]}
`, poolGateway))
	p.permanent = e2e.Terminal(t, "node", "--config", filepath.Join(p.dir, "node.yaml"))
	p.logOnFailure(p.permanent)
	e2e.Until(t, "the permanent node is ready", func() bool { return e2e.Answers(t.Context(), "http://127.0.0.1:9090/readyz") })
	return p
}

func (p *pool) logOnFailure(c *e2e.Command) {
	p.t.Cleanup(func() {
		if p.t.Failed() {
			p.t.Logf("%s:\n%s", c.Name, c.Stderr.Tail(2500))
		}
	})
}

func (p *pool) shell(script string) {
	p.t.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (p *pool) write(name, text string) string {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return filepath.Join(p.dir, name)
}

// token creates a join token, and returns its ID and the command line with which a machine uses it.
func (p *pool) token(life string, flags ...string) (id string, commandLine []string) {
	p.t.Helper()
	var created struct{ ID, Token string }
	args := append([]string{"join-tokens", "create", "--region", "eu", "--life", life, "--json"}, flags...)
	if err := json.Unmarshal([]byte(e2e.Terminal(p.t, args...).Wait(e2e.Patience)), &created); err != nil {
		p.t.Fatal(err)
	}
	return created.ID, []string{"node", "--join", poolGateway, "--join-token-file", p.write(created.ID+".token", created.Token+"\r\n"), "--data", "data"}
}

// members returns the permanent node's view of the other nodes.
func (p *pool) members() []rotunda.Member {
	p.t.Helper()
	var all []rotunda.Member
	out, err := exec.Command(e2e.BuiltBinary(p.t), "members", "--json").Output()
	if err != nil || json.Unmarshal(out, &all) != nil {
		p.t.Fatalf("rotunda members: %v\n%s", err, out)
	}
	return slices.DeleteFunc(all, func(m rotunda.Member) bool { return m.ID == "fra-1" })
}

// member returns the member that advertises the machine's address.
func (p *pool) member(m *poolMachine) rotunda.Member {
	for _, found := range p.members() {
		if found.Addresses.Gossip == m.address+":7946" {
			return found
		}
	}
	return rotunda.Member{}
}

// poolMachine is a network namespace with a working directory.
type poolMachine struct {
	*pool
	address, home string
	holder        int // the process that keeps the namespace
}

func (p *pool) newMachine() *poolMachine {
	p.t.Helper()
	p.machines++
	holder := exec.Command("sleep", "3600")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := holder.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _, _ = holder.Process.Kill(), holder.Wait() })
	m := &poolMachine{pool: p, address: fmt.Sprintf("10.81.0.%d", 10+p.machines), home: p.t.TempDir(), holder: holder.Process.Pid}
	p.shell(fmt.Sprintf(`ip link add vm%[1]d type veth peer name eth0 netns %[2]d; ip link set vm%[1]d master pool up
		nsenter -t %[2]d -n sh -ec 'ip link set lo up; ip addr add %[3]s/24 dev eth0; ip link set eth0 up'`, p.machines, m.holder, m.address))
	return m
}

// start runs the binary on the machine.
func (m *poolMachine) start(args ...string) *e2e.Command {
	m.t.Helper()
	c := &e2e.Command{T: m.t, Name: "the node at " + m.address, Ended: make(chan error, 1)}
	c.Cmd = exec.Command("nsenter", append([]string{"-t", fmt.Sprint(m.holder), "-n", e2e.BuiltBinary(m.t)}, args...)...)
	c.Cmd.Dir, c.Cmd.Stdout, c.Cmd.Stderr = m.home, &c.Stdout, &c.Stderr
	if err := c.Cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	go func() { c.Ended <- c.Cmd.Wait() }()
	m.t.Cleanup(func() { _ = c.Cmd.Process.Kill() })
	m.logOnFailure(c)
	return c
}

// awaitReady waits until the machine's node serves and the permanent node lists it.
func (m *poolMachine) awaitReady() rotunda.Member {
	m.t.Helper()
	e2e.Until(m.t, m.address+" is ready", func() bool {
		listed := m.member(m)
		return listed.State == rotunda.Alive && !listed.Health.NotReady && e2e.Answers(m.t.Context(), "http://"+m.address+":9091/readyz")
	})
	return m.member(m)
}

// createRoom creates a room at the machine's node, which requires write access to the control log.
func (m *poolMachine) createRoom() {
	m.t.Helper()
	e2e.NewCaller(m.t, "http://"+m.address+":8080", "Ada").Room("Written at " + m.address)
}

// wantFailure waits until a command has failed with a message.
func wantFailure(c *e2e.Command, message string) {
	c.T.Helper()
	select {
	case err := <-c.Ended:
		if err == nil || !c.Said(message) {
			c.T.Fatalf("%s ended with %v, want a failure with %q", c.Name, err, message)
		}
	case <-time.After(e2e.Patience):
		c.T.Fatalf("%s still runs, want a failure with %q", c.Name, message)
	}
}

// `rotunda node --join` writes to a real etcd with its issued certificate, drains on SIGTERM, and is refused after its
// token is revoked. A copy of the control node refuses to start. An edge works without etcd, which refuses its
// certificate. node/meshtest has the other autoscaling scenarios.
func TestAutoscalingCommands(t *testing.T) {
	p := newPool(t)
	id, commandLine := p.token("1h", "--trusted")
	p.token("1ms")
	m := p.newMachine()
	wantFailure(m.start("node", "--config", filepath.Join(p.dir, "node.yaml"), "--data", filepath.Join(m.home, "copy")), "is already in use by the running node at "+poolGateway)

	node := m.start(commandLine...)
	m.awaitReady()
	m.createRoom()
	_ = node.Cmd.Process.Signal(syscall.SIGTERM)
	if node.Wait(e2e.Patience); !node.Said(`"msg":"empty"`) {
		t.Error("the node did not drain")
	}

	e2e.Terminal(t, "join-tokens", "revoke", id).Wait(e2e.Patience)
	wantFailure(m.start(commandLine...), "was revoked")
	if list := e2e.Terminal(t, "join-tokens", "list").Wait(e2e.Patience); !strings.Contains(list, "revoked") || !strings.Contains(list, "expired") || strings.Contains(list, "rotunda-edge") {
		t.Errorf("join-tokens list:\n%s", list)
	}

	_, commandLine = p.token("1h")
	m = p.newMachine()
	m.start(commandLine...)
	edge := m.awaitReady()
	if m.createRoom(); !edge.Edge {
		t.Errorf("a default token admitted %+v, want an edge", edge)
	}
	m.wantNoEtcd()
	e2e.Terminal(t, "members", "revoke", string(edge.ID)).Wait(e2e.Patience)
	e2e.Until(t, "the revoked edge is not listed", func() bool { return p.member(m).ID == "" })
}

// wantNoEtcd checks that etcd refuses the certificate of the machine's node, and accepts that of the permanent node.
func (m *poolMachine) wantNoEtcd() {
	m.t.Helper()
	for name, want := range map[string]bool{filepath.Join(m.home, "data/autoscaled/node"): false, filepath.Join(m.dir, "fra-1"): true} {
		pair, err := tls.LoadX509KeyPair(name+".crt", name+".key")
		roots, rootsErr := textfile.CertPool(filepath.Join(m.dir, "ca.crt"))
		if err = errors.Join(err, rootsErr); err != nil {
			m.t.Fatal(err)
		}
		conn, err := tls.Dial("tcp", poolGateway+":2379", &tls.Config{
			RootCAs: roots, NextProtos: []string{"h2"}, MinVersion: tls.VersionTLS13,
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
		})
		if err == nil { // in TLS 1.3, the server's verdict follows the handshake
			_ = conn.SetDeadline(time.Now().Add(e2e.Patience))
			_, _ = conn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
			_, err = conn.Read(make([]byte, 1))
			conn.Close()
		}
		if want && err != nil || !want && (err == nil || !strings.Contains(err.Error(), "certificate")) {
			m.t.Errorf("etcd answers %s with %v", name, err)
		}
	}
}
