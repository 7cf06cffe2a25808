package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// startEtcd starts an external etcd, as packaged by Debian, and returns its address.
func startEtcd(s e2e.Site, address string, args ...string) string {
	s.T.Helper()
	address, _ = startEtcdProcess(s, address, args...)
	return address
}

// startEtcdProcess is like startEtcd, but also returns the process.
func startEtcdProcess(s e2e.Site, address string, args ...string) (string, *e2e.Command) {
	s.T.Helper()
	scheme := "http"
	if len(args) > 0 {
		scheme = "https"
	}
	client := scheme + "://" + address + ":2379"
	c := &e2e.Command{T: s.T, Name: "etcd", Ended: make(chan error, 1)}
	c.Cmd = exec.Command("etcd", append([]string{
		"--name", address, "--data-dir", filepath.Join(s.Dir, "etcd-"+address), "--listen-client-urls", client, "--advertise-client-urls", client,
		"--listen-peer-urls", "http://" + address + ":2380", "--initial-advertise-peer-urls", "http://" + address + ":2380",
		"--initial-cluster", address + "=http://" + address + ":2380",
	}, args...)...)
	c.Cmd.Stdout, c.Cmd.Stderr = &c.Stdout, &c.Stderr
	if err := c.Cmd.Start(); err != nil {
		s.T.Fatalf("%v: `make packages` installs it", err)
	}
	go func() { c.Ended <- c.Cmd.Wait() }()
	s.T.Cleanup(func() { _ = c.Cmd.Process.Kill() })
	return address + ":2379", c
}

// The control log is in the operator's existing etcd, first in plaintext and then over TLS with a private CA and client
// certificates. A node that cannot connect reports the specific cause.
func TestExternalEtcd(t *testing.T) {
	s := e2e.NewSite(t)
	first, second := s.Machine(1), s.Machine(2)
	var rooms []string
	plain := `{endpoints: ["` + startEtcd(s, "127.0.0.2") + `"]}`
	first.Start(plain)
	second.Start(plain)
	checkReplication(t, "plaintext", &rooms, first, second)
	if out := s.Run("log", "space", "--admin", first.Address+":9090"); !strings.Contains(out, "of 2.0 GiB") || !strings.Contains(out, rooms[0]) {
		t.Errorf("log space lacks etcd's default quota or a room:\n%s", out)
	}
	e2e.Until(t, "the metrics have etcd's quota", func() bool { return first.Series("rotunda_log_size_max_bytes") == 2<<30 })
	if out, err := exec.Command(e2e.BuiltBinary(t), "log", "remove", "127.0.0.2", "--admin", first.Address+":9090").CombinedOutput(); err == nil || !strings.Contains(string(out), "your own etcd") {
		t.Errorf("removing a member of an external etcd: got %v, want a refusal\n%s", err, out)
	}
	first.Stop()
	second.Stop()

	own := e2e.Site{T: t, Dir: filepath.Join(s.Dir, "own")}
	own.Run("certs", "init", "--dir", own.Dir)
	for _, name := range []string{"etcd", "client"} {
		own.Run("certs", "node", name, "--region", "eu-west", "--host", "127.0.0.3", "--dir", own.Dir)
	}
	file := func(name string) string { return filepath.Join(own.Dir, name) }
	address := startEtcd(own, "127.0.0.3", "--cert-file", file("etcd.crt"), "--key-file", file("etcd.key"), "--client-cert-auth", "--trusted-ca-file", file("ca.crt"))
	keys := `, ca: own/ca.crt, cert: own/client.crt, key: own/client.key}`
	for _, m := range []*e2e.Machine{first, second} { // discard the state that came from the first etcd
		if err := os.RemoveAll(m.DataDir()); err != nil {
			t.Fatal(err)
		}
	}
	rooms = nil
	first.Start(`{endpoints: ["` + address + `"]` + keys)
	second.Start(`{endpoints: ["https://` + address + `"]` + keys)
	checkReplication(t, "TLS", &rooms, first, second)
	second.Stop()

	for name, tc := range map[string]struct{ log, want string }{
		"unknown CA":              {`{endpoints: ["https://` + address + `"]}`, "certificate signed by unknown authority"},
		"no certificate":          {`{endpoints: ["` + address + `"], ca: own/ca.crt}`, "tls: "},
		"plaintext to a TLS etcd": {`{endpoints: ["http://` + address + `"]}`, "write https://"},
		"TLS to a plaintext etcd": {`{endpoints: ["https://127.0.0.2:2379"]}`, "an etcd without TLS is http://"},
		"connection refused":      {`{endpoints: ["127.0.0.4:2379"]}`, "127.0.0.4:2379: connect: connection refused"},
	} {
		second.Launch(tc.log)
		e2e.Until(t, "the node reports: "+name, func() bool { status, ready := second.Health(); return !ready && strings.Contains(status, tc.want) })
		second.Stop()
		t.Log(name, "is reported")
	}
	if out := s.Run("node", "--config", second.Configure(`{endpoints: ["https://`+address+`"]}`), "--check"); !strings.Contains(out, "warning: log.endpoints: "+address+": tls: ") {
		t.Errorf("--check does not report the TLS error: %s", out)
	}
}
