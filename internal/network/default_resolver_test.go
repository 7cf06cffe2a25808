package network

import (
	"os"
	"path/filepath"
	"testing"
)

// UseResolvConf makes the package read text instead of /etc/resolv.conf, until the test ends.
func UseResolvConf(t *testing.T, text string) {
	previous := resolvConf
	t.Cleanup(func() { resolvConf = previous })
	resolvConf = filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(resolvConf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
