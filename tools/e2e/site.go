package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Site provides the keys and certificates for the nodes of a mesh.
type Site struct {
	T   *testing.T
	Dir string
}

// Machine is a node with its own address, data directory and configuration, as if it ran on a separate host.
type Machine struct {
	Site
	ID, Address string
	seed        string // host:port of the first node
	Process     *Command
}

func NewSite(t *testing.T) Site {
	t.Helper()
	s := Site{t, t.TempDir()}
	s.Run("certs", "init", "--dir", s.Dir)
	s.Run("keygen", "gossip", "--dir", s.Dir)
	s.Run("keygen", "token", "--dir", s.Dir)
	return s
}

// Run runs a command of the binary under test, which must succeed.
func (s Site) Run(args ...string) string {
	s.T.Helper()
	out, err := exec.Command(BuiltBinary(s.T), args...).CombinedOutput()
	if err != nil {
		s.T.Fatalf("rotunda %v: %v\n%s", args, err, out)
	}
	return string(out)
}

// Machine creates the nth node without starting it.
func (s Site) Machine(n int) *Machine {
	s.T.Helper()
	m := &Machine{Site: s, ID: fmt.Sprintf("node-%d", n), Address: fmt.Sprintf("127.0.0.%d", 10+n), seed: "127.0.0.11:7946"}
	s.Run("certs", "node", m.ID, "--region", "eu-west", "--host", m.Address, "--dir", s.Dir)
	return m
}

// ControlEntry returns this node's entry for log.controlEntry.
func (m *Machine) ControlEntry() string {
	return fmt.Sprintf("{id: %s, peer: '%s:2380', client: '%s:2379'}", m.ID, m.Address, m.Address)
}

// Start runs the node with the given log section, and waits until it is ready and not degraded.
func (m *Machine) Start(log string) {
	m.T.Helper()
	m.Launch(log)
	Until(m.T, m.ID+" is ready", func() bool {
		select {
		case err := <-m.Process.Ended:
			m.T.Fatalf("%s ended with %v:\n%s", m.ID, err, m.Process.Stderr.Tail(3000))
		default:
		}
		status, ready := m.Health()
		return ready && !strings.Contains(status, "but")
	})
}

// Configure writes the node's configuration with the given log section.
func (m *Machine) Configure(log string) (file string) {
	m.T.Helper()
	if log == "" {
		log = "{}"
	}
	file = filepath.Join(m.Dir, m.ID+".yaml")
	config := strings.NewReplacer("ID", m.ID, "ADDRESS", m.Address, "SEED", m.seed, "LOG", log).Replace(`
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
tokens: {signing_key: token.key, guests: true, create_rooms: everyone}
log: LOG
`)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		m.T.Fatal(err)
	}
	return file
}

// Launch runs the node with the given log section. It does not wait for the node to become ready.
func (m *Machine) Launch(log string) {
	m.T.Helper()
	args := []string{"node", "--config", m.Configure(log)}
	if strings.Contains(log, m.ID) { // on separate hosts the defaults would be enough
		args = append(args, "--log-listen-client", m.Address+":2379")
		if strings.Contains(log, "peer:") {
			args = append(args, "--log-listen-peer", m.Address+":2380")
		}
	}
	m.Process = Terminal(m.T, args...)
	m.T.Cleanup(func() {
		if m.T.Failed() {
			m.T.Logf("%s:\n%s", m.ID, m.Process.Stderr.Tail(6000))
		}
	})
}

// Stop stops the node as systemd does.
func (m *Machine) Stop() {
	m.T.Helper()
	_ = m.Process.Cmd.Process.Signal(syscall.SIGTERM)
	m.Process.Wait(30 * time.Second)
}

// Kill kills the node as a power failure would.
func (m *Machine) Kill() {
	m.T.Helper()
	_ = m.Process.Cmd.Process.Kill()
	<-m.Process.Ended
}

// DataDir returns the node's data directory.
func (m *Machine) DataDir() string { return filepath.Join(m.Dir, "data-"+m.ID) }

// Health returns the result of `rotunda health --ready` for the node.
func (m *Machine) Health() (status string, ready bool) {
	out, err := exec.Command(BuiltBinary(m.T), "health", "--ready", "--admin", m.Address+":9090").CombinedOutput()
	return string(out), err == nil
}

func (m *Machine) Series(name string) float64 { return Scraped(m.T, m.Address+":9090", name) }

func (m *Machine) URL() string { return "http://" + m.Address + ":8080" }

func (s Site) WriteFile(name, text string) {
	s.T.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
		s.T.Fatal(err)
	}
}
