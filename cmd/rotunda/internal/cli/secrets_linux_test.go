package cli

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestHideSecrets(t *testing.T) {
	if os.Getenv("HIDE_SECRETS") != "" {
		HideSecrets()
		shown, _ := os.ReadFile("/proc/self/cmdline")
		fmt.Printf("%s\n%s\n", strings.ReplaceAll(string(shown), "\x00", " "), strings.Join(os.Args, " "))
		return
	}
	const given = "--token abc --token=abc https://a.test/r/k3v9#key=abc http://a.test/r/k3v9?token=abc https://a.test/r/k3v9%23key%3Dabc https://a.test --name Ada"
	const want = "--token *** --token=*** https://a.test/r/k3v9#******* http://a.test/r/k3v9?********* https://a.test/r/k3v9%23********* https://a.test --name Ada"
	c := exec.CommandContext(t.Context(), os.Args[0], strings.Fields("-test.run=^TestHideSecrets$ -- "+given)...)
	c.Env = append(os.Environ(), "HIDE_SECRETS=1")
	out, err := c.Output()
	if shown, kept, _ := strings.Cut(string(out), "\n"); err != nil || !strings.Contains(shown, want) || !strings.Contains(kept, given) {
		t.Errorf("got %v; ps shows %q, and the command has %q", err, shown, kept)
	}
}
