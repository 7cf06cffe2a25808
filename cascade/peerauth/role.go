package peerauth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"
)

// edgeOID identifies the extension that marks an edge's certificate. It is in the arc of unregistered identifiers (ITU-T
// X.667). The extension is critical, so etcd, which does not know it, rejects the certificate.
var edgeOID = asn1.ObjectIdentifier{2, 25, 1917924325, 1}

// EdgeExtension returns the extension that makes a node an edge.
func EdgeExtension() pkix.Extension {
	return pkix.Extension{Id: edgeOID, Critical: true, Value: asn1.NullBytes}
}

// IsEdge reports whether c is the certificate of an edge. It does not verify c.
func IsEdge(c *x509.Certificate) bool {
	return slices.ContainsFunc(c.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(edgeOID) })
}

// Peer holds the identity and role of a node, from its verified certificate.
type Peer struct {
	Identity
	Edge bool
}

// PeerOf returns the node that a verified certificate names.
func PeerOf(c *x509.Certificate) (Peer, error) {
	id, err := Named(c)
	return Peer{id, IsEdge(c)}, err
}

// withEdgeHandled returns a copy of a chain whose leaf package x509 accepts although it has the edge extension.
func withEdgeHandled(chain []*x509.Certificate) []*x509.Certificate {
	leaf := *chain[0]
	leaf.UnhandledCriticalExtensions = slices.DeleteFunc(slices.Clone(leaf.UnhandledCriticalExtensions), edgeOID.Equal)
	return append([]*x509.Certificate{&leaf}, chain[1:]...)
}
