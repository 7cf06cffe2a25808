// Package compat060 reads and writes the forms in which release 0.6.0 talks to other nodes. A node sends them only while a node of
// that release is present. The release after 0.7.0 can delete this package and every call of it.
package compat060

import (
	"slices"

	"rotunda"
)

// Present reports whether a running member needs the old forms.
func Present(members []rotunda.Member) bool {
	return slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.State.Up() && m.Capability < rotunda.CapabilityFields })
}
