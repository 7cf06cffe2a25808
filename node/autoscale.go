package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"rotunda"
	"rotunda/cascade/nodecert"
	"rotunda/control/audit"
	"rotunda/control/eventlog/etcd"
	"rotunda/internal/textfile"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/identity/autoscale"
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

// autoscaling is a node's state for admitting autoscaled nodes.
type autoscaling struct {
	listener net.Listener                                 // nil unless autoscale.issuers is set
	tokens   atomic.Pointer[autoscale.Tokens]             // nil until the node is ready
	expiries atomic.Pointer[map[rotunda.NodeID]time.Time] // of the autoscaled members' current certificates
}

// checkIssuers returns the problems with the files in autoscale.issuers and autoscale.cert.
func checkIssuers(cfg config.Config) (problems config.Problems) {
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

// listenForJoins opens the port at which autoscaled nodes join, if this node has an issuer.
func (n *Node) listenForJoins() (err error) {
	if len(n.cfg.Autoscale.Issuers) == 0 {
		return nil
	}
	if n.autoscaling.listener, err = net.Listen("tcp", n.cfg.Autoscale.Address()); err != nil {
		return fmt.Errorf("autoscale.listen: %w", err)
	}
	return nil
}

// serveJoins admits autoscaled nodes from when the node is ready until ctx ends.
func (n *Node) serveJoins(ctx context.Context) error {
	if l := n.autoscaling.listener; l != nil {
		defer l.Close()
	}
	select {
	case <-ctx.Done():
		return nil
	case <-n.ready:
	}
	log := n.log.Load()
	if log == nil { // the node is stopping
		return nil
	}
	tokens := autoscale.NewTokens(log)
	n.autoscaling.tokens.Store(tokens)
	if n.autoscaling.listener == nil {
		return nil
	}
	joins := autoscale.NewServer(tokens, func() (config.Config, *identity.Node) {
		n.certificates.mu.Lock()
		defer n.certificates.mu.Unlock()
		if reloaded := n.certificates.reloaded; reloaded != nil {
			return *reloaded, n.identity.Load()
		}
		return n.cfg, n.identity.Load()
	}, n.logger)
	s := n.server(joins)
	s.ReadTimeout, s.WriteTimeout, s.IdleTimeout = autoscale.ExchangeTimeout, autoscale.ExchangeTimeout, autoscale.ExchangeTimeout
	l := n.reserveDescriptors(n.autoscaling.listener, false, nil)
	return runServer(ctx, s, func() error { return s.Serve(tls.NewListener(l, joins.TLS())) })
}

// repairJoinTokens repairs the stream of join tokens. Only permanent nodes may write to it.
func (n *Node) repairJoinTokens(ctx context.Context) ([]string, error) {
	tokens := n.autoscaling.tokens.Load()
	if tokens == nil || n.identity.Load().Autoscaled() {
		return nil, nil
	}
	return tokens.Repair(ctx)
}

// reportIssuerExpiry exports the earliest expiry of the node's issuers until ctx ends. It rereads the files, because they
// can be replaced without a reload.
func (n *Node) reportIssuerExpiry(ctx context.Context) error {
	for len(n.cfg.Autoscale.Issuers) > 0 {
		var ends []time.Time
		for _, file := range n.cfg.Autoscale.Issuers {
			if end, err := identity.IssuerExpiry(file); err == nil { // a join request reports an unreadable file
				ends = append(ends, end)
			}
		}
		if len(ends) > 0 {
			n.metrics.CertExpiry.With("issuer").Set(unix(slices.MinFunc(ends, time.Time.Compare)))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Minute):
		}
	}
	return nil
}

// dropExpired removes autoscaled nodes from the mesh when their certificates expire, until ctx ends.
func (n *Node) dropExpired(ctx context.Context) error {
	tick := time.NewTicker(expiryCheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			expiries := n.mesh.DropExpired(time.Now(), expiryRefresh)
			n.autoscaling.expiries.Store(&expiries)
		}
	}
}

// logAccess returns the rules for autoscaled clients of this node's control log. A connection outlives the certificate
// with which it was opened only if its node has announced a renewed one through gossip.
func (n *Node) logAccess() etcd.Restricted {
	return etcd.Restricted{ReadOnly: []rotunda.RoomID{autoscale.Stream}, Admit: func(chain []*x509.Certificate) error {
		id, err := nodecert.CheckIssued(chain)
		if err != nil {
			return err
		}
		now, expiries := time.Now(), n.autoscaling.expiries.Load()
		if now.After(chain[0].NotAfter) && (expiries == nil || now.After((*expiries)[id.ID])) {
			return fmt.Errorf("the certificate of %s has expired", id.ID)
		}
		return nil
	}}
}

