// Package acme obtains the web server's certificates from an ACME CA (RFC 8555), such as Let's Encrypt or a private
// one. It uses the TLS-ALPN-01 challenge (RFC 8737) on the web port, so it needs no other port or server.
//
// Each host name gets its own certificate. Only Run places orders, with exponential backoff after failures; a client's
// request never causes one. Certificates and the account key are cached in one directory per CA, so a restart needs no
// new order and a certificate from a previously configured CA is never served. A Manager is safe for concurrent use.
// Call Run once.
package acme

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"

	"rotunda/internal/textfile"
)

const (
	// checkEvery is how often to check for a renewed certificate. autocert renews it 30 days before it expires.
	checkEvery = time.Hour
	// retryMin and retryMax bound the backoff after a failed order. CAs allow five failures per name and hour.
	retryMin = time.Minute
	retryMax = time.Hour
	// requestTimeout is the timeout of one request to the CA.
	requestTimeout = 30 * time.Second
)

// Config configures a Manager. Hosts and Folder are required.
type Config struct {
	Hosts     []string // host names to obtain certificates for
	Email     string   // contact address of the ACME account; optional
	Directory string   // the CA's ACME directory URL
	Roots     string   // PEM file of the root CAs that verify the ACME server; "": the system roots
	Folder    string   // cache directory for certificates and account keys, with one subdirectory per CA
	// OnStatus, if set, receives the earliest expiry of all certificates and the number of hosts without one. until is
	// zero if there are no certificates. Run calls it, never concurrently.
	OnStatus func(until time.Time, missing int)
	Logger   *slog.Logger // nil disables logging
}

// Manager obtains, renews and serves the certificates.
type Manager struct {
	cfg     Config
	manager *autocert.Manager
	client  *http.Client
	hosts   []*hostState

	statusMu sync.Mutex // serializes calls of Config.OnStatus
}

// hostState is the certificate status of one host name.
type hostState struct {
	host        string
	certificate atomic.Pointer[tls.Certificate] // has Leaf set; nil until the first certificate is obtained
	lastError   atomic.Pointer[string]          // why the last order failed; nil if none has failed
	caError     atomic.Pointer[string]          // the CA's explanation of the last failed challenge
}

// New returns a Manager. It reads cfg.Roots and prepares the cache directory, but does not contact the CA.
func New(cfg Config) (*Manager, error) {
	if len(cfg.Hosts) == 0 || cfg.Folder == "" {
		return nil, errors.New("acme: Hosts and Folder are required")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.OnStatus == nil {
		cfg.OnStatus = func(time.Time, int) {}
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if cfg.Roots != "" {
		roots, err := Roots(cfg.Roots)
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	folder, err := cacheDir(cfg.Folder, cfg.Directory)
	if err != nil {
		return nil, err
	}
	m := &Manager{cfg: cfg, client: &http.Client{Timeout: requestTimeout, Transport: transport}}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(cfg.Hosts))) {
		m.hosts = append(m.hosts, &hostState{host: host})
	}
	m.manager = &autocert.Manager{
		Prompt: autocert.AcceptTOS, Cache: autocert.DirCache(folder), HostPolicy: autocert.HostWhitelist(cfg.Hosts...), Email: cfg.Email,
		Client: &acme.Client{DirectoryURL: cfg.Directory, HTTPClient: m.client, UserAgent: "rotunda"},
	}
	return m, nil
}

// Roots reads a PEM file of CA certificates.
func Roots(file string) (*x509.CertPool, error) {
	return textfile.CertPool(file)
}

// TLS returns the TLS configuration for the web server.
func (m *Manager) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1", acme.ALPNProto}, GetCertificate: m.certificate}
}

// certificate implements tls.Config.GetCertificate. It passes the CA's challenge handshakes to autocert. Other clients
// get only the certificates that Run has obtained, because autocert would place an order for a missing one.
func (m *Manager) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if slices.Equal(hello.SupportedProtos, []string{acme.ALPNProto}) {
		return m.manager.GetCertificate(hello)
	}
	for _, n := range m.hosts {
		if c := n.certificate.Load(); c != nil && c.Leaf.VerifyHostname(hello.ServerName) == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("acme: no certificate for %.80q", hello.ServerName)
}

// Missing lists the names that have no certificate, each with the reason.
func (m *Manager) Missing() []string {
	var missing []string
	for _, n := range m.hosts {
		if n.certificate.Load() != nil {
			continue
		}
		reason := "the request is in progress"
		if w := n.lastError.Load(); w != nil {
			reason = *w
		}
		missing = append(missing, n.host+" ("+reason+")")
	}
	return missing
}

// Run obtains and renews the certificates until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	base := m.client.Transport
	m.client.Transport = roundTripFunc(func(q *http.Request) (*http.Response, error) {
		resp, err := base.RoundTrip(q.WithContext(ctx))
		if err == nil {
			err = m.captureFailure(resp)
		}
		return resp, err
	})
	var all sync.WaitGroup
	for _, n := range m.hosts {
		all.Go(func() { m.maintain(ctx, n) })
	}
	all.Wait()
	return nil
}

// maintain obtains and renews the certificate of one host until ctx ends.
func (m *Manager) maintain(ctx context.Context, n *hostState) {
	for backoff := retryMin; ; {
		n.caError.Store(nil)
		c, err := m.manager.GetCertificate(&tls.ClientHelloInfo{
			ServerName: n.host, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}, // requests a P-256 key, which all browsers support
		})
		wait := checkEvery
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			reason := err.Error()
			if caError := n.caError.Load(); caError != nil {
				reason = *caError
			}
			n.lastError.Store(&reason)
			m.cfg.Logger.Warn("no certificate for the page", "host", n.host, "error", reason, "again_in", backoff)
			wait, backoff = backoff, min(2*backoff, retryMax)
		default:
			if n.certificate.Swap(c) == nil {
				m.cfg.Logger.Info("obtained a web certificate", "host", n.host, "good_until", c.Leaf.NotAfter.UTC())
			}
			backoff = retryMin
		}
		m.reportStatus()
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

// reportStatus calls Config.OnStatus with the current status.
func (m *Manager) reportStatus() {
	m.statusMu.Lock()
	defer m.statusMu.Unlock()
	var until time.Time
	missing := 0
	for _, n := range m.hosts {
		c := n.certificate.Load()
		switch {
		case c == nil:
			missing++
		case until.IsZero() || c.Leaf.NotAfter.Before(until):
			until = c.Leaf.NotAfter
		}
	}
	m.cfg.OnStatus(until, missing)
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (t roundTripFunc) RoundTrip(q *http.Request) (*http.Response, error) { return t(q) }
