package main

import (
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// With --cert and --key, every node serves HTTPS with that certificate.
func TestUpWithHTTPS(t *testing.T) {
	source := httptest.NewTLSServer(nil) // provides a certificate for 127.0.0.1, and a client that trusts it
	defer source.Close()
	key, err := x509.MarshalPKCS8PrivateKey(source.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	certFile, keyFile := filepath.Join(t.TempDir(), "web.crt"), filepath.Join(t.TempDir(), "web.key")
	for name, block := range map[string]*pem.Block{certFile: {Type: "CERTIFICATE", Bytes: source.Certificate().Raw}, keyFile: {Type: "PRIVATE KEY", Bytes: key}} {
		if err := os.WriteFile(name, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if r := start(t, "up", "--http", "127.0.0.1:0", "--cert", certFile); r.ended(t) != 2 || !strings.Contains(r.stderr.String(), "--cert and --key") {
		t.Errorf("--cert without --key printed %q, want a usage error that names both", r.stderr)
	}
	_, rows := startUp(t, "--regions", "eu-west,us-east", "--cert", certFile, "--key", keyFile)
	if len(rows) != 2 {
		t.Fatalf("got %d nodes, want 2", len(rows))
	}
	for _, node := range rows {
		res, err := source.Client().Get(node.url + "/v1/rooms")
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.TLS == nil || res.StatusCode != http.StatusOK {
			t.Errorf("%s answered %s, want 200 over TLS", node.url, res.Status)
		}
	}
}
