package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// certLife is the lifetime of node certificates in TestReadme. It is the only setting that the test adds to the README's commands.
const certLife = 40 * time.Second

var readmeHosts = map[string]string{"fra-1": "203.0.113.10", "iad-1": "198.51.100.20", "sin-1": "192.0.2.30", "gru-1": "198.51.100.40", "syd-1": "203.0.113.50"}

// site is a set of machines on which the package is installed.
type site struct {
	*network
	machines map[string]machine
}

func newSite(t *testing.T) *site {
	s := &site{network: newNetwork(t), machines: map[string]machine{}}
	s.environ = append(s.environ, "SSL_CERT_FILE=/etc/roots.crt", "ROTUNDA_TLS_CERT_LIFE="+certLife.String())
	s.hosts += gateway + " " + letsEncrypt + "\n"
	for name, address := range readmeHosts {
		guideHosts[name+".example.org"] = address
		s.hosts += address + " " + name + ".example.org\n"
	}
	serveACME(t, s.folder)
	for name := range readmeHosts {
		s.install(name, name)
	}
	return s
}

// install starts the machine that a node's name leads to. Its systemctl only records what it was asked to do.
func (s *site) install(node, name string) machine {
	m := s.start(name, readmeHosts[node])
	s.write(m, "/usr/local/bin/systemctl", "#!/bin/sh\necho \"$*\" >/root/systemctl\n")
	m.mustRun("/", "chmod +x /usr/local/bin/systemctl; useradd --system --shell /usr/sbin/nologin rotunda")
	s.machines[node] = m
	return m
}

// destroy kills a node and disconnects its machine.
func (s *site) destroy(node string) {
	s.machines[node].stopNode(syscall.SIGKILL)
	s.machines[node].mustRun("/", "ip link del eth0")
}

// run runs a command as root, and starts the service if the command asked systemd to.
func (s *site) run(node, line string) string {
	s.t.Helper()
	m := s.machines[node]
	said := m.mustRun("/root", "rm -f systemctl; "+line)
	if outputOf(m, "cat /root/systemctl") == "enable --now rotunda\n" {
		m.startService()
		s.await(node, "rotunda health", "") // systemd returns when the ports are open
	}
	return said
}

