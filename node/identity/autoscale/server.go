package autoscale

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/cascade/nodecert"
	"rotunda/control/eventlog"
	"rotunda/node/config"
	"rotunda/node/identity"
)

const (
	joinPath = "/v1/join"
	// requestMax and responseMax bound the messages, in bytes.
	requestMax, responseMax = 16 << 10, 8 << 20
	// ExchangeTimeout bounds one request and its response.
	ExchangeTimeout = 10 * time.Second
	// unknownRate limits the log reads per second for tokens that the server has not seen yet.
	unknownRate = 20
)

type joinRequest struct {
	Token   string `json:"token"`
	Request []byte `json:"request"`        // PKCS #10 in PEM
	Host    string `json:"host,omitempty"` // the address to advertise; by default, the source address of the request
	// KeyRegion is the region whose residency key the node already has, if any.
	KeyRegion rotunda.Region `json:"key_region,omitempty"`
}

type joinResponse struct {
	Files map[string][]byte `json:"files,omitempty"` // by base name
	Error string            `json:"error,omitempty"`
}

// Server answers the requests of autoscaled nodes. Serve it with the configuration that TLS returns.
type Server struct {
	// Revoked reports whether a node is excluded from the mesh. Replace it before the Server is used.
	Revoked func(rotunda.NodeID) bool

	tokens   *Tokens
	current  func() (config.Config, *identity.Node)
	logger   *slog.Logger
	unknowns *rate.Limiter
	now      func() time.Time
}

// NewServer returns a Server for the node whose latest configuration and identity current returns. It reads the issuers
// and the shared keys from their files for each request.
func NewServer(tokens *Tokens, current func() (config.Config, *identity.Node), logger *slog.Logger) *Server {
	return &Server{
		Revoked: func(rotunda.NodeID) bool { return false },
		tokens:  tokens, current: current, logger: logger, unknowns: rate.NewLimiter(unknownRate, unknownRate), now: time.Now,
	}
}

// RootOf returns the CA certificate that signed a permanent node's certificate.
func RootOf(n *identity.Node) (*x509.Certificate, error) {
	chain, err := nodecert.Parse(n.Certificate.Certificate)
	if err != nil {
		return nil, err
	}
	paths, err := chain[0].Verify(x509.VerifyOptions{Roots: n.Roots, Intermediates: poolOf(chain[1:]), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if err != nil {
		return nil, err
	}
	return paths[0][len(paths[0])-1], nil
}

func poolOf(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}

// TLS returns the server's TLS configuration. The chain includes the CA certificate, of which a new node has only the hash.
func (s *Server) TLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			_, self := s.current()
			root, err := RootOf(self)
			if err != nil {
				return nil, err
			}
			c := self.Certificate
			c.Certificate = append(slices.Clone(c.Certificate), root.Raw)
			return &c, nil
		},
	}
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var out joinResponse
	files, status, err := s.join(w, r)
	if out.Files = files; err != nil {
		out.Error = err.Error()
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(out) // the client retries
}

// join returns the requesting node's files, or an error with its HTTP status.
func (s *Server) join(w http.ResponseWriter, r *http.Request) (map[string][]byte, int, error) {
	if r.Method != http.MethodPost || r.URL.Path != joinPath {
		return nil, http.StatusNotFound, errors.New("this port serves only POST " + joinPath)
	}
	var in joinRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, requestMax)).Decode(&in); err != nil {
		return nil, http.StatusBadRequest, errors.New("the request is too long or is not JSON")
	}
	info, status, err := s.authenticate(r.Context(), in.Token)
	if err != nil {
		return nil, status, err
	}
	csr, err := identity.ParseRequest(in.Request)
	if err != nil {
		return nil, http.StatusBadRequest, err
	}
	cfg, self := s.current()
	now := s.now()
	renewal := renews(r.TLS, self.Roots, csr, info, now)
	if now.After(info.Expires) && !renewal {
		return nil, http.StatusForbidden, fmt.Errorf("join token %s expired at %s", info.ID, info.Expires.UTC().Format(time.RFC3339))
	}
	node, err := locate(in.Host, r.RemoteAddr, info.Region)
	if err != nil {
		return nil, http.StatusBadRequest, err
	}
	if id := nodecert.AutoscaledID(csr.RawSubjectPublicKeyInfo); s.Revoked(id) {
		return nil, http.StatusGone, fmt.Errorf("an operator has revoked node %s", id)
	}
	node.Edge, node.HasRegionKey = !info.Trusted, in.KeyRegion == info.Region
	var chain []byte
	var files map[string][]byte
	issuer, err := findIssuer(cfg, self, info.Region, now)
	if err == nil {
		node.ID, chain, err = issuer.Issue(csr, info.ID, node.Edge, cfg.Autoscale.Life(), now)
	}
	if err == nil {
		files, err = filesFor(cfg, node)
	}
	if err != nil {
		s.logger.Warn("cannot admit an autoscaled node", "token", info.ID, "error", err)
		return nil, http.StatusServiceUnavailable, err
	}
	if !renewal {
		s.logger.Info("admitted an autoscaled node", "peer", node.ID, "region", node.Region, "token", info.ID, "from", r.RemoteAddr)
	}
	files[config.AutoscaledCert] = chain
	return files, http.StatusOK, nil
}

