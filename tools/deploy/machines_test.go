package main

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// isolated is the environment variable that names the binary under test inside the isolated process.
const isolated = "ISOLATED_ROTUNDA"

// runIsolated reruns the test as root in new mount, PID and network namespaces. It reports whether the caller is that
// isolated process.
func runIsolated(t *testing.T) bool {
	t.Helper()
	if os.Getenv(isolated) != "" {
		return true
	}
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	binary, err := filepath.Abs(filepath.Join(root, "usr/bin/rotunda"))
	if err != nil {
		t.Fatal(err)
	}
	command := []string{
		"unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "env", isolated + "=" + binary,
		os.Args[0], "-test.run=^" + t.Name() + "$", "-test.v", "-test.timeout=10m",
	}
	if os.Getuid() != 0 {
		command = append([]string{"sudo", "-n"}, command...)
	}
	c := exec.CommandContext(t.Context(), command[0], command[1:]...)
	said, err := c.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, said)
	} else {
		t.Logf("%s", said)
	}
	return false
}

// network is a set of simulated machines, connected to each other and to this process by a bridge.
type network struct {
	t       *testing.T
	folder  string   // in memory
	hosts   string   // content of /etc/hosts on every machine
	environ []string // environment of every command
	cables  int
	nodes   map[string]*exec.Cmd // by machine name
}

// gateway is this process's address.
const gateway = "100.64.0.1"

func newNetwork(t *testing.T) *network {
	t.Helper()
	n := &network{t: t, folder: t.TempDir(), hosts: "127.0.0.1 localhost\n", environ: os.Environ(), nodes: map[string]*exec.Cmd{}}
	n.do("mount", "-t", "tmpfs", "tmpfs", n.folder)
	t.Cleanup(func() { n.do("umount", "--lazy", n.folder) })
	for _, line := range []string{"link set lo up", "link add hub type bridge", "addr add " + gateway + "/32 dev hub", "link set hub up", "route add default dev hub"} {
		n.do("ip", strings.Fields(line)...)
	}
	return n
}

func (n *network) do(command string, args ...string) {
	n.t.Helper()
	if said, err := exec.Command(command, args...).CombinedOutput(); err != nil {
		n.t.Fatalf("%s %v: %v %s", command, args, err, said)
	}
}

// machine is a simulated host with its own address and its own directories for a node's data and keys. An idle
// process keeps its namespaces alive.
type machine struct {
	*network
	name, pid string
}

// start creates a machine. The binary under test is in its /usr/local/bin.
func (n *network) start(name, address string) machine {
	n.t.Helper()
	const begin = `set -eu
for d in etc var/lib usr/local/bin root; do
  mkdir -p "$0/$d" "$0/work/$d"
  mount -t overlay overlay -o "lowerdir=/$d,upperdir=$0/$d,workdir=$0/work/$d" "/$d"
done
cp "$0/hosts" /etc/hosts
test ! -e "$0/../roots.crt" || cp "$0/../roots.crt" /etc/roots.crt
touch /usr/local/bin/rotunda
mount --bind "$1" /usr/local/bin/rotunda
echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start # replaces the unit's CAP_NET_BIND_SERVICE
echo begun
exec cat`
	own := filepath.Join(n.folder, name)
	if err := errorsOf(os.Mkdir(own, 0o755), os.WriteFile(filepath.Join(own, "hosts"), []byte(n.hosts), 0o644)); err != nil {
		n.t.Fatal(err)
	}
	keeper := exec.Command("unshare", "--mount", "--net", "--", "sh", "-c", begin, own, os.Getenv(isolated))
	keeper.Stderr = os.Stderr
	in, err := keeper.StdinPipe() // cat exits when the pipe closes
	out, outErr := keeper.StdoutPipe()
	if err := errorsOf(err, outErr, keeper.Start()); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = in.Close(); _ = keeper.Wait() })
	if line, err := bufio.NewReader(out).ReadString('\n'); err != nil || line != "begun\n" {
		n.t.Fatalf("%s did not start: %q, %v", name, line, err)
	}
	m := machine{n, name, fmt.Sprint(keeper.Process.Pid)}
	n.cables++
	n.do("ip", strings.Fields(fmt.Sprintf("link add port%d type veth peer name eth0 netns %s", n.cables, m.pid))...)
	n.do("ip", strings.Fields(fmt.Sprintf("link set port%d master hub up", n.cables))...)
	for _, line := range []string{"link set lo up", "addr add " + address + "/32 dev eth0", "link set eth0 up", "route add default dev eth0"} {
		m.mustRun("/", "ip "+line)
	}
	return m
}

// command returns a command that runs a shell line on m, in folder.
func (m machine) command(folder, line string) *exec.Cmd {
	c := exec.Command("nsenter", "--target", m.pid, "--mount", "--net", "--", "sh", "-euc", `cd "$0"; `+line, folder)
	c.Env = m.environ
	return c
}

