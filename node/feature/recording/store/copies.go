package store

import (
	"slices"
	"sync"

	"rotunda"
)

// holdings contains the reports of a room's holders and of the bucket.
type holdings struct {
	reachable   map[rotunda.NodeID]listing
	unreachable []rotunda.NodeID // may include bucketHolder
	removed     []rotunda.NodeID // those of unreachable that were removed from the mesh
	bucket      bucketListing
	known       state // the withdrawals of the log and of all holders
}

// copies says which copies of a recording are complete. All lists are sorted.
type copies struct {
	of       map[rotunda.NodeID][]rotunda.NodeID // maps each reachable holder to the other nodes with a confirmed copy of all that it has
	complete []rotunda.NodeID                    // the holders that have the whole recording; may include bucketHolder
	missing  []rotunda.NodeID                    // unreachable holders whose audio has no complete reachable copy
	lost     []rotunda.NodeID                    // like missing, for removed holders; waiting for them cannot help
}

// redundant reports whether the bucket or the given number of nodes have the whole recording.
func (c copies) redundant(nodes int) bool {
	return len(c.complete) >= nodes || slices.Contains(c.complete, bucketHolder)
}

// assess decides which copies of a recording are complete. It is pure, and no other code interprets state.Covers.
//
// A holder confirms a copy after it has synced it, by storing the digest of the source's segments. The confirmation is void when the
// source's segments change, and the holder retracts it when it finds one of its own files damaged.
func assess(h holdings) copies {
	c := copies{of: map[rotunda.NodeID][]rotunda.NodeID{}}
	c.missing, c.lost = h.uncovered()
	nodes, hasAudio := sortedKeys(h.reachable), map[rotunda.NodeID]bool{}
	for _, source := range nodes {
		l := h.reachable[source]
		hasAudio[source] = slices.ContainsFunc(l.Segments, func(p segmentInfo) bool { return p.SSRC != premixSSRC })
		digest := sync.OnceValue(l.digest) // it is slow for long recordings, and live rooms have no confirmations
		for _, node := range nodes {
			theirs := h.reachable[node]
			if sum := theirs.State.Covers[source]; node != source && sum != "" && sum == digest() && theirs.Attachment >= l.Attachment {
				c.of[source] = append(c.of[source], node)
			}
		}
	}
	if len(c.missing) > 0 {
		return c
	}
	if h.bucketHasAll() {
		c.complete = append(c.complete, bucketHolder)
	}
	for _, node := range nodes {
		own := h.reachable[node].Attachment
		lacks := func(source rotunda.NodeID) bool {
			return source != node && (h.reachable[source].Attachment > own || hasAudio[source] && !slices.Contains(c.of[source], node))
		}
		if (hasAudio[node] || own != 0) && !slices.ContainsFunc(nodes, lacks) {
			c.complete = append(c.complete, node)
		}
	}
	return c
}

// uncovered returns the unreachable holders of which no reachable holder has a copy.
func (h holdings) uncovered() (missing, lost []rotunda.NodeID) {
	states, empty := slices.Clone(h.bucket.states), true
	for _, l := range h.reachable {
		states, empty = append(states, l.State), empty && len(l.Segments) == 0
	}
	for _, node := range slices.Sorted(slices.Values(h.unreachable)) {
		switch {
		case node == bucketHolder || slices.ContainsFunc(states, func(st state) bool { return st.Covers[node] != "" }):
		case slices.Contains(h.removed, node):
			lost = append(lost, node)
		default:
			missing = append(missing, node)
		}
	}
	// The holders also list the segments that they have evicted, so the bucket matters only if it may have others.
	overflowed := slices.ContainsFunc(states, func(st state) bool { return st.Overflow })
	if slices.Contains(h.unreachable, bucketHolder) && (len(missing)+len(lost) > 0 || empty || overflowed) {
		missing = slices.Insert(missing, 0, bucketHolder)
	}
	return missing, lost
}

// bucketHasAll reports whether the bucket has audio, and every segment that a reachable holder lists.
func (h holdings) bucketHasAll() bool {
	uploaded := make(map[heldSegment]int64, len(h.bucket.objects))
	for _, o := range h.bucket.objects {
		key := heldSegment{o.node, o.unsized()}
		uploaded[key] = max(uploaded[key], o.Size)
	}
	for node, l := range h.reachable {
		for _, p := range l.Segments {
			if p.SSRC != premixSSRC && uploaded[heldSegment{node, p.unsized()}] < p.Size && !h.known.excludes(p, l.State) {
				return false
			}
		}
	}
	return len(uploaded) > 0
}

// heldSegment identifies one holder's segment.
type heldSegment struct {
	node rotunda.NodeID
	segmentInfo
}

// digest identifies the holder's speech. Confirmations store it, so it must not change between releases.
func (l listing) digest() string { return Digest(speech(l.Segments)) }
