// Package tlsreload holds the certificates of a running node: the one that it shows to other nodes, and those of its web port.
// It replaces them without a restart.
//
// Read methods may be called concurrently. The caller serializes the methods that load or apply certificates.
package tlsreload

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/internal/dependency"
	"rotunda/internal/network"
	"rotunda/internal/peercall"
	"rotunda/internal/textfile"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/internal/filewatch"
	"rotunda/node/ops/pki"
	"rotunda/node/ops/pki/acme"
)

// Store holds a node's certificates.
type Store struct {
	cfg     config.Config // the configuration at startup
	metrics *metrics.Set
	logger  *slog.Logger
	mesh    *cascade.Mesh // set by Attach
	acme    *acme.Manager // nil unless acme.hosts is set

	identity       atomic.Pointer[pki.Node]
	webCertificate atomic.Pointer[tls.Certificate] // of http.cert; nil if that is not set

	webFiles, meshFiles filewatch.Watcher
}

// Open reads the certificates that cfg names. Call Attach before the node runs.
func Open(cfg config.Config, n network.Network, board *dependency.Board, m *metrics.Set, logger *slog.Logger) (*Store, error) {
	s := &Store{cfg: cfg, metrics: m, logger: logger}
	id, err := pki.FilesOf(cfg).Load(time.Now())
	if err != nil {
		return nil, err
	}
	if id.ID != cfg.ID || id.Region != cfg.Region {
		return nil, fmt.Errorf("%s is the certificate of node %s in %s, not of %s in %s", cfg.TLS.Cert, id.ID, id.Region, cfg.ID, cfg.Region)
	}
	s.identity.Store(id)
	if err := s.LoadWeb(cfg.HTTP); err != nil {
		return nil, err
	}
	if len(cfg.ACME.Hosts) > 0 {
		s.acme, err = s.openACME(n, board)
	}
	return s, err
}

// Attach connects the store to the mesh, which can be created only from the store's identity.
func (s *Store) Attach(mesh *cascade.Mesh) { s.mesh = mesh }

// Identity returns this node's certificate and the CAs of the mesh.
func (s *Store) Identity() *pki.Node { return s.identity.Load() }

// LoadIdentity reads the node's certificate and checks that it is for this node.
func (s *Store) LoadIdentity(files config.TLS) (*pki.Node, error) {
	id, err := pki.Files{CA: files.CA, Cert: files.Cert, Key: files.Key, Renewed: s.cfg.RenewedCert(), Alone: s.cfg.Alone()}.Load(time.Now())
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	if id.ID != s.cfg.ID || id.Region != s.cfg.Region {
		return nil, fmt.Errorf("tls.cert: the certificate is for node %s in %s, but this node is %s in %s", id.ID, id.Region, s.cfg.ID, s.cfg.Region)
	}
	return id, nil
}

// ApplyIdentity uses a certificate and its CAs for new connections to other nodes.
func (s *Store) ApplyIdentity(id *pki.Node) error {
	if err := s.mesh.SetIdentity(id.Certificate, id.Roots); err != nil {
		return fmt.Errorf("tls: %w", err)
	}
	s.identity.Store(id)
	return nil
}

// LoadWeb reads http.cert and uses it for new connections. An open port cannot switch between plain HTTP and TLS, so it
// does nothing unless the node had such a certificate at its start.
func (s *Store) LoadWeb(cfg config.HTTP) error {
	if s.cfg.HTTP.Cert == "" || cfg.Cert == "" {
		return nil
	}
	pair, err := textfile.KeyPair(cfg.Cert, cfg.Key)
	if err != nil {
		return fmt.Errorf("http.cert: %w", err)
	}
	s.webCertificate.Store(&pair)
	return nil
}

func acmeConfig(cfg config.Config, n network.Network) acme.Config {
	c := cfg.ACME
	return acme.Config{
		Hosts: c.Hosts, Shared: cfg.SharedHosts(), Email: c.Email, Directory: c.Directory, Roots: c.Roots,
		BindingKeyID: c.EABKeyID, BindingKeyFile: c.EABKeyFile, Folder: filepath.Join(cfg.Data, "acme"), Network: n,
	}
}

// Probes returns the probe of the ACME CA, if cfg uses one.
func Probes(cfg config.Config, n network.Network) []dependency.Probe {
	if len(cfg.ACME.Hosts) == 0 {
		return nil
	}
	return []dependency.Probe{acme.Probe(acmeConfig(cfg, n))}
}

func (s *Store) openACME(n network.Network, board *dependency.Board) (*acme.Manager, error) {
	c := acmeConfig(s.cfg, n)
	s.metrics.CertMissing.Set(float64(len(c.Hosts)))
	c.Logger, c.Dependencies = s.logger, board
	c.Mesh = acme.Mesh{
		Self: s.cfg.ID, Peers: s.acmePeers,
		Call: func(ctx context.Context, peer rotunda.NodeID, request []byte) ([]byte, error) {
			return s.mesh.Call(ctx, peer, request) // Attach sets s.mesh later
		},
	}
	c.OnStatus = func(_ time.Time, missing int) { s.metrics.CertMissing.Set(float64(missing)) }
	return acme.New(c)
}

