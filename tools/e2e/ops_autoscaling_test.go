package e2e

import (
	"encoding/json"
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

	"rotunda"
	"rotunda/internal/timing"
)

// poolGateway is the address of a pool's permanent node. The virtual machines are in the same /24.
const poolGateway = "10.81.0.1"

// pool is one permanent node with an issuer, and virtual machines that can join it.
type pool struct {
	t         *testing.T
	dir       string // keys and configuration
	permanent *command
	machines  int
}

// newPool starts the permanent node. autoscale is appended to its autoscale section.
func newPool(t *testing.T, autoscale string) *pool {
	t.Helper()
	if _, err := net.InterfaceByName("far"); err != nil {
		t.Fatal("this test changes the network, so it needs the namespace that tools/apart creates")
	}
	p := &pool{t: t, dir: t.TempDir()}
	p.shell("ip link add pool type bridge && ip addr add " + poolGateway + "/24 dev pool && ip link set pool up")
	for _, args := range []string{"certs init", "certs node fra-1 --region eu --host " + poolGateway, "certs issuer --region eu", "keygen gossip", "keygen token"} {
		terminal(t, append(strings.Fields(args), "--dir", p.dir)...).wait(patience)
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
tokens: {signing_key: token.key, guests: true}
autoscale: {issuers: [eu.issuer], %[2]s}
`, poolGateway, autoscale))
	p.permanent = terminal(t, "node", "--config", filepath.Join(p.dir, "node.yaml"))
	p.logOnFailure(p.permanent)
	until(t, "the permanent node is ready", func() bool { return answers(t.Context(), "http://127.0.0.1:9090/readyz") })
	return p
}

func (p *pool) logOnFailure(c *command) {
	p.t.Cleanup(func() {
		if p.t.Failed() {
			p.t.Logf("%s:\n%s", c.name, c.stderr.tail(2500))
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
func (p *pool) token(life string) (id string, commandLine []string) {
	p.t.Helper()
	var created struct{ ID, Token string }
	if err := json.Unmarshal([]byte(terminal(p.t, "join-tokens", "create", "--region", "eu", "--life", life, "--json").wait(patience)), &created); err != nil {
		p.t.Fatal(err)
	}
	return created.ID, []string{"node", "--join", poolGateway, "--join-token-file", p.write(created.ID+".token", created.Token+"\r\n"), "--data", "data"}
}

// members returns the permanent node's view of the other nodes.
func (p *pool) members() []rotunda.Member {
	p.t.Helper()
	var all []rotunda.Member
	(&caller{t: p.t, url: "http://127.0.0.1:9090"}).call("GET", "/v1/members", "", http.StatusOK, &all)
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
func (m *poolMachine) start(args ...string) *command {
	m.t.Helper()
	c := &command{t: m.t, name: "the node at " + m.address, ended: make(chan error, 1)}
	c.cmd = exec.Command("nsenter", append([]string{"-t", fmt.Sprint(m.holder), "-n", builtBinary(m.t)}, args...)...)
	c.cmd.Dir, c.cmd.Stdout, c.cmd.Stderr = m.home, &c.stdout, &c.stderr
	if err := c.cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	go func() { c.ended <- c.cmd.Wait() }()
	m.t.Cleanup(func() { _ = c.cmd.Process.Kill() })
	m.logOnFailure(c)
	return c
}

// awaitReady waits until the machine's node serves and the permanent node lists it.
func (m *poolMachine) awaitReady() rotunda.Member {
	m.t.Helper()
	until(m.t, m.address+" is ready", func() bool {
		listed := m.member(m)
		return listed.State == rotunda.Alive && !listed.Health.NotReady && answers(m.t.Context(), "http://"+m.address+":9091/readyz")
	})
	return m.member(m)
}

// awaitCertificate waits until the machine's node has been admitted.
func (m *poolMachine) awaitCertificate() {
	m.t.Helper()
	until(m.t, m.address+" has a certificate", func() bool {
		_, err := os.Stat(filepath.Join(m.home, "data", "autoscaled", "node.crt"))
		return err == nil
	})
}

// createRoom creates a room at the machine's node, which requires write access to the control log.
func (m *poolMachine) createRoom() {
	m.t.Helper()
	newCaller(m.t, "http://"+m.address+":8080", "Ada").room("Written at " + m.address)
}

// wantFailure waits until a command has failed with a message.
func wantFailure(c *command, message string) {
	c.t.Helper()
	select {
	case err := <-c.ended:
		if err == nil || !c.said(message) {
			c.t.Fatalf("%s ended with %v, want a failure with %q", c.name, err, message)
		}
	case <-time.After(patience):
		c.t.Fatalf("%s still runs, want a failure with %q", c.name, message)
	}
}

// Five nodes start from one command line, serve listeners, and leave on SIGTERM without a missing frame.
func TestAutoscaledNodesJoinAndLeave(t *testing.T) {
	p := newPool(t, "")
	_, commandLine := p.token("1h")
	var machines []*poolMachine
	var nodes, listeners []*command
	for range 5 {
		machines = append(machines, p.newMachine())
	}
	began := time.Now()
	for _, m := range machines {
		nodes = append(nodes, m.start(commandLine...))
	}
	for _, m := range machines {
		if listed := m.awaitReady(); !listed.Ephemeral || listed.Control || listed.Region != "eu" {
			t.Errorf("member = %+v, want an ephemeral node in eu", listed)
		}
	}
	t.Logf("five nodes were ready after %v", time.Since(began).Round(time.Millisecond))
	host := newCaller(t, "http://"+poolGateway+":8080", "Ada")
	room := "/r/" + host.room("Scaling")
	terminal(t, "speak", host.url+room, "--tone", "440", "--token", host.Token, "--pin")
	for _, m := range machines {
		listeners = append(listeners, terminal(t, "listen", "http://"+m.address+":8080"+room, "--json"))
	}
	for i, m := range machines { // on a busy machine, a listener may find another node nearer and move early
		until(t, m.address+" has served a listener", func() bool {
			return scraped(t, m.address+":9091", "rotunda_egress_packets_total") >= 50 || nodes[i].said("media session ended")
		})
	}
	began = time.Now()
	for _, n := range nodes {
		_ = n.cmd.Process.Signal(syscall.SIGTERM)
	}
	for _, n := range nodes {
		if n.wait(2 * patience); !n.said(`"msg":"empty"`) {
			t.Errorf("%s stopped before it was empty", n.name)
		}
	}
	t.Logf("five nodes had left after %v", time.Since(began).Round(time.Millisecond))
	sent := scraped(t, "127.0.0.1:9090", "rotunda_egress_packets_total")
	until(t, "the permanent node serves all listeners", func() bool {
		return scraped(t, "127.0.0.1:9090", "rotunda_listeners") == 5 && scraped(t, "127.0.0.1:9090", "rotunda_egress_packets_total") >= sent+250
	})
	for _, l := range listeners {
		_ = l.cmd.Process.Signal(syscall.SIGINT)
		var heard listened
		if err := json.Unmarshal([]byte(l.wait(patience)), &heard); err != nil || heard.Sessions < 2 || heard.Expected < 50 {
			t.Errorf("listener: %+v (%v), want audio in at least two sessions", heard, err)
		}
		if t.Logf("%d of %d frames missing in %d sessions", heard.Missing, heard.Expected, heard.Sessions); heard.Missing > 0 {
			timing.Errorf(t, "%d frames are missing, want none", heard.Missing)
		}
	}
	until(t, "all five are listed as left, and none is missing or dead in the metrics", func() bool {
		return !slices.ContainsFunc(p.members(), func(m rotunda.Member) bool { return m.State != rotunda.Left }) && p.reportsLeft(5)
	})
}

// reportsLeft reports whether the permanent node's metrics show n nodes that left, and none that an alert counts as lost.
func (p *pool) reportsLeft(n int) bool {
	_, text := (&caller{t: p.t, url: "http://127.0.0.1:9090"}).ask("GET", "/metrics", "", "")
	for line := range strings.Lines(string(text)) {
		lost := strings.HasPrefix(line, "rotunda_peer_missing") || strings.HasPrefix(line, "rotunda_peer_unreachable") ||
			strings.HasPrefix(line, "rotunda_members{") && strings.Contains(line, `state="dead"`)
		if lost && !strings.HasSuffix(line, " 0\n") {
			return false
		}
	}
	return strings.Contains(string(text), fmt.Sprintf("rotunda_members{region=\"eu\",state=\"left\"} %d\n", n))
}

// A node outlives its first certificate, and leaves when the token is revoked. A node that does
// not renew is removed when its certificate expires. Only the first certificates are short-lived, so that a
// stalled machine does not make the renewing node miss a renewal.
func TestAutoscaledNodesRenewAndAreRevoked(t *testing.T) {
	p := newPool(t, "cert_life: 40s")
	id, commandLine := p.token("1h")
	renewing, stale, late := p.newMachine(), p.newMachine(), p.newMachine()
	node := renewing.start(commandLine...)
	renewing.awaitCertificate()
	first := stale.start(commandLine...)
	stale.awaitCertificate()
	_ = first.cmd.Process.Kill()
	<-first.ended
	p.shell("sed -i 's/cert_life: 40s/cert_life: 2m/' " + filepath.Join(p.dir, "node.yaml"))
	_ = p.permanent.cmd.Process.Signal(syscall.SIGHUP)
	stale.start("node", "--config", "data/autoscaled/node.yaml", "--data", filepath.Join(stale.home, "data")) // never renews
	var staleID rotunda.NodeID
	until(t, "the node that does not renew is listed", func() bool { staleID = p.member(stale).ID; return staleID != "" })
	renewing.awaitReady()

	_, expired := p.token("1ms")
	wantFailure(late.start(expired...), "expired at")

	until(t, "the node that does not renew is removed", func() bool {
		return !slices.ContainsFunc(p.members(), func(m rotunda.Member) bool { return m.ID == staleID })
	})
	renewing.awaitReady() // its first certificate was older than the one that has just expired
	renewing.createRoom()
	if left := time.Until(time.Unix(int64(scraped(t, renewing.address+":9091", `rotunda_cert_expiry_timestamp_seconds{cert="node"}`)), 0)); left < 300*24*time.Hour {
		t.Errorf("the node reports an expiry in %v, want its issuer's, so that no alert fires", left)
	}

	if scraped(t, "127.0.0.1:9090", `rotunda_cert_expiry_timestamp_seconds{cert="issuer"}`) == 0 {
		t.Error("the permanent node does not report its issuer's expiry")
	}

	terminal(t, "join-tokens", "revoke", id).wait(patience)
	if wantFailure(node, "was revoked"); !node.said(`"msg":"empty"`) {
		t.Error("the node did not drain")
	}
	wantFailure(renewing.start(commandLine...), "was revoked") // although its certificate is still valid
	wantFailure(late.start(commandLine...), "was revoked")
	if list := terminal(t, "join-tokens", "list").wait(patience); !strings.Contains(list, "revoked") || !strings.Contains(list, "expired") || strings.Contains(list, "rotunda-edge") {
		t.Errorf("join-tokens list:\n%s", list)
	}
}

// A copy of a running node refuses to start. After a crash, the same files start at a new address.
func TestDuplicateNodeID(t *testing.T) {
	p := newPool(t, "")
	const inUse = "is already in use by the running node at "
	clone := p.newMachine()
	permanent := []string{"node", "--config", filepath.Join(p.dir, "node.yaml"), "--data", filepath.Join(clone.home, "permanent")}
	wantFailure(clone.start(permanent...), inUse+poolGateway)
	wantFailure(clone.start(append(permanent, "--host", clone.address)...), inUse+poolGateway)

	_, commandLine := p.token("1h")
	original := p.newMachine()
	node := original.start(commandLine...)
	id := original.awaitReady().ID
	p.shell(fmt.Sprintf("cp -a %s/data %s", original.home, clone.home))
	wantFailure(clone.start(commandLine...), string(id)+" "+inUse+original.address)
	original.awaitReady()
	original.createRoom()

	p.shell(fmt.Sprintf("nsenter -t %d -n ip link set eth0 down", original.holder)) // the old address does not answer at all
	_ = node.cmd.Process.Kill()
	began := time.Now()
	clone.start(commandLine...)
	if got := clone.awaitReady().ID; got != id {
		t.Errorf("restarted as %s, want %s", got, id)
	}
	t.Logf("ready at the new address after %v", time.Since(began).Round(time.Millisecond))
	clone.createRoom()
}
