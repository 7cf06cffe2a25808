package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// site provides the keys and certificates for the nodes of a mesh.
type site struct {
	t   *testing.T
	dir string
}

// machine is a node with its own address, data directory and configuration, as if it ran on a separate host.
type machine struct {
	site
	id, address string
	seed        string // host:port of the first node
	process     *command
}

func newSite(t *testing.T) site {
	t.Helper()
	s := site{t, t.TempDir()}
	s.run("certs", "init", "--dir", s.dir)
	s.run("keygen", "gossip", "--dir", s.dir)
	s.run("keygen", "token", "--dir", s.dir)
	return s
}

// run runs a command of the binary under test, which must succeed.
func (s site) run(args ...string) string {
	s.t.Helper()
	out, err := exec.Command(builtBinary(s.t), args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("rotunda %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// machine creates the nth node without starting it.
func (s site) machine(n int) *machine {
	s.t.Helper()
	m := &machine{site: s, id: fmt.Sprintf("node-%d", n), address: fmt.Sprintf("127.0.0.%d", 10+n), seed: "127.0.0.11:7946"}
	s.run("certs", "node", m.id, "--region", "eu-west", "--host", m.address, "--dir", s.dir)
	return m
}

// controlEntry returns this node's entry for log.controlEntry.
func (m *machine) controlEntry() string {
	return fmt.Sprintf("{id: %s, peer: '%s:2380', client: '%s:2379'}", m.id, m.address, m.address)
}

// start runs the node with the given log section, and waits until it is ready and not degraded.
func (m *machine) start(log string) {
	m.t.Helper()
	m.launch(log)
	until(m.t, m.id+" is ready", func() bool {
		select {
		case err := <-m.process.ended:
			m.t.Fatalf("%s ended with %v:\n%s", m.id, err, m.process.stderr.tail(3000))
		default:
		}
		status, ready := m.health()
		return ready && !strings.Contains(status, "but")
	})
}

// configure writes the node's configuration with the given log section.
func (m *machine) configure(log string) (file string) {
	m.t.Helper()
	if log == "" {
		log = "{}"
	}
	file = filepath.Join(m.dir, m.id+".yaml")
	config := strings.NewReplacer("ID", m.id, "ADDRESS", m.address, "SEED", m.seed, "LOG", log).Replace(`
id: ID
region: eu-west
host: ADDRESS
data: data-ID
http: {listen: "ADDRESS:8080"}
media: {listen: "ADDRESS:8081"}
cascade: {listen: "ADDRESS:7443"}
gossip: {listen: "ADDRESS:7946", key_file: gossip.key, label: test, seeds: ["SEED"]}
admin: {listen: "ADDRESS:9090"}
tls: {ca: ca.crt, cert: ID.crt, key: ID.key, region: ID.region}
tokens: {signing_key: token.key, guests: true}
log: LOG
`)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return file
}

// launch runs the node with the given log section. It does not wait for the node to become ready.
func (m *machine) launch(log string) {
	m.t.Helper()
	args := []string{"node", "--config", m.configure(log)}
	if strings.Contains(log, m.id) { // on separate hosts the defaults would be enough
		args = append(args, "--log-listen-client", m.address+":2379")
		if strings.Contains(log, "peer:") {
			args = append(args, "--log-listen-peer", m.address+":2380")
		}
	}
	m.process = terminal(m.t, args...)
	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Logf("%s:\n%s", m.id, m.process.stderr.tail(6000))
		}
	})
}

// stop stops the node as systemd does.
func (m *machine) stop() {
	m.t.Helper()
	_ = m.process.cmd.Process.Signal(syscall.SIGTERM)
	m.process.wait(30 * time.Second)
}

// kill kills the node as a power failure would.
func (m *machine) kill() {
	m.t.Helper()
	_ = m.process.cmd.Process.Kill()
	<-m.process.ended
}

// dataDir returns the node's data directory.
func (m *machine) dataDir() string { return filepath.Join(m.dir, "data-"+m.id) }

// health returns the result of `rotunda health --ready` for the node.
func (m *machine) health() (status string, ready bool) {
	out, err := exec.Command(builtBinary(m.t), "health", "--ready", "--admin", m.address+":9090").CombinedOutput()
	return string(out), err == nil
}

func (m *machine) series(name string) float64 { return scraped(m.t, m.address+":9090", name) }

