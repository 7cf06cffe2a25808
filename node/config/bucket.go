package config

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"

	"rotunda/internal/network"
	"rotunda/internal/textfile"
	"rotunda/node/bucket"
)

// OpenBucket returns the configured bucket, or nil if there is none. An error starts with the key at fault.
func (r Recording) OpenBucket(n network.Network) (b *bucket.Bucket, err error) {
	if r.Store == "" {
		return nil, nil
	}
	c := bucket.Config{
		URL: r.Store, Region: r.StoreRegion, Credentials: bucket.Source(r.StoreCredentials), AccessKey: strings.TrimSpace(r.StoreKeyID), Network: n,
	}
	if r.StoreSecretFile != "" {
		if c.SecretKey, err = textfile.Line(r.StoreSecretFile); err != nil {
			return nil, fmt.Errorf("recording.store_secret_file: %w", err)
		}
	}
	if r.StoreCAFile != "" {
		pem, err := os.ReadFile(r.StoreCAFile)
		if c.Roots = x509.NewCertPool(); err == nil && !c.Roots.AppendCertsFromPEM(pem) {
			err = errors.New("the file contains no PEM certificate")
		}
		if err != nil {
			return nil, fmt.Errorf("recording.store_ca_file: %w", err)
		}
	}
	if b, err = bucket.New(c); err != nil {
		return nil, fmt.Errorf("recording.store: %w", err)
	}
	return b, nil
}
