package operate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProbeTokensFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tokens")
	for text, want := range map[string]string{"\ufeffa.b.c\r\nd.e.f\r\n": "a.b.c d.e.f", "a.b.c\n": "", "": ""} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		tokens, err := readProbeTokens(file)
		if got := strings.TrimSpace(tokens.Speaker + " " + tokens.Listener); got != want || (err != nil) != (want == "") {
			t.Errorf("readProbeTokens(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}
