package e2e

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func (s site) writeFile(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// Three control nodes form a cluster although every key and certificate was saved as Windows PowerShell saves text.
func TestKeysSavedAsUTF16(t *testing.T) {
	s := newSite(t)
	nodes := []*machine{s.machine(1), s.machine(2), s.machine(3)}
	files, err := fs.Glob(os.DirFS(s.dir), "*.*")
	if err != nil || len(files) < 10 {
		t.Fatalf("found the files %v, %v", files, err)
	}
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil {
			t.Fatal(err)
		}
		s.writeFile(name, "\xff\xfe"+strings.Join(strings.Split(strings.ReplaceAll(string(text), "\n", "\r\n"), ""), "\x00")+"\x00")
	}
	s.run("token", "--sub", "ada", "--role", "Host", "--key", filepath.Join(s.dir, "token.key"))
	log := "{control: [" + nodes[0].controlEntry() + ", " + nodes[1].controlEntry() + ", " + nodes[2].controlEntry() + "]}"
	for _, m := range nodes {
		m.launch(log)
	}
	for _, m := range nodes {
		until(t, m.id+" is ready", func() bool { status, ready := m.health(); return ready && !strings.Contains(status, "but") })
	}
	checkReplication(t, "UTF-16", new([]string), nodes...)
}

// A secret of mode 0444 is accepted on a read-only mount, as Docker provides it, and refused on a writable one.
func TestSecretOnReadOnlyMount(t *testing.T) {
	s := newSite(t)
	config, key := s.machine(1).configure(""), filepath.Join(s.dir, "gossip.key")
	if err := os.Chmod(key, 0o444); err != nil {
		t.Fatal(err)
	}
	check := []string{builtBinary(t), "node", "--check", "--config", config}
	if out, err := exec.Command(check[0], check[1:]...).CombinedOutput(); err == nil || !strings.Contains(string(out), "chmod 600 "+key) {
		t.Errorf("on a writable mount: %v\n%s", err, out)
	}
	script := `mount --bind -o ro "$0" "$0" && exec "$@"`
	out, err := exec.Command("unshare", append([]string{"--map-root-user", "--mount", "sh", "-c", script, key}, check...)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "good:") || !strings.Contains(string(out), "defaultMode") {
		t.Errorf("on a read-only mount: %v\n%s", err, out)
	}
}
