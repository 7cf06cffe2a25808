package system

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// Three control nodes form a cluster although every key and certificate was saved as Windows PowerShell saves text.
func TestKeysSavedAsUTF16(t *testing.T) {
	s := e2e.NewSite(t)
	nodes := []*e2e.Machine{s.Machine(1), s.Machine(2), s.Machine(3)}
	files, err := fs.Glob(os.DirFS(s.Dir), "*.*")
	if err != nil || len(files) < 10 {
		t.Fatalf("found the files %v, %v", files, err)
	}
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(s.Dir, name))
		if err != nil {
			t.Fatal(err)
		}
		s.WriteFile(name, "\xff\xfe"+strings.Join(strings.Split(strings.ReplaceAll(string(text), "\n", "\r\n"), ""), "\x00")+"\x00")
	}
	s.Run("token", "--sub", "ada", "--role", "Host", "--key", filepath.Join(s.Dir, "token.key"))
	log := "{control: [" + nodes[0].ControlEntry() + ", " + nodes[1].ControlEntry() + ", " + nodes[2].ControlEntry() + "]}"
	for _, m := range nodes {
		m.Launch(log)
	}
	for _, m := range nodes {
		e2e.Until(t, m.ID+" is ready", func() bool { status, ready := m.Health(); return ready && !strings.Contains(status, "but") })
	}
	checkReplication(t, "UTF-16", new([]string), nodes...)
}

// A secret of mode 0444 is accepted on a read-only mount, as Docker provides it, and refused on a writable one.
func TestSecretOnReadOnlyMount(t *testing.T) {
	s := e2e.NewSite(t)
	config, key := s.Machine(1).Configure(""), filepath.Join(s.Dir, "gossip.key")
	if err := os.Chmod(key, 0o444); err != nil {
		t.Fatal(err)
	}
	check := []string{e2e.BuiltBinary(t), "node", "--check", "--config", config}
	if out, err := exec.Command(check[0], check[1:]...).CombinedOutput(); err == nil || !strings.Contains(string(out), "chmod 600 "+key) {
		t.Errorf("on a writable mount: %v\n%s", err, out)
	}
	script := `mount --bind -o ro "$0" "$0" && exec "$@"`
	out, err := exec.Command("unshare", append([]string{"--map-root-user", "--mount", "sh", "-c", script, key}, check...)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "good:") || !strings.Contains(string(out), "defaultMode") {
		t.Errorf("on a read-only mount: %v\n%s", err, out)
	}
}