// await repeats a command until it succeeds and its output matches a pattern.
func (s *site) await(node, line, pattern string) {
	s.t.Helper()
	poll := time.NewTicker(200 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(2 * time.Minute); ; <-poll.C {
		said, err := s.machines[node].command("/", line).CombinedOutput()
		if err == nil && regexp.MustCompile(pattern).Match(said) {
			return
		} else if time.Now().After(deadline) {
			s.t.Fatalf("%s: %s: got %v, want %q\n%s", node, line, err, pattern, said)
		}
	}
}

func (s *site) wantFailure(node, line, want string) {
	s.t.Helper()
	if said, err := s.machines[node].command("/root", line).CombinedOutput(); err == nil || !strings.Contains(string(said), want) {
		s.t.Errorf("%s: got %v, want a failure with %q\n%s", node, err, want, said)
	}
}

// wantHeard checks that a listener at each node receives the room.
func (s *site) wantHeard(room string, nodes ...string) {
	s.t.Helper()
	for _, node := range nodes {
		s.await(node, fmt.Sprintf("rotunda listen https://%s.example.org/r/%s --pin --duration 1s --json", node, room), `"expected":[1-9].*"node":"`+node)
	}
}

// tryFailures makes the join of iad-1 fail in the ways in which operators do.
func (s *site) tryFailures(join string) {
	s.wantFailure("iad-1", strings.Replace(join, "iad-1.example", "iad1.example", 1), "cannot resolve iad1.example.org")
	s.wantFailure("iad-1", strings.Replace(join, "iad-1.example", "sin-1.example", 1), "sin-1.example.org points to 192.0.2.30, but this machine connected from")
	for _, c := range [][3]string{
		{"iad-1", "udp dport 7443", "UDP port 7443 of iad-1.example.org"}, {"iad-1", "tcp dport 443", "TCP port 443 of iad-1.example.org"},
		{"fra-1", "tcp dport 2380", "TCP port 2380 of fra-1.example.org"}, {"fra-1", "tcp dport 7444", "TCP port 7444 of fra-1.example.org"},
	} {
		s.machines[c[0]].mustRun("/", "nft 'add table inet f; add chain inet f in { type filter hook input priority 0; }; add rule inet f in "+c[1]+" drop'")
		s.wantFailure("iad-1", join, c[2])
		s.machines[c[0]].mustRun("/", "nft delete table inet f")
	}
}

// follow runs the README's commands as written, and returns the token in the link for hosting.
func (s *site) follow(beforeFirstJoin func(line string)) string {
	_, section, _ := strings.Cut(repositoryFile(s.t, "README.md"), "\n## Set up a mesh\n")
	lines := strings.Split(strings.TrimSpace(codeBlock.FindStringSubmatch(section)[2]), "\n")
	if len(lines) > 9 {
		s.t.Errorf("the README needs %d commands, want at most 9", len(lines))
	}
	var invitation string
	for _, line := range lines {
		node := regexp.MustCompile(`# on ([a-z]+-1)`).FindStringSubmatch(line)[1]
		if line = strings.Replace(line, "TOKEN", invitation, 1); node == "iad-1" {
			beforeFirstJoin(line)
		}
		said := s.run(node, line)
		if node == "iad-1" {
			s.wantFailure("sin-1", strings.ReplaceAll(line, "iad-1", "sin-1"), "iad-1 has already used")
			s.wantFailure(node, strings.Replace(line, "--service", "--service --region us-west", 1), "has the region us-east. Nothing has changed")
			s.wantFailure(node, strings.Replace(s.run("fra-1", "rotunda invite --region us-east --edge"), "NAME", "iad-1.example.org", 1), "To start again")
			s.wantFailure(node, "rotunda node --domain iad-1.example.org --data /root/other", "iad-1 is still running")
			s.await(node, "rotunda health --ready", "^good\n")
			s.await(node, "rotunda log members | grep -c https", "^1\n") // two members would tolerate no failure
		}
		if found := regexp.MustCompile(`--join (\S+)`).FindStringSubmatch(said); found != nil {
			invitation = found[1]
		}
		if strings.Contains(said, "#token=") {
			s.t.Errorf("%s has printed a token, although its output is not a terminal:\n%s", line, said)
		}
	}
	return regexp.MustCompile(`https://fra-1.example.org/#token=(\S+)`).FindStringSubmatch(s.run("fra-1", "rotunda console"))[1]
}

// TestReadme sets up three core nodes and two edges as the README says. The mesh then outlives its certificates and its machines.
func TestReadme(t *testing.T) {
	if !runIsolated(t) {
		return
	}
	s := newSite(t)
	host := s.follow(s.tryFailures)
	s.await("iad-1", "rotunda log members", threeVoters)
	for _, m := range s.machines {
		m.waitHealthy()
	}
	s.await("gru-1", "rotunda members", `(?s)fra-1[^\n]*core.*gru-1[^\n]*edge.*iad-1[^\n]*core.*sin-1[^\n]*core.*syd-1[^\n]*edge`)
	s.wantFailure("sin-1", "rotunda speak https://fra-1.example.org --tone 440 --duration 1s", "create")
	link := s.machines["iad-1"].startCommand("/", "rotunda speak https://iad-1.example.org --pin --tone 440 --title Kept --token "+host)
	room := rooms.FindStringSubmatch(link)[1]
	s.wantHeard(room, "fra-1", "sin-1", "gru-1", "syd-1")

	// An edge is switched off until its certificate has expired. Meanwhile the first machine is destroyed and restored.
	s.machines["syd-1"].stopNode(syscall.SIGINT)
	expired := time.After(certLife)
	file := filepath.Join(s.folder, "fra-1.backup")
	s.run("fra-1", "rotunda backup "+file)
	s.destroy("fra-1")
	s.await("sin-1", "rotunda speak https://sin-1.example.org --pin --tone 440 --duration 1s --token "+host, "/r/")
	s.install("fra-1", "second")
	s.run("fra-1", "rotunda restore --service "+file)
	s.await("fra-1", "rotunda log members", threeVoters)
	<-expired
	s.machines["syd-1"].startService()
	s.wantHeard(room, "fra-1", "gru-1", "syd-1")

	// All core nodes are destroyed, and the backup's certificate has expired. Someone has already started a new mesh on the next machine.
	for _, node := range []string{"fra-1", "iad-1", "sin-1"} {
		s.destroy(node)
	}
	m := s.install("fra-1", "third")
	s.run("fra-1", "rotunda node --domain fra-1.example.org --service")
	s.wantFailure("fra-1", "rotunda restore "+file, "a node is running")
	m.stopNode(syscall.SIGINT)
	s.wantFailure("fra-1", "rotunda restore "+file, "--new-log")
	s.run("fra-1", "rotunda restore --new-log --service "+file)
	s.await("fra-1", "rotunda rooms", room+".*Kept")
	s.await("fra-1", "rotunda members", `(?s)gru-1 +sa-east +alive.*syd-1 +au-east +alive`)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup is not private: %v, %v", info, err)
	}
}
