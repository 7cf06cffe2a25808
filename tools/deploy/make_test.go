package main

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// dryRun returns the commands that make would run.
func dryRun(t *testing.T, args ...string) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), "make", append([]string{"-C", repository, "--dry-run"}, args...)...)
	c.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=")
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// The first run of make takes minutes, so each step that downloads something must print a notice first.
func TestLongStepsAreAnnounced(t *testing.T) {
	out := dryRun(t, "--always-make", "web", "build")
	announced := map[string]bool{}
	before := ""
	for line := range strings.Lines(out) {
		for _, step := range []string{"npm ci ", "go build "} {
			if strings.Contains(line, step) {
				announced[step] = strings.Contains(before, `echo "Fetching `) && strings.Contains(before, "minute")
			}
		}
		before = line
	}
	if !announced["npm ci "] || !announced["go build "] {
		t.Errorf("announced: %v, in\n%s", announced, out)
	}
}

// installedBy returns the sorted names of the Debian packages that the targets install on a new machine.
func installedBy(t *testing.T, targets ...string) []string {
	t.Helper()
	var packages []string
	for _, list := range regexp.MustCompile(`missing=; for p in ([^;]*);`).FindAllStringSubmatch(dryRun(t, targets...), -1) {
		for entry := range strings.FieldsSeq(list[1]) {
			_, name, _ := strings.Cut(entry, ":")
			packages = append(packages, name)
		}
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}

func TestMakeTestInstallsOnlyWhatItRuns(t *testing.T) {
	base := installedBy(t, "test")
	want := strings.Fields("chromium-headless-shell espeak-ng ffmpeg fontconfig fonts-dejavu-core iproute2 " +
		"pocketsphinx pocketsphinx-en-us pocketsphinx-testdata")
	if !slices.Equal(base, want) {
		t.Errorf("make test installs %v, want %v", base, want)
	}
	all := installedBy(t, "packages")
	for _, name := range append(want, "squid", "haproxy", "nginx-light", "caddy", "etcd-server", "prometheus") {
		if !slices.Contains(all, name) {
			t.Errorf("make packages does not install %s", name)
		}
	}
	for _, targets := range []string{"test-system", "lint test test-system", "test-deploy", "test-e2e", "test-timing"} {
		if got := installedBy(t, strings.Fields(targets)...); !slices.Equal(got, all) {
			t.Errorf("make %s installs %v, want %v", targets, got, all)
		}
	}
}
