package room

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"rotunda"
)

// partAsks is the average number of requests per shard above which the queue adds shards.
const partAsks = 32

// line is the speaker queue. It is sharded and copy-on-write, so a request costs the same whether ten users wait or
// thousands. The zero value is an empty queue.
type line struct {
	parts [][]Ask // shards by user hash; a power of two; never changed in place
	n     int
}

// part returns the index of u's shard. The queue must have at least one shard.
func (l line) part(u rotunda.UserID) int {
	h := uint32(2166136261) // FNV-1a
	for i := range len(u) {
		h = (h ^ uint32(u[i])) * 16777619
	}
	return int(h) & (len(l.parts) - 1)
}

func (l line) get(u rotunda.UserID) (a Ask, ok bool) {
	if l.n == 0 {
		return Ask{}, false
	}
	part := l.parts[l.part(u)]
	if i := slices.IndexFunc(part, func(a Ask) bool { return a.User == u }); i >= 0 {
		return part[i], true
	}
	return Ask{}, false
}

func (l line) has(u rotunda.UserID) bool {
	_, ok := l.get(u)
	return ok
}

// all yields the requests in no particular order.
func (l line) all() iter.Seq[Ask] {
	return func(yield func(Ask) bool) {
		for a := range l.each() {
			if !yield(*a) {
				return
			}
		}
	}
}

// each is like all but avoids copies, for loops over large queues. The caller must not modify the requests.
func (l line) each() iter.Seq[*Ask] {
	return func(yield func(*Ask) bool) {
		for _, part := range l.parts {
			for i := range part {
				if !yield(&part[i]) {
					return
				}
			}
		}
	}
}

func older(a, b Ask) int { return cmp.Compare(a.Order, b.Order) }

// sorted returns the requests, oldest first.
func (l line) sorted() []Ask { return slices.SortedFunc(l.all(), older) }

// first returns up to n of the oldest requests.
func (l line) first(n int) []Ask {
	if n >= l.n {
		return l.sorted()
	}
	oldest := make([]Ask, 0, n+1)
	for a := range l.each() {
		if len(oldest) == n && (n == 0 || a.Order > oldest[n-1].Order) { // the common case
			continue
		}
		at, _ := slices.BinarySearchFunc(oldest, *a, older)
		oldest = slices.Insert(oldest, at, *a)
		oldest = oldest[:min(n, len(oldest))]
	}
	return oldest
}

// put adds a request, replacing any earlier one from the same user.
func (l *line) put(a Ask) {
	l.drop(a.User)
	if l.n >= partAsks*len(l.parts) {
		l.grow()
	}
	at := l.part(a.User)
	l.parts = slices.Clone(l.parts)
	l.parts[at] = append(slices.Clip(l.parts[at]), a)
	l.n++
}

// grow doubles the number of shards.
func (l *line) grow() {
	more := line{parts: make([][]Ask, max(1, 2*len(l.parts)))}
	for a := range l.all() {
		at := more.part(a.User)
		more.parts[at] = append(more.parts[at], a)
	}
	l.parts = more.parts
}

func (l *line) drop(u rotunda.UserID) {
	if !l.has(u) {
		return
	}
	at := l.part(u)
	l.parts = slices.Clone(l.parts)
	l.parts[at] = slices.DeleteFunc(slices.Clone(l.parts[at]), func(a Ask) bool { return a.User == u })
	l.n--
}

// byUser returns the queue in its snapshot form.
func (l line) byUser() map[rotunda.UserID]Ask {
	if l.n == 0 {
		return nil
	}
	return maps.Collect(func(yield func(rotunda.UserID, Ask) bool) {
		for a := range l.all() {
			if !yield(a.User, a) {
				return
			}
		}
	})
}

func lineOf(asks map[rotunda.UserID]Ask) (l line) {
	for _, a := range asks {
		l.put(a)
	}
	return l
}

// Asks reports whether u has asked to speak.
func (s *State) Asks(u rotunda.UserID) bool { return s.queue.has(u) }

// Waiting returns the length of the speaker queue.
func (s *State) Waiting() int { return s.queue.n }

// Place returns u's position in the queue, starting at 1, or 0 if u is not in the queue.
func (s *State) Place(u rotunda.UserID) int {
	mine, asked := s.queue.get(u)
	if !asked {
		return 0
	}
	place := 1
	for a := range s.queue.each() {
		if a.Order < mine.Order {
			place++
		}
	}
	return place
}
