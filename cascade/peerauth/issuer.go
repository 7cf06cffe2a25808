package peerauth

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base32"
	"fmt"
	"strings"
	"time"

	"rotunda"
)

// An autoscaled node presents two certificates: its own and that of its region's issuer, which the CA signed. The mesh's
// CA has a path length limit of zero, so standard path validation rejects this chain. Code accepts it only by calling
// Verify or CheckIssued, which enforce the issuer's limits.

const (
	issuerPrefix = "spiffe://rotunda/issuer/"
	idPrefix     = "edge-"
	// idHashLen is how many bytes of the public key's hash an autoscaled node's ID contains.
	idHashLen = 10
)

// IssuerURI returns the only URI SAN of the issuer certificate for a region.
func IssuerURI(region rotunda.Region) string { return issuerPrefix + string(region) }

// IssuerRegion returns the region for which c may issue certificates. It does not verify c.
func IssuerRegion(c *x509.Certificate) (_ rotunda.Region, ok bool) {
	if !c.IsCA || len(c.URIs) != 1 {
		return "", false
	}
	name, ok := strings.CutPrefix(c.URIs[0].String(), issuerPrefix)
	return rotunda.Region(name), ok && rotunda.Region(name).Valid() == nil
}

// Issued reports whether a chain, leaf first, has the form of an autoscaled node's chain. It does not verify the chain.
func Issued(chain []*x509.Certificate) bool { return len(chain) > 1 && isIssuer(chain[1]) }

func isIssuer(c *x509.Certificate) bool {
	_, ok := IssuerRegion(c)
	return ok
}

// AutoscaledID returns the ID of the autoscaled node with the given public key (a DER SubjectPublicKeyInfo). Because the
// ID is a hash of the key, an issuer cannot certify the ID of any other node.
func AutoscaledID(publicKey []byte) rotunda.NodeID {
	sum := sha256.Sum256(publicKey)
	return rotunda.NodeID(idPrefix + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:idHashLen])))
}

// IsAutoscaledID reports whether id has the form that AutoscaledID returns.
func IsAutoscaledID(id rotunda.NodeID) bool {
	return strings.HasPrefix(string(id), idPrefix) && len(id) == len(idPrefix)+base32.StdEncoding.EncodedLen(idHashLen)
}

// CheckIssued checks that an autoscaled node's certificate names its issuer's region and the ID of its own key. The
// caller must verify the signatures and the validity periods.
func CheckIssued(chain []*x509.Certificate) (Identity, error) {
	if !Issued(chain) {
		return Identity{}, fmt.Errorf("%w: not signed by a region's issuer", ErrNotMember)
	}
	id, err := Named(chain[0])
	if err != nil {
		return Identity{}, err
	}
	if region, _ := IssuerRegion(chain[1]); id.Region != region {
		return Identity{}, fmt.Errorf("%w: the issuer of %s cannot certify %s", ErrNotMember, region, id)
	}
	if id.ID != AutoscaledID(chain[0].RawSubjectPublicKeyInfo) {
		return Identity{}, fmt.Errorf("%w: the ID of %s is not derived from its key", ErrNotMember, id)
	}
	return id, nil
}

// verifyIssued verifies the issuer against the roots, and the leaf against the issuer.
func verifyIssued(chain []*x509.Certificate, roots *x509.CertPool, now time.Time, usage Usage) (Identity, error) {
	options := x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}}
	if _, err := chain[1].Verify(options); err != nil {
		return Identity{}, fmt.Errorf("%w: issuer: %v", ErrNotMember, err)
	}
	options.Roots = x509.NewCertPool()
	options.Roots.AddCert(chain[1])
	if _, err := chain[0].Verify(options); err != nil {
		return Identity{}, fmt.Errorf("%w: %v", ErrNotMember, err)
	}
	return CheckIssued(chain)
}
