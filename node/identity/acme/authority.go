package acme

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// responseSizeMax bounds how many bytes of a CA's response are read.
const responseSizeMax = 1 << 20

// captureFailure records why the CA rejected a host, because autocert does not report it. The response body remains
// readable.
func (m *Manager) captureFailure(resp *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(resp.Body, responseSizeMax))
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	var authorization struct { // RFC 8555 §7.1.4
		Identifier struct{ Value string }
		Challenges []struct{ Error struct{ Detail string } }
	}
	if json.Unmarshal(body, &authorization) != nil {
		return nil // not an authorization; for example, a certificate
	}
	for _, n := range m.hosts {
		for _, c := range authorization.Challenges {
			if n.host == authorization.Identifier.Value && c.Error.Detail != "" {
				caError := fmt.Sprintf("the authority says: %.300q", c.Error.Detail)
				n.caError.Store(&caError)
			}
		}
	}
	return nil
}

// cacheDir returns the cache directory under base for a CA's directory URL. Each CA has its own directory, so that a
// staging certificate is not served once the production CA is configured. Older versions stored files directly in base;
// cacheDir moves those into the new directory.
func cacheDir(base, directory string) (string, error) {
	u, err := url.Parse(directory)
	if err != nil {
		return "", fmt.Errorf("acme: invalid directory URL: %w", err)
	}
	folder := filepath.Join(base, strings.Map(func(r rune) rune {
		if r == '.' || r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' {
			return r
		}
		return '-'
	}, strings.ToLower(u.Host+u.Path)))
	if _, err := os.Stat(folder); err == nil {
		return folder, nil
	}
	old, err := os.ReadDir(base)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return "", err
	}
	for _, f := range old {
		if from := filepath.Join(base, f.Name()); f.Type().IsRegular() && isStaging(from) == strings.Contains(directory, "staging") {
			if err := os.Rename(from, filepath.Join(folder, f.Name())); err != nil {
				return "", err
			}
		}
	}
	return folder, nil
}

// isStaging reports whether the file contains a certificate from Let's Encrypt's staging CA, judging by its issuer.
// Browsers do not trust those.
func isStaging(file string) bool {
	rest, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return false
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && strings.Contains(c.Issuer.String(), "STAGING") {
			return true
		}
	}
}
