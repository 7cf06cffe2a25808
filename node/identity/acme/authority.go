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

// answerSizeMax bounds what is read of an authority's answer, in bytes.
const answerSizeMax = 1 << 20

// overhear notes why the authority refuses a name: the library says only that it did. The answer can be read as before.
func (m *Manager) overhear(answer *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(answer.Body, answerSizeMax))
	if err := errors.Join(err, answer.Body.Close()); err != nil {
		return err
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	var authorization struct { // RFC 8555 §7.1.4
		Identifier struct{ Value string }
		Challenges []struct{ Error struct{ Detail string } }
	}
	if json.Unmarshal(body, &authorization) != nil {
		return nil // a certificate, for example
	}
	for _, n := range m.names {
		for _, c := range authorization.Challenges {
			if n.host == authorization.Identifier.Value && c.Error.Detail != "" {
				said := fmt.Sprintf("the authority says: %.300q", c.Error.Detail)
				n.said.Store(&said)
			}
		}
	}
	return nil
}

// folderOf is the folder in base for what an authority has given, by its directory: a test authority's certificate must not be shown once the
// real one is configured. What lies in base itself was kept there by versions that had one folder for all.
func folderOf(base, directory string) (string, error) {
	u, err := url.Parse(directory)
	if err != nil {
		return "", fmt.Errorf("acme: the authority's directory: %w", err)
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
		if from := filepath.Join(base, f.Name()); f.Type().IsRegular() && staged(from) == strings.Contains(directory, "staging") {
			if err := os.Rename(from, filepath.Join(folder, f.Name())); err != nil {
				return "", err
			}
		}
	}
	return folder, nil
}

// staged reports whether the file has a certificate of Let's Encrypt's test authority, which no browser believes: its issuers say so.
func staged(file string) bool {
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
