package main

import (
	"os"
	"os/exec"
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