// write writes text to a file on m.
func (n *network) write(m machine, file, text string) {
	n.t.Helper()
	at := filepath.Join(n.folder, "text")
	if err := os.WriteFile(at, []byte(text), 0o644); err != nil {
		n.t.Fatal(err)
	}
	m.mustRun("/", "cp "+at+" "+file)
}

// mustRun runs a shell line on m and returns its standard output. The test fails if the command does.
func (m machine) mustRun(folder, line string) string {
	m.t.Helper()
	c := m.command(folder, line)
	var out, said bytes.Buffer
	c.Stdout, c.Stderr = &out, &said
	if err := c.Run(); err != nil {
		m.t.Fatalf("%s: %s: %v\n%s%s", m.name, line, err, out.String(), said.String())
	}
	return out.String()
}

// startCommand starts a shell line on m and returns its first non-empty line of output. The command is stopped when the
// test ends.
func (m machine) startCommand(folder, line string) string {
	m.t.Helper()
	c := m.command(folder, "exec "+line)
	var said bytes.Buffer
	c.Stderr = &said
	out, err := c.StdoutPipe()
	if err := errorsOf(err, c.Start()); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() {
		_ = c.Process.Signal(syscall.SIGTERM) // it may be gone already
		_ = c.Wait()
		if m.t.Failed() {
			m.t.Logf("%s: %s\n%s", m.name, line, said.String())
		}
	})
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if strings.TrimSpace(lines.Text()) != "" {
			return lines.Text()
		}
	}
	m.t.Fatalf("%s: %s exited without output: %s", m.name, line, said.String())
	return ""
}

// copyKeys copies a node's files to m as documented: its certificate, key and region key, the three files that all nodes
// share, and its configuration.
func (m machine) copyKeys(desk machine, config string) {
	m.t.Helper()
	copied := filepath.Join(m.folder, "copied")
	desk.mustRun("/root/certs", fmt.Sprintf("mkdir -p %[2]s; cp -p ca.crt gossip.key token.key %[1]s.crt %[1]s.key %[1]s.region %[2]s", m.name, copied))
	m.mustRun("/", "mkdir -p /etc/rotunda; cp -p "+copied+"/* /etc/rotunda; rm -r "+copied)
	m.write(m, "/etc/rotunda/node.yaml", config)
}

// install creates the service user and lets its group read the keys.
func (m machine) install() {
	m.t.Helper()
	m.mustRun("/", "useradd --system --shell /usr/sbin/nologin rotunda; chown root:rotunda /etc/rotunda/*; chmod 0640 /etc/rotunda/*")
}

// systemctl emulates systemd, which these machines do not run.
func (m machine) systemctl(line string) {
	m.t.Helper()
	switch line {
	case "systemctl restart rotunda", "systemctl enable --now rotunda":
		m.startService()
	default:
		m.t.Fatalf("unsupported command %q", line)
	}
}

// stopNode stops the machine's node, if one runs, and waits for it.
func (m machine) stopNode(by syscall.Signal) {
	if c := m.nodes[m.name]; c != nil {
		_ = c.Process.Signal(by) // it may be gone already
		_ = c.Wait()
	}
}

// startService starts a node with the command and user of the systemd unit.
func (m machine) startService() {
	m.t.Helper()
	unit, err := os.ReadFile(filepath.Join(repository, "deploy/systemd/rotunda.service"))
	if err != nil {
		m.t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(unit), "\nExecStart=")
	line, _, _ := strings.Cut(rest, "\n")
	m.mustRun("/", "install -d -o rotunda -g rotunda -m 0700 /var/lib/rotunda") // StateDirectory
	m.startNode("/", "setpriv --reuid rotunda --regid rotunda --init-groups "+line)
}

// startNode runs a node from a shell line until the test ends or another node starts on m.
func (m machine) startNode(folder, line string) {
	m.t.Helper()
	log := filepath.Join(m.folder, m.name, "log")
	m.stopNode(syscall.SIGTERM)
	c := m.command(folder, "exec "+line)
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		m.t.Fatal(err)
	}
	defer file.Close()
	c.Stdout, c.Stderr = file, file
	if err := c.Start(); err != nil {
		m.t.Fatal(err)
	}
	if m.nodes[m.name] == nil {
		m.t.Cleanup(func() {
			m.stopNode(syscall.SIGINT)
			if b, err := os.ReadFile(log); err == nil && m.t.Failed() {
				m.t.Logf("%s:\n%s", m.name, b[max(0, len(b)-8000):])
			}
		})
	}
	m.nodes[m.name] = c
}

// waitHealthy waits until the node is ready and not degraded.
func (m machine) waitHealthy() {
	m.t.Helper()
	var said []byte
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if said, _ = m.command("/", "rotunda health --ready").CombinedOutput(); string(said) == "good\n" {
			return
		}
	}
	m.t.Fatalf("%s is not healthy: %s", m.name, said)
}
