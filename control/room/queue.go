package room

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"rotunda"
)

// requestsPerShard is the average number of requests per shard above which the queue adds shards.
const requestsPerShard = 32

// speakerQueue holds the pending requests to speak. It is sharded and copy-on-write, so adding a request stays cheap
// even when thousands of users are waiting. The zero value is an empty queue.
type speakerQueue struct {
	shards [][]Ask // indexed by user hash; length is a power of two; never modified in place
	n      int
}

// shardOf returns the index of u's shard. The queue must have at least one shard.
func (l speakerQueue) shardOf(u rotunda.UserID) int {
	h := uint32(2166136261) // FNV-1a
	for i := range len(u) {
		h = (h ^ uint32(u[i])) * 16777619
	}
	return int(h) & (len(l.shards) - 1)
}

func (l speakerQueue) get(u rotunda.UserID) (a Ask, ok bool) {
	if l.n == 0 {
		return Ask{}, false
	}
	shard := l.shards[l.shardOf(u)]
	if i := slices.IndexFunc(shard, func(a Ask) bool { return a.User == u }); i >= 0 {
		return shard[i], true
	}
	return Ask{}, false
}

func (l speakerQueue) has(u rotunda.UserID) bool {
	_, ok := l.get(u)
	return ok
}

// all yields the requests in no particular order.
func (l speakerQueue) all() iter.Seq[Ask] {
	return func(yield func(Ask) bool) {
		for a := range l.each() {
			if !yield(*a) {
				return
			}
		}
	}
}

// each is like all but avoids copies, for loops over large queues. The caller must not modify the requests.
func (l speakerQueue) each() iter.Seq[*Ask] {
	return func(yield func(*Ask) bool) {
		for _, shard := range l.shards {
			for i := range shard {
				if !yield(&shard[i]) {
					return
				}
			}
		}
	}
}

func older(a, b Ask) int { return cmp.Compare(a.Order, b.Order) }

// sorted returns the requests, oldest first.
func (l speakerQueue) sorted() []Ask { return slices.SortedFunc(l.all(), older) }

// first returns up to n of the oldest requests.
func (l speakerQueue) first(n int) []Ask {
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
func (l *speakerQueue) put(a Ask) {
	l.drop(a.User)
	if l.n >= requestsPerShard*len(l.shards) {
		l.grow()
	}
	at := l.shardOf(a.User)
	l.shards = slices.Clone(l.shards)
	l.shards[at] = append(slices.Clip(l.shards[at]), a)
	l.n++
}

// grow doubles the number of shards.
func (l *speakerQueue) grow() {
	more := speakerQueue{shards: make([][]Ask, max(1, 2*len(l.shards)))}
	for a := range l.all() {
		at := more.shardOf(a.User)
		more.shards[at] = append(more.shards[at], a)
	}
	l.shards = more.shards
}

func (l *speakerQueue) drop(u rotunda.UserID) {
	if !l.has(u) {
		return
	}
	at := l.shardOf(u)
	l.shards = slices.Clone(l.shards)
	l.shards[at] = slices.DeleteFunc(slices.Clone(l.shards[at]), func(a Ask) bool { return a.User == u })
	l.n--
}

// byUser returns the requests as a map keyed by user, which is how snapshots store them.
func (l speakerQueue) byUser() map[rotunda.UserID]Ask {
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

func newSpeakerQueue(asks map[rotunda.UserID]Ask) (l speakerQueue) {
	for _, a := range asks {
		l.put(a)
	}
	return l
}

// HasRequested reports whether u has asked to speak.
func (s *State) HasRequested(u rotunda.UserID) bool { return s.queue.has(u) }

// Waiting returns the length of the speaker queue.
func (s *State) Waiting() int { return s.queue.n }

// QueuePosition returns u's position in the queue, starting at 1, or 0 if u is not in the queue.
func (s *State) QueuePosition(u rotunda.UserID) int {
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
