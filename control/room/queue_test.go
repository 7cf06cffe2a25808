package room

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"rotunda"
)

// A speakerQueue behaves like a map, and changing it never affects a copy.
func TestSpeakerQueueIsCopyOnWrite(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var l speakerQueue
	want := map[rotunda.UserID]Ask{}
	type kept struct {
		line speakerQueue
		asks map[rotunda.UserID]Ask
	}
	var copies []kept
	for i := range 20_000 {
		u := rotunda.UserID(fmt.Sprint("u", r.IntN(3000)))
		if r.IntN(3) == 0 {
			l.drop(u)
			delete(want, u)
		} else {
			a := Ask{User: u, Order: uint64(i + 1)}
			l.put(a)
			want[u] = a
		}
		if i%2000 == 0 {
			copies = append(copies, kept{l, maps.Clone(want)})
		}
	}
	for i, c := range append(copies, kept{l, want}) {
		if c.line.n != len(c.asks) || len(c.asks) > 0 && !maps.Equal(c.line.byUser(), c.asks) {
			t.Errorf("copy %d has %d requests, want %d", i, c.line.n, len(c.asks))
		}
		for u, a := range c.asks {
			if got, ok := c.line.get(u); !ok || got != a {
				t.Fatalf("copy %d: %s is %+v, %v", i, u, got, ok)
			}
		}
		sorted := slices.SortedFunc(maps.Values(c.asks), func(a, b Ask) int { return cmp.Compare(a.Order, b.Order) })
		for place, a := range sorted {
			if got := (&State{queue: c.line}).QueuePosition(a.User); got != place+1 {
				t.Fatalf("copy %d: %s is at position %d, want %d", i, a.User, got, place+1)
			}
		}
		for _, n := range []int{0, 1, 2, len(sorted) / 2, len(sorted), len(sorted) + 1} {
			if got, want := c.line.first(n), sorted[:min(n, len(sorted))]; !slices.Equal(got, want) {
				t.Errorf("the first %d are %+v, want %+v", n, got, want)
			}
		}
	}
	if l.has("nobody") {
		t.Error("the queue has a user who never asked to speak")
	}
}

// Requests arrive in the order of their age, which would turn a plain search tree into a list.
func TestSpeakerQueueStaysBalanced(t *testing.T) {
	var l speakerQueue
	for i := range QueueMax {
		l.put(Ask{User: rotunda.UserID(fmt.Sprintf("g_%026d", i)), Order: uint64(i + 1)})
	}
	var depth func(*tree[Ask]) int
	depth = func(t *tree[Ask]) int {
		if t == nil {
			return 0
		}
		return 1 + max(depth(t.left), depth(t.right))
	}
	if users, ages := depth(l.users), depth(l.ages); max(users, ages) > 100 {
		t.Errorf("the trees of %d requests have depths of %d and %d, want at most 100", l.n, users, ages)
	}
}

func BenchmarkRequestAmongThousands(b *testing.B) {
	var l speakerQueue
	for i := range QueueMax {
		l.put(Ask{User: rotunda.UserID(fmt.Sprintf("g_%026d", i)), Order: uint64(i + 1)})
	}
	b.ReportAllocs()
	for b.Loop() {
		next := l
		next.put(Ask{User: "g_one_more", Order: QueueMax + 1})
	}
}

// Equal lets cmp.Diff ignore the trees.
func (l speakerQueue) Equal(o speakerQueue) bool { return reflect.DeepEqual(l.byUser(), o.byUser()) }

func (l removals) Equal(o removals) bool { return maps.Equal(l.byUser(), o.byUser()) }
