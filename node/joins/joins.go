// Package joins admits autoscaled nodes to the mesh, removes them when their certificates expire, and lets operators
// manage their join tokens. The protocol and the tokens themselves are in node/identity/autoscale.
package joins

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/nodecert"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/eventlog/etcd"
	"rotunda/internal/textfile"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/identity/autoscale"
	"rotunda/node/internal/httpserver"
)

const (
	// expiryCheckEvery is how often a node looks for autoscaled members whose certificates have expired.
	expiryCheckEvery = 2 * time.Second
	// expiryRefresh is how long before a member's certificate expires the node asks it for a newer one.
	expiryRefresh = 30 * time.Second
	// tokenLifeMax and tokenNoteMax bound a join token's validity period and the bytes of its note.
	tokenLifeMax = 10 * 365 * 24 * time.Hour
	tokenNoteMax = 200
)

// Config configures a Service. Every field is required.
type Config struct {
	Config   config.Config        // the configuration at startup
	Latest   func() config.Config // returns the configuration of the last reload
	Identity func() *identity.Node
	Mesh     *cascade.Mesh
	Revoked  func(rotunda.NodeID) bool
	Audit    func(*http.Request, audit.Entry)
	Metrics  *metrics.Set
	Logger   *slog.Logger
}

// Service is a node's part in autoscaling. Its methods may be called concurrently.
type Service struct {
	cfg      Config
	tokens   atomic.Pointer[autoscale.Tokens]             // nil until Serve is called
	expiries atomic.Pointer[map[rotunda.NodeID]time.Time] // of the autoscaled members' current certificates
}

// New returns a Service. Call Run to start it, and Serve when the node is ready.
func New(cfg Config) *Service { return &Service{cfg: cfg} }

// Run watches the expiry of certificates until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.dropExpired(ctx) })
	g.Go(func() error { return s.reportIssuerExpiry(ctx) })
	return g.Wait()
}

// Serve opens the join tokens, and admits autoscaled nodes at l until ctx ends. l is nil if this node has no issuer.
func (s *Service) Serve(ctx context.Context, log eventlog.Log, l net.Listener) error {
	tokens := autoscale.NewTokens(log)
	s.tokens.Store(tokens)
	if l == nil {
		return nil
	}
	handler := autoscale.NewServer(tokens, func() (config.Config, *identity.Node) { return s.cfg.Latest(), s.cfg.Identity() }, s.cfg.Logger)
	handler.Revoked = s.cfg.Revoked
	server := httpserver.New(handler, autoscale.ExchangeTimeout, s.cfg.Logger)
	server.ReadTimeout, server.WriteTimeout = autoscale.ExchangeTimeout, autoscale.ExchangeTimeout
	return httpserver.Run(ctx, server, func() error { return server.Serve(tls.NewListener(l, handler.TLS())) })
}

// CheckIssuers returns the problems with the files in autoscale.issuers and autoscale.cert.
func CheckIssuers(cfg config.Config) (problems config.Problems) {
	if a := cfg.Autoscale; a.Cert != "" && a.Key != "" {
		if _, err := textfile.KeyPair(a.Cert, a.Key); err != nil {
			problems = append(problems, config.Problem{Key: "autoscale.cert", Text: err.Error()})
		}
	}
	for i, file := range cfg.Autoscale.Issuers {
		id, err := identity.LoadNode(cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key, time.Now())
		if err != nil {
			break // reported for tls.cert
		}
		_, err = identity.LoadIssuer(file, id.Roots, time.Now())
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			continue // an expired issuer must not keep a permanent node from starting
		}
		if err != nil {
			problems = append(problems, config.Problem{Key: fmt.Sprintf("autoscale.issuers[%d]", i), Text: err.Error()})
		}
	}
	return problems
}

// Repair repairs the stream of join tokens. Only permanent nodes may write to it.
func (s *Service) Repair(ctx context.Context) ([]string, error) {
	tokens := s.tokens.Load()
	if tokens == nil || s.cfg.Identity().Autoscaled() {
		return nil, nil
	}
	return tokens.Repair(ctx)
}

// reportIssuerExpiry exports the earliest expiry of the node's issuers until ctx ends. It rereads the files, because they
// can be replaced without a reload.
func (s *Service) reportIssuerExpiry(ctx context.Context) error {
	for len(s.cfg.Config.Autoscale.Issuers) > 0 {
		var ends []time.Time
		for _, file := range s.cfg.Config.Autoscale.Issuers {
			if end, err := identity.IssuerExpiry(file); err == nil { // a join request reports an unreadable file
				ends = append(ends, end)
			}
		}
		if len(ends) > 0 {
			s.cfg.Metrics.CertExpiry.With("issuer").Set(metrics.Unix(slices.MinFunc(ends, time.Time.Compare)))
		}
		if !wait.Sleep(ctx, time.Minute) {
			break
		}
	}
	return nil
}

// dropExpired removes autoscaled nodes from the mesh when their certificates expire, until ctx ends.
func (s *Service) dropExpired(ctx context.Context) error {
	tick := time.NewTicker(expiryCheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			expiries := s.cfg.Mesh.DropExpired(time.Now(), expiryRefresh)
			s.expiries.Store(&expiries)
		}
	}
}

// LogAccess returns the rules for autoscaled clients of this node's control log. A connection outlives the certificate
// with which it was opened only if its node has announced a renewed one through gossip.
func (s *Service) LogAccess() etcd.Restricted {
	return etcd.Restricted{ReadOnly: []rotunda.RoomID{autoscale.Stream}, Admit: func(chain []*x509.Certificate) error {
		id, err := nodecert.CheckIssued(chain)
		if err != nil {
			return err
		}
		if s.cfg.Revoked(id.ID) {
			return fmt.Errorf("%s is revoked", id.ID)
		}
		now, expiries := time.Now(), s.expiries.Load()
		if now.After(chain[0].NotAfter) && (expiries == nil || now.After((*expiries)[id.ID])) {
			return fmt.Errorf("the certificate of %s has expired", id.ID)
		}
		return nil
	}}
}
