package room

import "hash/maphash"

// askTree is an immutable treap of requests. A change copies only the path from the root, so that each version of a long
// queue takes little time and memory. nil is the empty tree.
type askTree struct {
	ask         *Ask
	left, right *askTree
	size        int32
	priority    uint32 // at least that of both children
}

// askOrder compares two requests. All operations on a tree must use the same one.
type askOrder func(a, b *Ask) int

// prioritySeed keeps users from choosing IDs that unbalance a tree. The shape of a tree does not affect any result.
var prioritySeed = maphash.MakeSeed()

func (t *askTree) len() int {
	if t == nil {
		return 0
	}
	return int(t.size)
}

// with returns a copy of t's root with other children.
func (t *askTree) with(left, right *askTree) *askTree {
	return &askTree{ask: t.ask, left: left, right: right, size: int32(left.len() + 1 + right.len()), priority: t.priority}
}

// insert returns a tree that also contains a. t must contain no equal request.
func (t *askTree) insert(a *Ask, order askOrder) *askTree {
	if t == nil {
		return &askTree{ask: a, size: 1, priority: uint32(maphash.String(prioritySeed, string(a.User)))}
	}
	if order(a, t.ask) < 0 {
		l := t.left.insert(a, order)
		if l.priority > t.priority {
			return l.with(l.left, t.with(l.right, t.right))
		}
		return t.with(l, t.right)
	}
	r := t.right.insert(a, order)
	if r.priority > t.priority {
		return r.with(t.with(t.left, r.left), r.right)
	}
	return t.with(t.left, r)
}

// remove returns a tree without a, which t must contain.
func (t *askTree) remove(a *Ask, order askOrder) *askTree {
	switch c := order(a, t.ask); {
	case c < 0:
		return t.with(t.left.remove(a, order), t.right)
	case c > 0:
		return t.with(t.left, t.right.remove(a, order))
	}
	return t.left.concat(t.right)
}

// concat joins two trees. All requests of t must precede those of r.
func (t *askTree) concat(r *askTree) *askTree {
	switch {
	case t == nil:
		return r
	case r == nil:
		return t
	case t.priority > r.priority:
		return t.with(t.left, t.right.concat(r))
	}
	return r.with(t.concat(r.left), r.right)
}

// find returns the request at which compare returns 0, or nil, and the number of requests before it. compare returns a negative
// number for a request that follows the wanted one.
func (t *askTree) find(compare func(*Ask) int) (found *Ask, before int) {
	for t != nil {
		switch c := compare(t.ask); {
		case c < 0:
			t = t.left
		case c > 0:
			t, before = t.right, before+t.left.len()+1
		default:
			return t.ask, before + t.left.len()
		}
	}
	return nil, before
}

// walk yields the requests in order, and reports whether yield has accepted all.
func (t *askTree) walk(yield func(Ask) bool) bool {
	return t == nil || t.left.walk(yield) && yield(*t.ask) && t.right.walk(yield)
}