func (m *machine) url() string { return "http://" + m.address + ":8080" }

// checkReplication creates a room at each node and appends it to rooms. It then waits until every node has every room.
func checkReplication(t *testing.T, step string, rooms *[]string, nodes ...*machine) {
	t.Helper()
	for _, m := range nodes {
		*rooms = append(*rooms, newCaller(t, m.url(), "Ada").room(step+" at "+m.id))
	}
	for _, m := range nodes {
		c := newCaller(t, m.url(), "Cy")
		for _, id := range *rooms {
			until(t, fmt.Sprintf("%s: %s has room %s", step, m.id, id), func() bool { status, _ := c.ask("GET", "/v1/rooms/"+id, "", ""); return status == http.StatusOK })
		}
	}
	t.Log(step, "good")
}

// Two nodes that list each other as seeds but configure no control log share gossip and have separate logs. Both report the split,
// and the configuration that they suggest merges them. The first node keeps its room.
func TestSplitLogIsReportedAndMerged(t *testing.T) {
	s := newSite(t)
	first, second := s.machine(1), s.machine(2)
	first.start("")
	var rooms []string
	checkReplication(t, "one node", &rooms, first)
	second.launch("")
	var log string
	for _, m := range []*machine{first, second} {
		until(t, m.id+" reports the split log", func() bool {
			status, ready := m.health()
			write := regexp.MustCompile("`log: (.*)`").FindStringSubmatch(status)
			if write != nil {
				log = write[1]
			}
			return !ready && strings.Contains(status, "another control log") && strings.Contains(log, "id: node-1") // node-1 has the room
		})
	}
	if out := s.run("node", "--config", filepath.Join(s.dir, "node-2.yaml"), "--check"); !strings.Contains(out, "warning: log.control is not set") {
		t.Errorf("--check does not report the missing log.control: %s", out)
	}
	second.stop()
	first.stop()
	t.Log("log:", log)
	first.start(log)
	second.start(log)
	checkReplication(t, "two nodes", &rooms, first, second)
}

// Two nodes start with the list of three control nodes before the first node, which has rooms, is reconfigured. They report that
// they are waiting for it, and join once it restarts with the same list. The order does not matter.
func TestNewControlNodesStartFirst(t *testing.T) {
	s := newSite(t)
	first, second, third := s.machine(1), s.machine(2), s.machine(3)
	control := "{control: [" + strings.Join([]string{first.controlEntry(), second.controlEntry(), third.controlEntry()}, ", ") + "]}"
	first.start("")
	var rooms []string
	checkReplication(t, "one node", &rooms, first)
	second.launch(control)
	third.launch(control)
	for _, m := range []*machine{second, third} {
		until(t, m.id+" waits for the first one", func() bool {
			status, ready := m.health()
			return !ready && strings.Contains(status, "node-1 has a control log that this node cannot join")
		})
	}
	if status, ready := first.health(); !ready || strings.Contains(status, "but") {
		t.Errorf("the first node reports %q, want it to be healthy", status)
	}
	first.stop()
	first.start(control)
	for _, m := range []*machine{second, third} {
		until(t, m.id+" is ready", func() bool { status, ready := m.health(); return ready && !strings.Contains(status, "but") })
	}
	checkReplication(t, "three nodes", &rooms, first, second, third)
}

// Three standalone nodes, one of them with rooms, start simultaneously with the same new list, as in an automated rollout. They form
// one mesh that has those rooms.
func TestControlNodesRestartTogether(t *testing.T) {
	s := newSite(t)
	var m []*machine
	var entries []string
	for n := range 3 {
		m = append(m, s.machine(n+1))
		entries = append(entries, m[n].controlEntry())
	}
	for _, node := range m {
		node.launch("")
	}
	for _, node := range m {
		until(t, node.id+" runs", func() bool { status, _ := node.health(); return strings.Contains(status, "another control log") })
	}
	rooms := []string{newCaller(t, m[1].url(), "Ada").room("One of the three has it")}
	for _, node := range m {
		node.stop()
	}
	for _, node := range m {
		node.launch("{control: [" + strings.Join(entries, ", ") + "]}")
	}
	for _, node := range m {
		until(t, node.id+" is ready", func() bool { status, ready := node.health(); return ready && !strings.Contains(status, "but") })
	}
	checkReplication(t, "one mesh", &rooms, m...)
}
