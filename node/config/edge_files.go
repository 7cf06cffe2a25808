package config

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"rotunda/internal/textfile"
	"rotunda/node/webserver/brand"
)

// EdgeFiles returns the files of v.ForEdge as an edge gets them. stored holds the files of v by name. A file that has a problem is empty.
func (v Values) EdgeFiles(wildcard bool, stored map[string][]byte) (map[string][]byte, Problems) {
	core, _ := v.Config() // the keys of a later release are left out
	edge, _ := v.ForEdge(wildcard).Config()
	return edge.edgeFiles(stored, core.coreSecrets(func(name string) ([]byte, error) { return stored[name], nil }))
}

// edgeFiles is the only way in which a file that a setting names reaches an edge. c is the edge's configuration. Each file is parsed as what
// its key expects, and keys and certificates are encoded again, so that nothing else in the file is sent.
func (c Config) edgeFiles(stored map[string][]byte, coreSecrets []string) (files map[string][]byte, problems Problems) {
	files = map[string][]byte{}
	for _, f := range c.files() {
		content, ok := stored[*f.name]
		if !ok {
			continue
		}
		part, err := c.edgePart(f.key, content, stored, coreSecrets)
		if err != nil {
			part, problems = nil, append(problems, Problem{Key: f.key, Text: *f.name + " cannot be sent to edges: " + err.Error()})
		}
		if have, ok := files[*f.name]; !ok || !bytes.Contains(have, part) { // one file may hold both a certificate and its key
			files[*f.name] = slices.Concat(have, part)
		}
	}
	return files, problems
}

// edgePart returns what an edge needs of the file of a key.
func (c Config) edgePart(key string, content []byte, stored map[string][]byte, coreSecrets []string) ([]byte, error) {
	switch key, _, _ = strings.Cut(key, "["); key {
	case "tokens.verify", "tls.ca", "acme.roots", "autoscale.cert", "http.cert":
		if public := PublicPEM(content); len(public) > 0 {
			return public, nil
		}
		return nil, errors.New("it has no public key or certificate")
	case "autoscale.key":
		return webKey(stored[c.Autoscale.Cert], content)
	case "http.key":
		return webKey(stored[c.HTTP.Cert], content)
	case "branding.logo", "branding.dark_logo", "branding.preview_logo":
		_, err := brand.ParseLogo(content)
		return content, err
	case "acme.eab_key_file":
		line := trimmedText(content)
		if _, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(line)); err != nil || !isOneLine(line) {
			return nil, errors.New("it is not a key in base64url")
		}
		if slices.Contains(coreSecrets, line) {
			return nil, errors.New("it is also the secret of another setting")
		}
		return content, nil
	case "gossip.key_file":
		return content, nil
	}
	return nil, errors.New("edges do not use this setting")
}

// coreSecrets returns the texts of the secret files that edges do not need.
func (c Config) coreSecrets(read func(name string) ([]byte, error)) (all []string) {
	for _, f := range c.files() {
		if !f.secret || *f.name == "" || f.key == "acme.eab_key_file" {
			continue
		}
		if content, err := read(*f.name); err == nil {
			all = append(all, trimmedText(content))
		}
	}
	return all
}

func decodedText(content []byte) []byte {
	text, _ := textfile.Decode(content) // a file in an unsupported encoding counts as empty
	return text
}

func isOneLine(text string) bool { return text != "" && !strings.Contains(text, "\n") }

func trimmedText(content []byte) string { return strings.TrimSpace(string(decodedText(content))) }

// PublicPEM returns the valid public keys and certificates in a PEM text, and nothing else of it.
func PublicPEM(text []byte) (public []byte) {
	for block, rest := pem.Decode(decodedText(text)); block != nil; block, rest = pem.Decode(rest) {
		_, notKey := x509.ParsePKIXPublicKey(block.Bytes)
		_, notCertificate := x509.ParseCertificate(block.Bytes)
		if block.Type == "PUBLIC KEY" && notKey == nil || block.Type == "CERTIFICATE" && notCertificate == nil {
			public = append(public, pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes})...)
		}
	}
	return public
}

// webKey returns the private key of a web server's certificate. The mesh's own certificates have a URI or no host name.
func webKey(cert, key []byte) ([]byte, error) {
	pair, err := tls.X509KeyPair(decodedText(cert), decodedText(key))
	if err != nil {
		return nil, err
	}
	if len(pair.Leaf.DNSNames) == 0 || len(pair.Leaf.URIs) > 0 {
		return nil, errors.New("it is not the key of a web server's certificate")
	}
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}
