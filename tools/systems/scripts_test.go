package systems

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// runWith runs a script of the tools on a machine that has only the given programs, which are shell commands.
func runWith(t *testing.T, programs map[string]string, script string, args ...string) (output string, ok bool) {
	t.Helper()
	dir := t.TempDir()
	for name, command := range programs {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+command+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	c := exec.CommandContext(t.Context(), "../"+script, args...)
	c.Env = []string{"PATH=" + dir, "SBIN=" + dir}
	out, err := c.CombinedOutput()
	return string(out), err == nil
}

func TestPrerequisites(t *testing.T) {
	const debian = " ffmpeg espeak-ng fontconfig fonts-dejavu-core iproute2 chromium-headless-shell\n"
	for _, c := range []struct {
		name, system, uid, programs, want string
		ok                                bool
	}{
		{"root", "Linux", "0", "node npm apt-get sudo", "ran apt-get install -y -qq --no-install-recommends" + debian, true},
		{"user", "Linux", "1000", "node npm apt-get sudo", "  sudo apt-get install --no-install-recommends" + debian, false},
		{"another Linux", "Linux", "0", "node npm sudo", "Debian packages:\n " + debian, false},
		{"macOS", "Darwin", "501", "node npm brew sudo", "  brew install ffmpeg espeak-ng google-chrome\n", false},
		{"complete macOS", "Darwin", "501", "node npm ffmpeg espeak-ng chromium", "", true},
		{"no Node.js", "Linux", "0", "apt-get", "install.md#nodejs.\n", false},
	} {
		programs := map[string]string{"uname": "echo " + c.system, "id": "echo " + c.uid}
		for name := range strings.FieldsSeq(c.programs) {
			programs[name] = `echo "ran ` + name + ` $*" >&2`
		}
		out, ok := runWith(t, programs, "prerequisites")
		if ok != c.ok || !strings.HasSuffix(out, c.want) || strings.Contains(out, "ran ") != (c.name == "root") {
			t.Errorf("%s: success is %t with output %q, want %t and %q", c.name, ok, out, c.ok, c.want)
		}
	}
}

// In a container job on GitHub, root runs the tests in a checkout that belongs to the user 1001.
func TestApartWritesToAnotherUsersCheckout(t *testing.T) {
	script, err := filepath.Abs("../apart")
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), script, "mkdir", "artefacts")
	if c.Dir = t.TempDir(); os.Getuid() == 0 { // other users can only have their own checkout
		if err := os.Chown(c.Dir, 1001, 1001); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

func TestStages(t *testing.T) {
	programs := map[string]string{"date": "echo 0", "make": `test "$2" != bad`}
	for stages, want := range map[string]string{
		"a b":     `a +0:00  ok\nb +0:00  ok\ntotal`,
		"a bad b": `bad +0:00  FAILED\nb +0:00  ok\ntotal`,
		"bad b":   `bad +0:00  FAILED\ntotal`,
	} {
		out, ok := runWith(t, programs, "stages", strings.Fields(stages)...)
		if ok == strings.Contains(stages, "bad") || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: success is %t, with output\n%s", stages, ok, out)
		}
	}
}
