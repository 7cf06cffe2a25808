package node

import (
	"errors"

	"rotunda"
)

// Errors of ForgetNode.
var (
	ErrUnknownNode = errors.New("no such node")
	ErrNotMissing  = errors.New("only a missing node can be forgotten")
)

// Members returns the nodes of the mesh for operators, sorted by ID.
func (n *Node) Members() []rotunda.Member { return n.mesh.Members() }
