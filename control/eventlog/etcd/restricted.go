package etcd

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"rotunda"
	"rotunda/internal/textfile"
)

// Restricted configures access for clients whose certificate comes from an intermediate CA that the CA's path length
// limit of zero would otherwise exclude. They can read and write the log, but cannot administer etcd. The peer port
// keeps enforcing the limit, so it rejects them in the TLS handshake.
type Restricted struct {
	// Admit is called for every request and every streamed response, with the client's chain, leaf first. The chain was
	// verified when the connection was opened. If Admit is nil, such clients are rejected in the handshake.
	Admit func(chain []*x509.Certificate) error `json:"-"`
	// AdmitPermanent is like Admit, for all other clients. If it is nil, they are all admitted.
	AdmitPermanent func(leaf *x509.Certificate) error `json:"-"`
	// ReadOnly lists the streams whose entries and tables restricted clients cannot modify.
	ReadOnly []rotunda.RoomID
}

// restrictedAnchor is the issuer name of the trust anchors that admit restricted clients.
const restrictedAnchor = "rotunda restricted clients"

// restrictedMethods are the RPCs that a restricted client may call.
var restrictedMethods = []string{
	"/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn", "/etcdserverpb.Watch/Watch", "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Cluster/MemberList",
}

// admitRestricted makes the client port accept restricted clients, and authorizes all requests.
func (c Config) admitRestricted(ec *embed.Config) error {
	ec.GRPCAdditionalServerOptions = append(ec.GRPCAdditionalServerOptions,
		grpc.ChainUnaryInterceptor(c.Restricted.unary), grpc.ChainStreamInterceptor(c.Restricted.stream))
	if c.Restricted.Admit == nil {
		return nil
	}
	anchors, err := withRestrictedAnchors(ec.ClientTLSInfo.TrustedCAFile)
	if err != nil {
		return err
	}
	file := filepath.Join(c.DataDir, "client-ca.crt")
	if old, _ := os.ReadFile(file); !sameAnchors(old, anchors) { // an unreadable file is replaced
		if err := os.WriteFile(file, anchors, 0o600); err != nil {
			c.Logger.Warn("autoscaled nodes cannot use this control node until it restarts", "error", err) // a full disk must not stop the log
			return nil
		}
	}
	ec.ClientTLSInfo.TrustedCAFile = file
	return nil
}

// anchorsStart and anchorsEnd enclose the derived anchors in the file.
const anchorsStart, anchorsEnd = "\n# Derived from the certificates above.\n", "# End.\n"

// sameAnchors reports whether old is complete and was derived from the same CA certificates as fresh.
func sameAnchors(old, fresh []byte) bool {
	a, _, _ := strings.Cut(string(old), anchorsStart)
	b, _, _ := strings.Cut(string(fresh), anchorsStart)
	return a == b && strings.HasSuffix(string(old), anchorsEnd)
}

// withRestrictedAnchors returns the CA file, followed by a second trust anchor for each CA with a path length limit of
// zero. That anchor has the same name and key, and a limit of one. The signature of a trust anchor is never verified
// (RFC 5280 §6.1.1), so a temporary key signs it.
func withRestrictedAnchors(caFile string) ([]byte, error) {
	rest, err := textfile.Read(caFile)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	out := slices.Concat(rest, []byte(anchorsStart))
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return append(out, anchorsEnd...), nil
		}
		ca, err := x509.ParseCertificate(block.Bytes)
		if err != nil || !ca.MaxPathLenZero {
			continue
		}
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
			RawSubject: ca.RawSubject, SubjectKeyId: ca.SubjectKeyId, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
			KeyUsage: x509.KeyUsageCertSign, BasicConstraintsValid: true, IsCA: true, MaxPathLen: 1,
		}, &x509.Certificate{Subject: pkix.Name{CommonName: restrictedAnchor}}, ca.PublicKey, key)
		if err != nil {
			return nil, err
		}
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
}

// authorize returns an error if the caller may not call method. It also reports whether the caller is restricted.
func (r Restricted) authorize(ctx context.Context, method string) (restricted bool, err error) {
	var chains [][]*x509.Certificate
	if p, ok := peer.FromContext(ctx); ok {
		info, _ := p.AuthInfo.(credentials.TLSInfo)
		chains = info.State.VerifiedChains
	}
	if len(chains) == 0 {
		return true, status.Error(codes.Unauthenticated, "a client certificate is required")
	}
	if slices.ContainsFunc(chains, func(c []*x509.Certificate) bool { return c[len(c)-1].Issuer.CommonName != restrictedAnchor }) {
		if r.AdmitPermanent != nil {
			if err := r.AdmitPermanent(chains[0][0]); err != nil {
				return false, status.Error(codes.PermissionDenied, err.Error())
			}
		}
		return false, nil
	}
	if err := r.Admit(chains[0]); err != nil {
		return true, status.Error(codes.PermissionDenied, err.Error())
	}
	if !slices.Contains(restrictedMethods, method) {
		return true, status.Errorf(codes.PermissionDenied, "an autoscaled node cannot call %s", method)
	}
	return true, nil
}

func (r Restricted) unary(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	restricted, err := r.authorize(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	if txn, ok := request.(*etcdserverpb.TxnRequest); ok && restricted && r.modifiesReadOnly(txn) {
		return nil, status.Errorf(codes.PermissionDenied, "an autoscaled node cannot modify %v", r.ReadOnly)
	}
	return handle(ctx, request)
}

func (r Restricted) stream(server any, s grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if _, err := r.authorize(s.Context(), info.FullMethod); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	return handle(server, authorizedStream{contextStream{s, ctx}, cancel, r, info.FullMethod})
}

// authorizedStream is a stream that ends when its client is no longer admitted.
type authorizedStream struct {
	contextStream
	cancel context.CancelFunc
	rules  Restricted
	method string
}

func (s authorizedStream) SendMsg(m any) error {
	if _, err := s.rules.authorize(s.Context(), s.method); err != nil {
		s.cancel() // after a failed send, etcd would keep the stream open and silent
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// modifiesReadOnly reports whether a transaction could write or delete a key of a read-only stream.
func (r Restricted) modifiesReadOnly(txn *etcdserverpb.TxnRequest) bool {
	return slices.ContainsFunc(slices.Concat(txn.Success, txn.Failure), func(op *etcdserverpb.RequestOp) bool {
		if put := op.GetRequestPut(); put != nil {
			return r.coversReadOnly(string(put.Key), "")
		}
		if del := op.GetRequestDeleteRange(); del != nil {
			return r.coversReadOnly(string(del.Key), string(del.RangeEnd))
		}
		return op.GetRequestTxn() != nil && r.modifiesReadOnly(op.GetRequestTxn())
	})
}

// coversReadOnly reports whether a key range overlaps a read-only stream. As in etcd's API, an empty end selects one key,
// and "\x00" selects all later keys.
func (r Restricted) coversReadOnly(from, to string) bool {
	if to == "" {
		to = from + "\x00"
	}
	for _, id := range r.ReadOnly {
		for _, p := range []string{headKey(id), baseKey(id), summaryKey(id), entryPrefix(id), segmentPrefix(id), snapshotPrefix(id), tablePrefix(id), lineageKey} {
			if from < end(p) && (to == "\x00" || to > p) {
				return true
			}
		}
	}
	return false
}
