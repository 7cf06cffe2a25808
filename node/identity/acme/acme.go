// Package acme gets the page's certificates from an authority that speaks ACME (RFC 8555), Let's Encrypt or one's own. It proves the names by
// TLS-ALPN-01 (RFC 8737), within the page's own door: no other port and no other server.
//
// The invariant: each name is certified by itself, an order goes out only from Run, less often each time it fails, and no visitor causes one.
// Certificates and the account's key are kept in a folder for each authority, so that a restart asks for nothing and no authority's certificate is
// shown in place of another's. A Manager may be used concurrently; Run once.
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
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"
)

const (
	// lookEvery is how often it is looked whether a certificate was renewed; the library does that 30 days before it runs out.
	lookEvery = time.Hour
	// againMin and againMax are how long after a failure the next order for a name goes out: authorities bear five failures an hour.
	againMin = time.Minute
	againMax = time.Hour
	// answerMax bounds one request to the authority.
	answerMax = 30 * time.Second
)

// Config is what a Manager needs. Hosts and Folder are required.
type Config struct {
	Hosts     []string // names to be certified
	Email     string   // of the account; "": none
	Directory string   // of the authority
	Roots     string   // PEM file of the authorities that its server is believed by; "": the system's
	Folder    string   // where certificates and the account's key are kept, a folder in it for each authority
	// Got is told until when the certificates are good, the first to run out, and how many names have none; called from Run, one call at a
	// time. until is zero while there is no certificate at all. nil: nobody hears.
	Got    func(until time.Time, missing int)
	Logger *slog.Logger // nil: silent
}

// Manager has the certificates.
type Manager struct {
	cfg     Config
	manager *autocert.Manager
	client  *http.Client
	names   []*name

	telling sync.Mutex // held while Got is called
}

// name is one of the names to be certified.
type name struct {
	host        string
	certificate atomic.Pointer[tls.Certificate] // with Leaf; nil: none yet
	why         atomic.Pointer[string]          // there is none; nil: not known yet
	said        atomic.Pointer[string]          // what the authority last said against the name
}

// New reads the roots.
func New(cfg Config) (*Manager, error) {
	if len(cfg.Hosts) == 0 || cfg.Folder == "" {
		return nil, errors.New("acme: Hosts and Folder are required")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Got == nil {
		cfg.Got = func(time.Time, int) {}
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if cfg.Roots != "" {
		roots, err := Roots(cfg.Roots)
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	folder, err := folderOf(cfg.Folder, cfg.Directory)
	if err != nil {
		return nil, err
	}
	m := &Manager{cfg: cfg, client: &http.Client{Timeout: answerMax, Transport: transport}}
	for _, host := range slices.Compact(slices.Sorted(slices.Values(cfg.Hosts))) {
		m.names = append(m.names, &name{host: host})
	}
	m.manager = &autocert.Manager{
		Prompt: autocert.AcceptTOS, Cache: autocert.DirCache(folder), HostPolicy: autocert.HostWhitelist(cfg.Hosts...), Email: cfg.Email,
		Client: &acme.Client{DirectoryURL: cfg.Directory, HTTPClient: m.client, UserAgent: "rotunda"},
	}
	return m, nil
}

// Roots reads a file of authorities (PEM).
func Roots(file string) (*x509.CertPool, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(b) {
		return nil, fmt.Errorf("%s has no certificate", file)
	}
	return pool, nil
}

// TLS is how the page's door speaks TLS.
func (m *Manager) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1", acme.ALPNProto}, GetCertificate: m.certificate}
}

// certificate answers the authority, which looks for its proof, from the library, and visitors from what Run has got: the library would order
// whatever a visitor lacks.
func (m *Manager) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if slices.Equal(hello.SupportedProtos, []string{acme.ALPNProto}) {
		return m.manager.GetCertificate(hello)
	}
	for _, n := range m.names {
		if c := n.certificate.Load(); c != nil && c.Leaf.VerifyHostname(hello.ServerName) == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("acme: no certificate for %.80q", hello.ServerName)
}

// Missing lists the names that have no certificate, each with the reason.
func (m *Manager) Missing() []string {
	var missing []string
	for _, n := range m.names {
		if n.certificate.Load() != nil {
			continue
		}
		why := "the request is in progress"
		if w := n.why.Load(); w != nil {
			why = *w
		}
		missing = append(missing, n.host+" ("+why+")")
	}
	return missing
}

// Run gets the certificates and keeps them fresh until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	under := m.client.Transport
	m.client.Transport = transport(func(q *http.Request) (*http.Response, error) {
		answer, err := under.RoundTrip(q.WithContext(ctx))
		if err == nil {
			err = m.captureFailure(answer)
		}
		return answer, err
	})
	var all sync.WaitGroup
	for _, n := range m.names {
		all.Go(func() { m.keep(ctx, n) })
	}
	all.Wait()
	return nil
}

// keep gets the certificate of one name and keeps it fresh until ctx ends.
func (m *Manager) keep(ctx context.Context, n *name) {
	for again := againMin; ; {
		n.said.Store(nil)
		c, err := m.manager.GetCertificate(&tls.ClientHelloInfo{
			ServerName: n.host, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}, // what every browser can: a key on P-256
		})
		wait := lookEvery
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			why := err.Error()
			if said := n.said.Load(); said != nil {
				why = *said
			}
			n.why.Store(&why)
			m.cfg.Logger.Warn("no certificate for the page", "host", n.host, "error", why, "again_in", again)
			wait, again = again, min(2*again, againMax)
		default:
			if n.certificate.Swap(c) == nil {
				m.cfg.Logger.Info("certificate for the page", "host", n.host, "good_until", c.Leaf.NotAfter.UTC())
			}
			again = againMin
		}
		m.tell()
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

// tell says how things stand.
func (m *Manager) tell() {
	m.telling.Lock()
	defer m.telling.Unlock()
	var until time.Time
	missing := 0
	for _, n := range m.names {
		c := n.certificate.Load()
		switch {
		case c == nil:
			missing++
		case until.IsZero() || c.Leaf.NotAfter.Before(until):
			until = c.Leaf.NotAfter
		}
	}
	m.cfg.Got(until, missing)
}

type transport func(*http.Request) (*http.Response, error)

func (t transport) RoundTrip(q *http.Request) (*http.Response, error) { return t(q) }