// NoHTTPS returns why clients cannot connect to the node's own URL, or "" if it has a certificate or needs none. A shared
// name does not count, because its load balancer would not pass the CA's challenge to nodes that are not ready.
func (s *Store) NoHTTPS() string {
	u, err := url.Parse(s.cfg.HTTP.URL)
	if s.acme == nil || s.webCertificate.Load() != nil || err != nil || slices.Contains(s.cfg.SharedHosts(), u.Hostname()) {
		return ""
	}
	if why := s.acme.Lacks(u.Hostname()); why != "" {
		return "no certificate for the page at " + why
	}
	return ""
}

// acmePeers implements acme.Mesh.Peers.
func (s *Store) acmePeers() (peers []rotunda.NodeID, joined bool) {
	for _, m := range s.mesh.Cores() {
		if m.ID != s.cfg.ID && m.State.Up() {
			peers = append(peers, m.ID)
		}
	}
	// The control nodes may be up although gossip has not reported them yet.
	unseen := func(c config.ControlNode) bool { return c.ID != s.cfg.ID && !slices.Contains(peers, c.ID) }
	return peers, (len(peers) > 0 || len(s.cfg.Gossip.Seeds) == 0) && !slices.ContainsFunc(s.cfg.Log.Control, unseen)
}

// Missing returns a warning for each ACME host that has no certificate. Only NoHTTPS affects readiness.
func (s *Store) Missing() (warnings []string) {
	if s.acme != nil {
		for _, name := range s.acme.Missing() {
			warnings = append(warnings, "no certificate for the page at "+name)
		}
	}
	return warnings
}

// WebTLS returns the TLS configuration of the web port, or nil if the port serves plain HTTP. A client gets the ACME
// certificate for its server name if there is one, and otherwise http.cert.
func (s *Store) WebTLS() *tls.Config {
	if s.acme == nil {
		if s.webCertificate.Load() == nil {
			return nil
		}
		return &tls.Config{
			MinVersion:     tls.VersionTLS12,
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.webCertificate.Load(), nil },
		}
	}
	secure := s.acme.TLS()
	fromACME := secure.GetCertificate
	secure.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		c, err := fromACME(hello)
		if file := s.webCertificate.Load(); err != nil && file != nil {
			return file, nil
		}
		return c, err
	}
	return secure
}

// RunACME obtains and renews the ACME certificates until ctx ends. The web port must be serving.
func (s *Store) RunACME(ctx context.Context) error {
	if s.acme == nil {
		return nil
	}
	return s.acme.Run(ctx)
}

// Calls returns the handler of other nodes' calls about shared ACME certificates.
func (s *Store) Calls() peercall.Table { return s.acme.Calls() }

// Poll reloads http.cert and the tls files if they have changed. While the files are invalid, for example because a
// certificate was written before its key, the previous ones stay in use.
func (s *Store) Poll(cfg config.Config) {
	report := func(key string, changed bool, err error) {
		if err != nil {
			s.logger.Warn("the certificate files are not usable, so the previous certificate stays in use", "key", key, "error", err)
		} else if changed {
			s.logger.Info("reloaded the certificate files", "key", key)
		}
	}
	if s.cfg.HTTP.Cert != "" && cfg.HTTP.Cert != "" {
		changed, err := s.webFiles.Poll(func() error { return s.LoadWeb(cfg.HTTP) }, cfg.HTTP.Cert, cfg.HTTP.Key)
		report("http.cert", changed, err)
	}
	changed, err := s.meshFiles.Poll(func() error {
		id, err := s.LoadIdentity(cfg.TLS)
		if err != nil {
			return err
		}
		return s.ApplyIdentity(id)
	}, cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key, s.cfg.RenewedCert())
	report("tls.cert", changed, err)
}

// Leaf describes a certificate that is in use.
type Leaf struct {
	Kind                string // "node" or "web"
	NotBefore, NotAfter time.Time
	WarnFrom            time.Time
}

// Leaves returns the certificates in use.
func (s *Store) Leaves() (leaves []Leaf) {
	add := func(c *x509.Certificate, e Expiry) {
		leaves = append(leaves, Leaf{e.Kind, c.NotBefore, c.NotAfter, e.WarnFrom})
	}
	add(s.Identity().Certificate.Leaf, nodeExpiry(s.cfg, s.Identity()))
	if c := s.webCertificate.Load(); c != nil {
		add(c.Leaf, webExpiry("", c.Leaf, WarnBefore, ""))
	}
	if s.acme != nil {
		if c := s.acme.NextToExpire(); c != nil {
			add(c, webExpiry("", c, acmeOverdueBefore, ""))
		}
	}
	return leaves
}
