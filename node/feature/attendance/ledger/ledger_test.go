package ledger

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"rotunda"
)

// addAll adds every page of l to m.
func addAll(m *Merge, l *Ledger) {
	l.Lost()
	for _, n := range l.Dirty() {
		m.Add(l.Head(), l.Page(n))
	}
}

// However users move between nodes, a report counts exactly the seconds in which they were connected to at least one.
func TestMergeCountsEachSecondOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		users, ledgers := []rotunda.UserID{"ada", "bob", "cyd"}, make([]Ledger, 3)
		last := rapid.Int64Range(1, 2*SpansMax).Draw(t, "last")
		from := rapid.Int64Range(1, last).Draw(t, "from")
		m := Merge{Within: Span{from, rapid.Int64Range(from, last).Draw(t, "until")}}
		want := map[rotunda.UserID]int64{}
		for now := int64(1); now <= last; now++ {
			anywhere := map[rotunda.UserID]bool{}
			for i := range ledgers {
				here := map[rotunda.UserID]string{}
				for _, u := range users {
					if rapid.IntRange(0, 3).Draw(t, "connected") == 0 {
						here[u], anywhere[u] = "", true
					}
				}
				ledgers[i].Observe(now, here)
			}
			for u := range anywhere {
				if now >= m.Within[0] && now < m.Within[1] {
					want[u]++
				}
			}
		}
		for i := range ledgers {
			addAll(&m, &ledgers[i])
		}
		got := map[rotunda.UserID]int64{}
		attendees, _ := m.Result()
		for _, a := range attendees {
			if a.Seconds > 0 {
				got[a.User] = a.Seconds
			}
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("seconds (-want +got):\n%s", d)
		}
	})
}

func TestListenersWhoStayNeedNoPageWrites(t *testing.T) {
	var l Ledger
	users := map[rotunda.UserID]string{}
	for i := range UsersMax + 1 {
		users[rotunda.UserID(fmt.Sprint("u", i))] = "Name"
	}
	l.Observe(100, users)
	l.Saved(l.Dirty())
	l.Observe(110, users)
	if got, want := l.Head(), (Head{Seen: 110, Connected: UsersMax, Truncated: true}); got != want || len(l.Dirty()) > 0 {
		t.Errorf("head = %+v with dirty pages %v, want %+v and none", got, l.Dirty(), want)
	}
	delete(users, l.Page(3)[0].User)
	l.Observe(111, users)
	if d := cmp.Diff([]int{3}, l.Dirty()); d != "" {
		t.Errorf("dirty pages after one user left:\n%s", d)
	}
	m := Merge{Within: Span{0, 200}}
	addAll(&m, &l)
	m.Add(Head{}, []Entry{{User: "late", Spans: []Span{{1, 2}}}})
	if attendees, truncated := m.Result(); len(attendees) != UsersMax || !truncated {
		t.Errorf("%d attendees, truncated %v; want %d, true", len(attendees), truncated, UsersMax)
	}
}

func TestShortestGapIsClosedAtTheLimit(t *testing.T) {
	var l Ledger
	now := int64(1)
	for i := range SpansMax + 1 {
		if now += 100; i == 7 {
			now -= 98
		}
		l.Observe(now, map[rotunda.UserID]string{"ada": fmt.Sprint("Ada ", i)})
		now += 10
		l.Observe(now, nil)
	}
	m := Merge{Within: Span{0, now}}
	addAll(&m, &l)
	got, _ := m.Result()
	want := []Attendee{{User: "ada", Name: "Ada 32", First: 101, Last: now, Seconds: (SpansMax+1)*10 + 2}}
	if d := cmp.Diff(want, got); d != "" || len(l.Page(0)[0].Spans) != SpansMax {
		t.Errorf("%d intervals; attendees (-want +got):\n%s", len(l.Page(0)[0].Spans), d)
	}
}