// filesFor returns a node's files. An edge, and a node that serves neither guests nor sign-in, gets only the public half of
// the token signing key.
func filesFor(cfg config.Config, node config.AutoscaledNode) (map[string][]byte, error) {
	if cfg.Tokens.SigningKey != "" && (node.Edge || !cfg.Tokens.Guests && cfg.OIDC.Issuer == "") {
		_, key, err := identity.LoadSigningKey(cfg.Tokens.SigningKey)
		if err != nil {
			return nil, err
		}
		der, err := x509.MarshalPKIXPublicKey(key.Public())
		if err != nil {
			return nil, err
		}
		cfg.Tokens.SigningKey, node.VerifyKey = "", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	}
	return cfg.ForAutoscaled(node)
}

// authenticate returns the current state of a token that is known and not revoked. It fails if the log is unavailable,
// because the token might have been revoked.
func (s *Server) authenticate(ctx context.Context, text string) (Info, int, error) {
	presented, err := parseToken(text)
	if err != nil {
		return Info{}, http.StatusBadRequest, err
	}
	if _, known := s.tokens.cached(presented); !known && !s.unknowns.Allow() {
		return Info{}, http.StatusTooManyRequests, errors.New("too many requests with unknown tokens")
	}
	ctx, cancel := context.WithTimeout(ctx, ExchangeTimeout/2)
	defer cancel()
	if err = s.tokens.refresh(ctx); errors.Is(err, eventlog.ErrBroken) { // certificates may expire before the periodic repair
		names, failure := s.tokens.Repair(ctx)
		s.logger.Warn("the stream of join tokens is damaged", "repaired", names, "error", failure)
		err = s.tokens.refresh(ctx)
	}
	if err != nil {
		return Info{}, http.StatusServiceUnavailable, errors.New("cannot check the token, because the control log is unavailable")
	}
	info, known := s.tokens.cached(presented)
	switch {
	case !known:
		return Info{}, http.StatusForbidden, ErrUnknownToken
	case !info.Revoked.IsZero():
		return Info{}, http.StatusGone, fmt.Errorf("join token %s was revoked at %s", info.ID, info.Revoked.UTC().Format(time.RFC3339))
	}
	return info, http.StatusOK, nil
}

// renews reports whether the client has a valid certificate for the requested key that was issued under this token.
func renews(state *tls.ConnectionState, roots *x509.CertPool, csr *x509.CertificateRequest, info Info, now time.Time) bool {
	if state == nil || !nodecert.Issued(state.PeerCertificates) {
		return false
	}
	leaf := state.PeerCertificates[0]
	id, err := nodecert.Verify(state.PeerCertificates, roots, now, x509.ExtKeyUsageClientAuth)
	return err == nil && id.Region == info.Region && leaf.Subject.SerialNumber == info.ID && bytes.Equal(leaf.RawSubjectPublicKeyInfo, csr.RawSubjectPublicKeyInfo)
}

// locate returns the addresses of a node that requested the given host from the given source address.
func locate(host, source string, region rotunda.Region) (config.AutoscaledNode, error) {
	from, err := netip.ParseAddrPort(source)
	if err != nil {
		return config.AutoscaledNode{}, err
	}
	n := config.AutoscaledNode{Region: region, Host: strings.Trim(host, "[]"), IP: from.Addr().Unmap().WithZone("")}
	if ip, err := netip.ParseAddr(n.Host); err == nil {
		n.IP = ip.Unmap().WithZone("")
	}
	if n.Host == "" {
		n.Host = n.IP.String()
	}
	return n, identity.NodeRequest{ID: "edge", Region: region, Hosts: []string{n.Host}}.Valid()
}

// findIssuer loads the first valid issuer for a region.
func findIssuer(cfg config.Config, self *identity.Node, region rotunda.Region, now time.Time) (*identity.Issuer, error) {
	errs := []error{fmt.Errorf("node %s has no issuer for region %s in autoscale.issuers", self.ID, region)}
	for _, file := range cfg.Autoscale.Issuers {
		issuer, err := identity.LoadIssuer(file, self.Roots, now)
		if err == nil && issuer.Region == region {
			return issuer, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}