// Leave drains the node and makes Run return, at the latest shortly after the timeout. It reports false and does
// nothing if the node is still starting.
func (n *Node) Leave(timeout time.Duration) bool {
	select {
	case <-n.ready:
	default:
		return false
	}
	now := time.Now()
	n.drain.take(order{Node: n.cfg.ID, Given: now, Until: now.Add(timeout), Force: true})
	return true
}

// CreatedJoinToken is the response to POST /v1/join-tokens.
type CreatedJoinToken struct {
	autoscale.Info
	Token string `json:"token"`
	// Warning is set if the node that created the token cannot admit nodes with it.
	Warning string `json:"warning,omitempty"`
}

// adminJoinTokens adds the routes for join tokens to mux. POST takes {"region": "…", "life": "720h", "note": "…"}.
func (n *Node) adminJoinTokens(mux *http.ServeMux) {
	handle := func(pattern string, f func(*http.Request, *autoscale.Tokens) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, q *http.Request) {
			tokens := n.autoscaling.tokens.Load()
			if tokens == nil {
				fail(w, http.StatusServiceUnavailable, errors.New("the node is starting"))
				return
			}
			if q.Method != http.MethodGet && n.identity.Load().Autoscaled() {
				fail(w, http.StatusForbidden, errors.New("an autoscaled node cannot create or revoke join tokens: use a permanent node"))
				return
			}
			ctx, cancel := context.WithTimeout(q.Context(), autoscale.ExchangeTimeout)
			defer cancel()
			switch body, err := f(q.WithContext(ctx), tokens); {
			case err == nil:
				answer(w, http.StatusOK, body)
			case errors.Is(err, autoscale.ErrUnknownToken):
				fail(w, http.StatusNotFound, err)
			case errors.Is(err, errTokenRequest):
				fail(w, http.StatusBadRequest, err)
			default:
				fail(w, http.StatusServiceUnavailable, err)
			}
		})
	}
	handle("GET /v1/join-tokens", func(q *http.Request, t *autoscale.Tokens) (any, error) { return t.List(q.Context()) })
	handle("POST /v1/join-tokens", n.createJoinToken)
	handle("DELETE /v1/join-tokens/{id}", func(q *http.Request, t *autoscale.Tokens) (any, error) {
		err := t.Revoke(q.Context(), q.PathValue("id"), time.Now())
		if err == nil {
			n.auditAdmin(q, audit.Entry{Action: "revokeJoinToken", Target: q.PathValue("id")})
		}
		return struct{}{}, err
	})
}

var errTokenRequest = errors.New("invalid request")

func (n *Node) createJoinToken(q *http.Request, tokens *autoscale.Tokens) (any, error) {
	var in struct {
		Region     rotunda.Region
		Life, Note string
	}
	err := json.NewDecoder(http.MaxBytesReader(nil, q.Body, 4<<10)).Decode(&in)
	life, lifeErr := time.ParseDuration(in.Life)
	switch {
	case err != nil:
	case lifeErr != nil || life <= 0 || life > tokenLifeMax:
		err = fmt.Errorf("life %.40q must be a positive duration of at most ten years, such as 720h", in.Life)
	case len(in.Note) > tokenNoteMax || strings.ContainsFunc(in.Note, unicode.IsControl):
		err = fmt.Errorf("the note must be one line of at most %d bytes", tokenNoteMax)
	default:
		err = in.Region.Valid()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", errTokenRequest, err)
	}
	ca, err := autoscale.RootOf(n.identity.Load())
	if err != nil {
		return nil, err
	}
	now := time.Now()
	text, info, err := tokens.Create(q.Context(), autoscale.Info{Region: in.Region, Note: in.Note, Created: now, Expires: now.Add(life)}, ca)
	if err == nil {
		n.auditAdmin(q, audit.Entry{Action: "createJoinToken", Target: info.ID, Detail: fmt.Sprintf("region %s, valid for %s", in.Region, formatLife(life))})
	}
	return CreatedJoinToken{Info: info, Token: text, Warning: n.issuerWarning(in.Region, now)}, err
}

// issuerWarning returns a warning if this node has no valid issuer for a region, and "" otherwise.
func (n *Node) issuerWarning(region rotunda.Region, now time.Time) string {
	for _, file := range n.cfg.Autoscale.Issuers {
		if issuer, err := identity.LoadIssuer(file, n.identity.Load().Roots, now); err == nil && issuer.Region == region {
			return ""
		}
	}
	return fmt.Sprintf("node %s has no valid issuer for region %s. The token works only at a node that lists one in autoscale.issuers; "+
		"`rotunda certs issuer --region %[2]s` creates it.", n.cfg.ID, region)
}

// formatLife formats a token's lifetime as --life accepts it, such as 90d, 12h or 1h30m.
func formatLife(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return strings.TrimSuffix(d.String(), "0s")
	}
	return d.String()
}
