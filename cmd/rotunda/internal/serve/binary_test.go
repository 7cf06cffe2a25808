//go:build unix

package serve

import (
	"os"
	"path/filepath"
	"testing"
)

// A restart is refused if the installed binary does not run, so that the node keeps running.
func TestCheckBinary(t *testing.T) {
	for content, runs := range map[string]bool{
		"#!/bin/sh\necho rotunda version 9.0.0": true, "#!/bin/sh\necho other": false, "#!/bin/sh\nexit 1": false, "<html>404</html>": false, "": false,
	} {
		path := filepath.Join(t.TempDir(), "rotunda")
		if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := checkBinary(t.Context(), path); (err == nil) != runs {
			t.Errorf("checkBinary of %q: %v", content, err)
		}
	}
}

func TestInstalledPathKeepsASymbolicLink(t *testing.T) {
	running, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "rotunda")
	if err := os.Symlink(running, link); err != nil {
		t.Fatal(err)
	}
	for arg0, want := range map[string]string{link: link, "sh": running, "no-such-program": running} {
		if got := installedPath(arg0); got != want {
			t.Errorf("installedPath(%q) = %q, want %q", arg0, got, want)
		}
	}
}
