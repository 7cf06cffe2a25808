package filewatch

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestPoll(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	write := func(name, text string) error { return os.WriteFile(in(name), []byte(text), 0o600) }
	// publish replaces both files as the kubelet does.
	publish := func(version string) {
		must(os.Mkdir(in(version), 0o700), write(version+"/cert", version), write(version+"/key", version),
			os.Symlink(version, in("..new")), os.Rename(in("..new"), in("..data")))
	}
	var w Watcher
	var current string
	load := func() error {
		cert, _ := os.ReadFile(in("cert"))
		if key, err := os.ReadFile(in("key")); err != nil || string(cert) != string(key) {
			return errors.New("the key does not match")
		}
		current = string(cert)
		return nil
	}
	expect := func(polls int, want string, wantChanges, wantErrors int) {
		t.Helper()
		changes, errs := 0, 0
		for range polls {
			changed, err := w.Poll(load, in("cert"), in("key"))
			if changed {
				changes++
			}
			if err != nil {
				errs++
			}
		}
		if current != want || changes != wantChanges || errs != wantErrors {
			t.Errorf("got %s, %d changes and %d errors; want %s, %d and %d", current, changes, errs, want, wantChanges, wantErrors)
		}
	}
	publish("v1")
	must(os.Symlink("..data/cert", in("cert")), os.Symlink("..data/key", in("key")))
	expect(5, "v1", 0, 0)
	publish("v2")
	expect(1, "v1", 0, 0)
	expect(5, "v2", 1, 0)
	must(write("cert", "v3"))
	expect(3, "v2", 0, 0)
	expect(3*reportAfter, "v2", 0, 1)
	must(write("key", "v3"))
	expect(2, "v3", 1, 0)
	must(os.Remove(in("key")))
	expect(3*reportAfter, "v3", 0, 1)
}
