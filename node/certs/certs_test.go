package certs

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rotunda/node/identity"
)

// A node reports which of its certificates have expired.
func TestExpiredCertificates(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	a, err := identity.CreateAuthority(dir, "test", now)
	must(t, err)
	_, err = a.CreateNode(dir, identity.NodeRequest{ID: "a", Region: "eu", Life: time.Hour}, now)
	must(t, err)
	in := func(name string) string { return filepath.Join(dir, name) }
	id, err := identity.LoadNode(in("ca.crt"), in("a.crt"), in("a.key"), now)
	must(t, err)
	var n Store
	n.identity.Store(id)
	n.webCertificate.Store(&id.Certificate)
	if faults := n.Faults(now); len(faults) > 0 {
		t.Errorf("valid certificates: got %v, want no problems", faults)
	}
	faults := strings.Join(n.Faults(now.Add(2*time.Hour)), "; ")
	if !strings.Contains(faults, "http.cert") || !strings.Contains(faults, "tls.cert") {
		t.Errorf("got %q, want both certificates reported as expired", faults)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
