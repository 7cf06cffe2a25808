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
	runs        *command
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

// control is the entry of log.control for this node.
func (m *machine) control() string {
	return fmt.Sprintf("{id: %s, peer: '%s:2380', client: '%s:2379'}", m.id, m.address, m.address)
}

// start runs the node with the given log section and waits until it serves clients or reports why it cannot.
func (m *machine) start(log string) {
	m.t.Helper()
	m.boot(log)
	until(m.t, m.id+" is ready", func() bool {
		select {
		case err := <-m.runs.ended:
			m.t.Fatalf("%s ended with %v:\n%s", m.id, err, m.runs.stderr.tail(3000))
		default:
		}
		said, good := m.health()
		return good && !strings.Contains(said, "but")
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

// boot runs the node with the given log section.
func (m *machine) boot(log string) {
	m.t.Helper()
	args := []string{"node", "--config", m.configure(log)}
	if strings.Contains(log, m.id) { // on separate hosts the defaults would be enough
		args = append(args, "--log-listen-client", m.address+":2379")
		if strings.Contains(log, "peer:") {
			args = append(args, "--log-listen-peer", m.address+":2380")
		}
	}
	m.runs = terminal(m.t, args...)
	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Logf("%s:\n%s", m.id, m.runs.stderr.tail(6000))
		}
	})
}

// stop stops the node as systemd does.
func (m *machine) stop() {
	m.t.Helper()
	_ = m.runs.cmd.Process.Signal(syscall.SIGTERM)
	m.runs.wait(30 * time.Second)
}

// die kills the node as a power failure would.
func (m *machine) die() {
	m.t.Helper()
	_ = m.runs.cmd.Process.Kill()
	<-m.runs.ended
}

// data is the node's data folder.
func (m *machine) data() string { return filepath.Join(m.dir, "data-"+m.id) }

// health returns the result of `rotunda health --ready` for the node.
func (m *machine) health() (said string, good bool) {
	out, err := exec.Command(builtBinary(m.t), "health", "--ready", "--admin", m.address+":9090").CombinedOutput()
	return string(out), err == nil
}

func (m *machine) series(name string) float64 { return scraped(m.t, m.address+":9090", name) }

func (m *machine) url() string { return "http://" + m.address + ":8080" }

// knows waits until every node has the room, then makes a decision at each node and checks that all the others see it.
func knows(t *testing.T, step string, rooms *[]string, nodes ...*machine) {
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
func TestTwoNodesWithTwoLogs(t *testing.T) {
	s := newSite(t)
	first, second := s.machine(1), s.machine(2)
	first.start("")
	var rooms []string
	knows(t, "one node", &rooms, first)
	second.boot("")
	var log string
	for _, m := range []*machine{first, second} {
		until(t, m.id+" says that there are two logs", func() bool {
			said, good := m.health()
			write := regexp.MustCompile("`log: (.*)`").FindStringSubmatch(said)
			if write != nil {
				log = write[1]
			}
			return !good && strings.Contains(said, "another control log") && strings.Contains(log, "id: node-1") // node-1 has the room
		})
	}
	if out := s.run("node", "--config", filepath.Join(s.dir, "node-2.yaml"), "--check"); !strings.Contains(out, "but log.control is not set") {
		t.Errorf("--check says nothing of it: %s", out)
	}
	second.stop()
	first.stop()
	t.Log("log:", log)
	first.start(log)
	second.start(log)
	knows(t, "two nodes", &rooms, first, second)
}

// Two nodes start with the list of three control nodes before the first node, which has rooms, is reconfigured. They report that
// they are waiting for it, and join once it restarts with the same list. The order does not matter.
func TestTheOthersStartFirst(t *testing.T) {
	s := newSite(t)
	first, second, third := s.machine(1), s.machine(2), s.machine(3)
	control := "{control: [" + strings.Join([]string{first.control(), second.control(), third.control()}, ", ") + "]}"
	first.start("")
	var rooms []string
	knows(t, "one node", &rooms, first)
	second.boot(control)
	third.boot(control)
	for _, m := range []*machine{second, third} {
		until(t, m.id+" waits for the first one", func() bool {
			said, good := m.health()
			return !good && strings.Contains(said, "node-1 has a control log that this node cannot join")
		})
	}
	if said, good := first.health(); !good || strings.Contains(said, "but") {
		t.Errorf("the node with the rooms says %s", said)
	}
	first.stop()
	first.start(control)
	for _, m := range []*machine{second, third} {
		until(t, m.id+" is ready", func() bool { said, good := m.health(); return good && !strings.Contains(said, "but") })
	}
	knows(t, "three nodes", &rooms, first, second, third)
}

// Three standalone nodes, one of them with rooms, start simultaneously with the same new list, as in an automated rollout. They form
// one mesh that has those rooms.
func TestAllStartAtOnceWithANewList(t *testing.T) {
	s := newSite(t)
	var m []*machine
	var entries []string
	for n := range 3 {
		m = append(m, s.machine(n+1))
		entries = append(entries, m[n].control())
	}
	for _, node := range m {
		node.boot("")
	}
	for _, node := range m {
		until(t, node.id+" runs", func() bool { said, _ := node.health(); return strings.Contains(said, "another control log") })
	}
	rooms := []string{newCaller(t, m[1].url(), "Ada").room("One of the three has it")}
	for _, node := range m {
		node.stop()
	}
	for _, node := range m {
		node.boot("{control: [" + strings.Join(entries, ", ") + "]}")
	}
	for _, node := range m {
		until(t, node.id+" is ready", func() bool { said, good := node.health(); return good && !strings.Contains(said, "but") })
	}
	knows(t, "one mesh", &rooms, m...)
}
