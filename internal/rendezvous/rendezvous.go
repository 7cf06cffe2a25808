// Package rendezvous assigns keys to nodes by rendezvous hashing (Thaler and Ravishankar, 1998): a key belongs to the
// node with the highest weight for it. When a node leaves, only its own keys move.
//
// The results must never change. Nodes of different versions compute relay trees from them independently, and the
// presence wire format is ordered by Hash.
//
// All functions are pure and may be called concurrently.
package rendezvous

import (
	"cmp"
	"slices"

	"rotunda"
)

// Weight returns the score of a node for a key. It equals Hash(key + "/" + node).
func Weight[K ~string](key K, node rotunda.NodeID) uint64 {
	return finalize(fnv(fnv(fnv(fnvOffset, string(key)), "/"), string(node)))
}

// Sort orders nodes by their weight for a key, highest first. Ties are ordered by ID.
func Sort[K ~string](key K, nodes []rotunda.NodeID) {
	slices.SortFunc(nodes, func(a, b rotunda.NodeID) int {
		return cmp.Or(cmp.Compare(Weight(key, b), Weight(key, a)), cmp.Compare(a, b))
	})
}

// Hash returns the 64-bit FNV-1a hash of s, passed through the finalizer of splitmix64.
func Hash(s string) uint64 { return finalize(fnv(fnvOffset, s)) }

const fnvOffset, fnvPrime = 14695981039346656037, 1099511628211

func fnv(h uint64, s string) uint64 {
	for i := range len(s) {
		h = (h ^ uint64(s[i])) * fnvPrime
	}
	return h
}

// finalize is needed because FNV hardly changes the high bits for names that differ only in their last character.
func finalize(h uint64) uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
