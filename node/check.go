package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/identity/acme"
)

// CheckFiles reads the certificate, key, secret and GeoIP files that the configuration names, and returns the problems
// that would prevent the node from starting.
func CheckFiles(cfg config.Config) (problems config.Problems) {
	fail := func(key string, err error) {
		if err != nil {
			problems = append(problems, config.Problem{Key: key, Text: strings.TrimPrefix(err.Error(), key+": ")})
		}
	}
	if cfg.HTTP.Cert != "" && cfg.HTTP.Key != "" {
		_, err := textfile.KeyPair(cfg.HTTP.Cert, cfg.HTTP.Key)
		fail("http.cert", err)
	}
	_, err := openGeoIP(config.GeoIP{File: cfg.GeoIP.File})
	fail("geoip.file", err)
	_, err = openBucket(cfg.Recording)
	fail("recording.store_secret_file", err)
	problems = append(problems, checkRecognizer(cfg.Captions)...)
	_, targetProblems := openTargets(cfg.Webhooks)
	_, brandingProblems := cfg.Branding.Open()
	problems = slices.Concat(problems, targetProblems, brandingProblems)
	if cfg.Log.PasswordFile != "" {
		_, err := textfile.Line(cfg.Log.PasswordFile)
		fail("log.password_file", err)
	}
	if cfg.Log.CA != "" {
		_, err := textfile.CertPool(cfg.Log.CA)
		fail("log.ca", err)
	}
	if cfg.Log.Cert != "" && cfg.Log.Key != "" {
		_, err := textfile.KeyPair(cfg.Log.Cert, cfg.Log.Key)
		fail("log.cert", err)
	}
	if cfg.OIDC.ClientSecretFile != "" {
		_, err := textfile.Read(cfg.OIDC.ClientSecretFile)
		fail("oidc.client_secret_file", err)
	}
	if cfg.ACME.Roots != "" {
		_, err := acme.Roots(cfg.ACME.Roots)
		fail("acme.roots", err)
	}
	for key, relays := range map[string]config.TURN{
		"turn.secret_file": {SecretFile: cfg.TURN.SecretFile}, "turn.password_file": {PasswordFile: cfg.TURN.PasswordFile},
	} {
		_, err := openRelays(relays)
		fail(key, err)
	}
	if id, err := identity.LoadNode(cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key, time.Now()); err == nil && cfg.TLS.Region != "" {
		_, err := id.LoadRegionKeys(cfg.TLS.Region, time.Now())
		fail("tls.region", err)
	}
	return append(problems, checkIssuers(cfg)...)
}

// CheckPage returns an error if browsers would reject http.cert because it has expired, or if a name of the node has no
// certificate. The node starts regardless.
func CheckPage(cfg config.Config) error {
	if cfg.HTTP.Cert == "" {
		if host := hostnameOf(cfg.HTTP.PublicURL); host != "" && len(cfg.ACME.Hosts) > 0 && !slices.Contains(cfg.ACME.Hosts, host) {
			return fmt.Errorf("acme.hosts: add %s, the host of http.public_url, unless a proxy terminates TLS for it", host)
		}
		return nil
	}
	pair, err := textfile.KeyPair(cfg.HTTP.Cert, cfg.HTTP.Key)
	if err != nil {
		return fmt.Errorf("http.cert: %w", err)
	}
	if end := pair.Leaf.NotAfter; time.Now().After(end) {
		return fmt.Errorf("http.cert: the certificate expired on %s, so browsers refuse it", end.Format(time.DateOnly))
	}
	for _, page := range [][2]string{{"http.url", cfg.HTTP.URL}, {"http.public_url", cfg.HTTP.PublicURL}} {
		if host := hostnameOf(page[1]); host != "" && !slices.Contains(cfg.ACME.Hosts, host) {
			if err := pair.Leaf.VerifyHostname(host); err != nil {
				return fmt.Errorf("http.cert: the certificate does not match %s, so browsers refuse it: %w", page[0], err)
			}
		}
	}
	return nil
}
