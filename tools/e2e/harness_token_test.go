package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"rotunda/control/auth/token"
	"rotunda/node/identity"
)

// keyFile is that of the key that signs the mesh's tokens.
func (m *mesh) keyFile(t *testing.T) (file string) {
	t.Helper()
	err := filepath.WalkDir(m.data, func(p string, _ os.DirEntry, err error) error {
		if err == nil && filepath.Base(p) == "token.key" {
			file = p
		}
		return err
	})
	if err != nil || file == "" {
		t.Fatalf("no token.key below %s: %v", m.data, err)
	}
	return file
}

// mint makes a token with the mesh's own key.
func (m *mesh) mint(t *testing.T, c token.Claims) string {
	t.Helper()
	kid, key, err := identity.LoadSigningKey(m.keyFile(t))
	if err != nil {
		t.Fatal(err)
	}
	s, err := token.NewSigner(kid, key)
	if err != nil {
		t.Fatal(err)
	}
	c.Issued, c.ID = c.Expires.Add(-2*time.Hour), "test"
	raw, err := s.Mint(c)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}
