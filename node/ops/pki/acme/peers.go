package acme

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/peercall"
)

// The nodes that share a name coordinate through direct calls, which use mutual TLS. They do not use the control log, so
// the private key never reaches the log or its backups, and renewal works while the log is unavailable.
//
// Nodes are ranked by a hash of the name and their ID. A node that needs a certificate asks its peers in that order, and
// copies a newer one if it finds one. Otherwise it orders only if no peer is ordering and no higher-ranked peer is both
// due and able to order. It sets its own ordering flag before it asks all peers, so of two nodes that can reach each
// other, at most one proceeds. The two sides of a partition may each order a certificate; both are valid, and the next
// renewal leaves one.

const (
	// callTimeout is the timeout of a call to a peer, and callsMax is the maximum number of concurrent calls.
	callTimeout = 5 * time.Second
	callsMax    = 32
	// partialWait is how long an order is postponed while some peers do not answer, because one may have the certificate.
	partialWait = 30 * time.Second
)

// Mesh gives a Manager access to the other nodes.
type Mesh struct {
	Self rotunda.NodeID
	// Peers returns the other nodes that are up. joined is false if this node has not found its mesh yet.
	Peers func() (peers []rotunda.NodeID, joined bool)
	// Call reaches a peer's Manager.Calls over an authenticated and encrypted connection.
	Call peercall.Transport
}

var statusCall = peercall.Method[request, status]{Protocol: peercall.WebCertificate, Timeout: callTimeout}

// request asks for a peer's status, or sends it the response to a challenge.
type request struct {
	Host      string `json:"host"`
	Directory string `json:"directory,omitempty"`
	Challenge []byte `json:"challenge,omitempty"` // a bundle
}

// status is a node's state for one name. It is zero if the node does not share that name or uses another CA.
type status struct {
	Able     bool   `json:"able,omitempty"`     // the node orders a certificate when one is needed
	Due      bool   `json:"due,omitempty"`      // it needs a new certificate
	Ordering bool   `json:"ordering,omitempty"` // it is placing an order or is about to
	Reason   string `json:"reason,omitempty"`   // why its last order failed
	Bundle   []byte `json:"bundle,omitempty"`   // its certificate and private key
}

// Calls returns the handler of the peers' requests. m may be nil on a node that does not use ACME.
func (m *Manager) Calls() peercall.Table {
	return statusCall.Serve(func(_ context.Context, r request) (status, error) {
		if m == nil {
			return status{}, nil
		}
		return m.answer(r), nil
	})
}

func (m *Manager) answer(r request) status {
	h := m.find(r.Host)
	if h == nil || !h.shared {
		return status{}
	}
	if r.Challenge != nil {
		if c, err := parseBundle(r.Challenge, h.host, time.Now()); err == nil {
			h.challenge.Store(c)
		}
		return status{}
	}
	if r.Directory != m.cfg.Directory {
		return status{}
	}
	// The flags are read before the certificate, so an order that ends in between is not missed.
	s := status{Able: !h.unable.Load(), Ordering: h.ordering.Load(), Due: h.due(time.Now())}
	if reason := h.reason.Load(); reason != nil {
		s.Reason = *reason
	}
	if c := h.valid(time.Now()); c != nil {
		if bundle, err := encodeBundle(c); err == nil {
			s.Bundle = bundle
		}
	}
	return s
}

// call sends a request to peers.
func (m *Manager) call(ctx context.Context, peers []rotunda.NodeID, r request) []peercall.Result[status] {
	return peercall.Each(peers, callsMax, func(peer rotunda.NodeID) (status, error) { return statusCall.Call(ctx, m.cfg.Mesh.Call, peer, r) })
}

// sendChallenge sends the response to a challenge to all peers, because the CA may connect to any of them.
func (m *Manager) sendChallenge(ctx context.Context, host string, c *tls.Certificate) {
	bundle, err := encodeBundle(c)
	if err != nil {
		panic(err) // challenge certificates have ECDSA keys
	}
	peers, _ := m.cfg.Mesh.Peers()
	for _, r := range m.call(ctx, peers, request{Host: host, Challenge: bundle}) {
		if r.Err != nil && ctx.Err() == nil {
			m.cfg.Logger.Warn("not every node received the ACME challenge, so the validation may fail", "host", host, "error", r.Err)
			return
		}
	}
}

// rank sorts nodes by their priority to order the certificate of host.
func rank(host string, nodes []rotunda.NodeID) []rotunda.NodeID {
	return slices.SortedFunc(slices.Values(nodes), func(a, b rotunda.NodeID) int {
		x, y := sha256.Sum256([]byte(host+" "+string(a))), sha256.Sum256([]byte(host+" "+string(b)))
		return bytes.Compare(x[:], y[:])
	})
}

// elect reports whether this node should order the certificate of a shared name. It copies a peer's newer certificate
// instead if there is one. The caller must clear h.ordering afterwards.
func (m *Manager) elect(ctx context.Context, h *hostState) bool {
	peers, joined := m.cfg.Mesh.Peers()
	ranked := rank(h.host, append(slices.Clone(peers), m.cfg.Mesh.Self))
	ahead := slices.Index(ranked, m.cfg.Mesh.Self)
	ranked = slices.Delete(ranked, ahead, ahead+1)
	if yield, _ := m.survey(ctx, h, ranked[:ahead], ahead); yield {
		return false
	}
	mayOrder := !time.Now().Before(h.retryAt)
	h.ordering.Store(mayOrder)
	yield, complete := m.survey(ctx, h, ranked, ahead)
	if yield || !mayOrder {
		return false
	}
	if complete && joined {
		h.partialSince = time.Time{}
		return true
	}
	if h.partialSince.IsZero() {
		h.partialSince = time.Now()
	}
	return time.Since(h.partialSince) >= partialWait
}

// survey asks peers for their status, in batches of growing size. The first ahead of them rank above this node. yield is
// true if this node has copied a fresh certificate or must wait for a peer. complete is true if all peers answered.
func (m *Manager) survey(ctx context.Context, h *hostState, peers []rotunda.NodeID, ahead int) (yield, complete bool) {
	complete = true
	for start, size := 0, 1; start < len(peers); start, size = start+size, min(2*size, callsMax) {
		batch := peers[start:min(start+size, len(peers))]
		for i, r := range m.call(ctx, batch, request{Host: h.host, Directory: m.cfg.Directory}) {
			s := r.Value
			switch {
			case r.Err != nil:
				complete = false
			case m.adopt(h, s.Bundle, batch[i]) && !h.due(time.Now()):
				return true, complete
			case s.Ordering || s.Able && s.Due && start+i < ahead:
				if start+i < ahead && s.Reason != "" {
					h.reason.Store(new(fmt.Sprintf("on node %s, %.400s", batch[i], s.Reason)))
				}
				h.partialSince = time.Time{}
				return true, complete
			}
		}
	}
	return false, complete
}

// adopt installs a peer's certificate if it is valid and trusted, and is not older than this node's.
func (m *Manager) adopt(h *hostState, bundle []byte, from rotunda.NodeID) bool {
	c, err := parseBundle(bundle, h.host, time.Now())
	if err != nil {
		return false
	}
	if own := h.certificate.Load(); own != nil && (own.Leaf.Equal(c.Leaf) || c.Leaf.NotBefore.Before(own.Leaf.NotBefore)) {
		return false
	}
	if err := m.checkPeerCertificate(h, c, from, time.Now()); err != nil {
		m.cfg.Logger.Warn("ignoring a peer's web certificate", "host", h.host, "peer", from, "error", err)
		return false
	}
	m.install(h, c, bundle, string(from))
	return true
}
