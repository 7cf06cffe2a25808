package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/identity/acme"
	"rotunda/node/internal/filewatch"
)

// Names of the certificates in rotunda_cert_expiry_timestamp_seconds.
const (
	certNode = "node" // tls.cert, shown to other nodes
	certWeb  = "web"  // whichever of http.cert and the ACME certificates expires first
)

// watchEvery is how often the certificate files are checked for changes.
const watchEvery = time.Second

// certificateState holds the state for replacing certificates while the node runs.
type certificateState struct {
	mu       sync.Mutex     // serializes reloads, and guards reloaded
	reloaded *config.Config // the configuration of the last reload; nil before the first

	acmeExpiry atomic.Pointer[time.Time] // of the ACME certificate that expires first; nil if there is none
}

// loadIdentity reads the node's certificate and checks that it is for this node.
func (n *Node) loadIdentity(files config.TLS) (*identity.Node, error) {
	id, err := identity.LoadNode(files.CA, files.Cert, files.Key, time.Now())
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	if id.ID != n.cfg.ID || id.Region != n.cfg.Region {
		return nil, fmt.Errorf("tls.cert: the certificate is for node %s in %s, but this node is %s in %s", id.ID, id.Region, n.cfg.ID, n.cfg.Region)
	}
	return id, nil
}

// applyIdentity uses a certificate and its CAs for new connections to other nodes.
func (n *Node) applyIdentity(id *identity.Node) error {
	if err := n.mesh.SetIdentity(id.Certificate, id.Roots); err != nil {
		return fmt.Errorf("tls: %w", err)
	}
	n.identity.Store(id)
	n.metrics.CertExpiry.With(certNode).Set(unix(id.RenewBy()))
	return nil
}

func (n *Node) loadWebCertificate(cfg config.HTTP) error {
	pair, err := textfile.KeyPair(cfg.Cert, cfg.Key)
	if err != nil {
		return fmt.Errorf("http.cert: %w", err)
	}
	n.webCertificate.Store(&pair)
	n.reportWebExpiry()
	return nil
}

// reportWebExpiry exports the earliest expiry of the web certificates.
func (n *Node) reportWebExpiry() {
	first := n.certificates.acmeExpiry.Load()
	if c := n.webCertificate.Load(); c != nil && (first == nil || c.Leaf.NotAfter.Before(*first)) {
		first = &c.Leaf.NotAfter
	}
	if first != nil {
		n.metrics.CertExpiry.With(certWeb).Set(unix(*first))
	}
}

// watchCertificates reloads http.cert and the tls files when they change, until ctx ends. While the files are invalid, for
// example because a certificate was written before its key, the node keeps using the previous ones.
func (n *Node) watchCertificates(ctx context.Context) error {
	var web, mesh filewatch.Watcher
	report := func(key string, changed bool, err error) {
		if err != nil {
			n.logger.Warn("the certificate files are not usable, so the previous certificate stays in use", "key", key, "error", err)
		} else if changed {
			n.logger.Info("reloaded the certificate files", "key", key)
		}
	}
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		n.certificates.mu.Lock()
		cfg := &n.cfg
		if n.certificates.reloaded != nil {
			cfg = n.certificates.reloaded
		}
		if n.cfg.HTTP.Cert != "" && cfg.HTTP.Cert != "" {
			changed, err := web.Poll(func() error { return n.loadWebCertificate(cfg.HTTP) }, cfg.HTTP.Cert, cfg.HTTP.Key)
			report("http.cert", changed, err)
		}
		changed, err := mesh.Poll(func() error { return n.reloadIdentity(cfg.TLS) }, cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key)
		report("tls.cert", changed, err)
		n.certificates.mu.Unlock()
	}
}

func (n *Node) reloadIdentity(files config.TLS) error {
	id, err := n.loadIdentity(files)
	if err != nil {
		return err
	}
	return n.applyIdentity(id)
}

func (n *Node) openACME() (*acme.Manager, error) {
	c := n.cfg.ACME
	n.metrics.CertMissing.Set(float64(len(c.Hosts)))
	return acme.New(acme.Config{
		Hosts: c.Hosts, Shared: n.cfg.SharedHosts(), Email: c.Email, Directory: c.Directory, Roots: c.Roots, Folder: filepath.Join(n.cfg.Data, "acme"), Logger: n.logger,
		Mesh: acme.Mesh{
			Self: n.cfg.ID, Peers: n.acmePeers,
			Call: func(ctx context.Context, peer rotunda.NodeID, request []byte) ([]byte, error) {
				return n.mesh.Fetch(ctx, peer, request) // n.mesh is set after this function returns
			},
		},
		OnStatus: func(until time.Time, missing int) {
			if !until.IsZero() {
				n.certificates.acmeExpiry.Store(&until)
			}
			n.reportWebExpiry()
			n.metrics.CertMissing.Set(float64(missing))
		},
	})
}

// acmePeers implements acme.Mesh.Peers.
func (n *Node) acmePeers() (peers []rotunda.NodeID, joined bool) {
	for _, m := range n.mesh.Members() {
		if m.ID != n.cfg.ID && m.State.Up() {
			peers = append(peers, m.ID)
		}
	}
	// The control nodes may be up although gossip has not reported them yet.
	unseen := func(c config.ControlNode) bool { return c.ID != n.cfg.ID && !slices.Contains(peers, c.ID) }
	return peers, (len(peers) > 0 || len(n.cfg.Gossip.Seeds) == 0) && !slices.ContainsFunc(n.cfg.Log.Control, unseen)
}

// uncertified lists the certificates that are missing or have expired. The node stays ready, because the CA must reach it
// and a load balancer sends no connections to a node that is not ready.
func (n *Node) uncertified(now time.Time) (faults []string) {
	if n.acme != nil {
		for _, name := range n.acme.Missing() {
			faults = append(faults, "no certificate for the page at "+name)
		}
	}
	if c := n.webCertificate.Load(); c != nil && now.After(c.Leaf.NotAfter) {
		faults = append(faults, "the web certificate (http.cert) expired on "+c.Leaf.NotAfter.Format(time.DateOnly))
	}
	if end := n.identity.Load().NotAfter(); now.After(end) {
		faults = append(faults, "the node's certificate (tls.cert) expired on "+end.Format(time.DateOnly))
	}
	return faults
}

// webTLS returns the TLS configuration of the web port, or nil if the port serves plain HTTP. A client gets the ACME
// certificate for its server name if there is one, and otherwise http.cert.
func (n *Node) webTLS() *tls.Config {
	if n.acme == nil {
		if n.webCertificate.Load() == nil {
			return nil
		}
		return &tls.Config{
			MinVersion:     tls.VersionTLS12,
			GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return n.webCertificate.Load(), nil },
		}
	}
	secure := n.acme.TLS()
	fromACME := secure.GetCertificate
	secure.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		c, err := fromACME(hello)
		if file := n.webCertificate.Load(); err != nil && file != nil {
			return file, nil
		}
		return c, err
	}
	return secure
}
