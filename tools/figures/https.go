package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"
)

// trustedFile is the variable from which Go programs, including this one and its children, read the certificates that they trust.
const trustedFile = "SSL_CERT_FILE"

// httpsFlags returns the flags with which `rotunda up` serves the certificate from trustNewCertificate.
func httpsFlags() []string {
	cert := os.Getenv(trustedFile)
	return []string{"--cert", cert, "--key", cert + ".key"}
}

// trustNewCertificate writes a self-signed P-256 certificate for the loopback address into dir, and sets trustedFile to it.
// It must be called before the first TLS connection.
func trustNewCertificate(dir string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, err1 := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, err2 := x509.MarshalPKCS8PrivateKey(key)
	file := filepath.Join(dir, "web.crt")
	return errors.Join(err1, err2,
		os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(file+".key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
		os.Setenv(trustedFile, file))
}
