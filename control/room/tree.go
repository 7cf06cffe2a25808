package room

import (
	"hash/maphash"

	"rotunda"
)

// ofUser is an item of a tree. A tree has few items for each user, usually one.
type ofUser interface{ user() rotunda.UserID }

// tree is an immutable treap. A change copies only the path from the root, so that each version of a long list takes little time
// and memory. nil is the empty tree. All operations on a tree must use the same order.
type tree[T ofUser] struct {
	item        *T
	left, right *tree[T]
	size        int32
	priority    uint32 // at least that of both children
}

// prioritySeed keeps users from choosing IDs that unbalance a tree. The shape of a tree does not affect any result.
var prioritySeed = maphash.MakeSeed()

func (t *tree[T]) len() int {
	if t == nil {
		return 0
	}
	return int(t.size)
}

// with returns a copy of t's root with other children.
func (t *tree[T]) with(left, right *tree[T]) *tree[T] {
	return &tree[T]{item: t.item, left: left, right: right, size: int32(left.len() + 1 + right.len()), priority: t.priority}
}

// insert returns a tree that also contains a. t must contain no equal item.
func (t *tree[T]) insert(a *T, order func(a, b *T) int) *tree[T] {
	if t == nil {
		return &tree[T]{item: a, size: 1, priority: uint32(maphash.String(prioritySeed, string((*a).user())))}
	}
	if order(a, t.item) < 0 {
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
func (t *tree[T]) remove(a *T, order func(a, b *T) int) *tree[T] {
	switch c := order(a, t.item); {
	case c < 0:
		return t.with(t.left.remove(a, order), t.right)
	case c > 0:
		return t.with(t.left, t.right.remove(a, order))
	}
	return t.left.concat(t.right)
}

// concat joins two trees. All items of t must precede those of r.
func (t *tree[T]) concat(r *tree[T]) *tree[T] {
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

// find returns the item at which compare returns 0, or nil, and the number of items before it. compare returns a negative
// number for an item that follows the wanted one.
func (t *tree[T]) find(compare func(*T) int) (found *T, before int) {
	for t != nil {
		switch c := compare(t.item); {
		case c < 0:
			t = t.left
		case c > 0:
			t, before = t.right, before+t.left.len()+1
		default:
			return t.item, before + t.left.len()
		}
	}
	return nil, before
}

// all yields the items in order. The caller must not modify them.
func (t *tree[T]) all(yield func(*T) bool) { t.walk(yield) }

// walk is like all, and reports whether yield has accepted every item.
func (t *tree[T]) walk(yield func(*T) bool) bool {
	return t == nil || t.left.walk(yield) && yield(t.item) && t.right.walk(yield)
}
