package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// startEtcd starts an external etcd, as packaged by Debian, and returns its address.
func (s site) startEtcd(address string, args ...string) string {
	s.t.Helper()
	address, _ = s.startEtcdProcess(address, args...)
	return address
}

// startEtcdProcess is like startEtcd, but also returns the process.
func (s site) startEtcdProcess(address string, args ...string) (string, *command) {
	s.t.Helper()
	scheme := "http"
	if len(args) > 0 {
		scheme = "https"
	}
	client := scheme + "://" + address + ":2379"
	c := &command{t: s.t, name: "etcd", ended: make(chan error, 1)}
	c.cmd = exec.Command("etcd", append([]string{
		"--name", address, "--data-dir", filepath.Join(s.dir, "etcd-"+address), "--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", "http://" + address + ":2380", "--initial-advertise-peer-urls", "http://" + address + ":2380",
		"--initial-cluster", address + "=http://" + address + ":2380",
	}, args...)...)
	c.cmd.Stdout, c.cmd.Stderr = &c.stdout, &c.stderr
	if err := c.cmd.Start(); err != nil {
		s.t.Fatalf("%v: `make packages` installs it", err)
	}
	go func() { c.ended <- c.cmd.Wait() }()
	s.t.Cleanup(func() { _ = c.cmd.Process.Kill() })
	return address + ":2379", c
}

// The control log is in the operator's existing etcd, first in plaintext and then over TLS with a private CA and client
// certificates. A node that cannot connect reports the specific cause.
func TestExternalEtcd(t *testing.T) {
	s := newSite(t)
	first, second := s.machine(1), s.machine(2)
	var rooms []string
	plain := `{endpoints: ["` + s.startEtcd("127.0.0.2") + `"]}`
	first.start(plain)
	second.start(plain)
	checkReplication(t, "plaintext", &rooms, first, second)
	if out := s.run("log", "space", "--admin", first.address+":9090"); !strings.Contains(out, "of 2.0 GiB") || !strings.Contains(out, rooms[0]) {
		t.Errorf("log space lacks etcd's default quota or a room:\n%s", out)
	}
	until(t, "the metrics have etcd's quota", func() bool { return first.series("rotunda_log_size_max_bytes") == 2<<30 })
	if out, err := exec.Command(builtBinary(t), "log", "remove", "127.0.0.2", "--admin", first.address+":9090").CombinedOutput(); err == nil || !strings.Contains(string(out), "your own etcd") {
		t.Errorf("removing a member of an external etcd: got %v, want a refusal\n%s", err, out)
	}
	first.stop()
	second.stop()

	own := site{t, filepath.Join(s.dir, "own")}
	own.run("certs", "init", "--dir", own.dir)
	for _, name := range []string{"etcd", "client"} {
		own.run("certs", "node", name, "--region", "eu-west", "--host", "127.0.0.3", "--dir", own.dir)
	}
	file := func(name string) string { return filepath.Join(own.dir, name) }
	address := own.startEtcd("127.0.0.3", "--cert-file", file("etcd.crt"), "--key-file", file("etcd.key"), "--client-cert-auth", "--trusted-ca-file", file("ca.crt"))
	keys := `, ca: own/ca.crt, cert: own/client.crt, key: own/client.key}`
	for _, m := range []*machine{first, second} { // discard the state that came from the first etcd
		if err := os.RemoveAll(m.dataDir()); err != nil {
			t.Fatal(err)
		}
	}
	rooms = nil
	first.start(`{endpoints: ["` + address + `"]` + keys)
	second.start(`{endpoints: ["https://` + address + `"]` + keys)
	checkReplication(t, "TLS", &rooms, first, second)
	second.stop()

	for name, tc := range map[string]struct{ log, want string }{
		"unknown CA":              {`{endpoints: ["https://` + address + `"]}`, "certificate signed by unknown authority"},
		"no certificate":          {`{endpoints: ["` + address + `"], ca: own/ca.crt}`, "tls: "},
		"plaintext to a TLS etcd": {`{endpoints: ["http://` + address + `"]}`, "write https://"},
		"TLS to a plaintext etcd": {`{endpoints: ["https://127.0.0.2:2379"]}`, "an etcd without TLS is http://"},
		"connection refused":      {`{endpoints: ["127.0.0.4:2379"]}`, "127.0.0.4:2379: connect: connection refused"},
	} {
		second.launch(tc.log)
		until(t, "the node reports: "+name, func() bool { status, ready := second.health(); return !ready && strings.Contains(status, tc.want) })
		second.stop()
		t.Log(name, "is reported")
	}
	if out := s.run("node", "--config", second.configure(`{endpoints: ["https://`+address+`"]}`), "--check"); !strings.Contains(out, "warning: log.endpoints: "+address+": tls: ") {
		t.Errorf("--check does not report the TLS error: %s", out)
	}
}
