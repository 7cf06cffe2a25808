package node

import "fmt"

// UnknownRevision is the revision of a binary that was built outside a git checkout.
const UnknownRevision = "unknown"

// Build identifies the source of a binary by its release and its commit.
type Build struct{ Version, Revision string }

// ID returns the version that the node announces, such as "0.6.0+fc5e010". It includes the commit, because two builds of one
// release can have different web bundles.
func (b Build) ID() string {
	if b.Revision == "" || b.Revision == UnknownRevision {
		return b.Version
	}
	return fmt.Sprintf("%s+%.7s", b.Version, b.Revision)
}
