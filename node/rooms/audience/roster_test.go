package audience

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/node/rooms/presence"
)

// A user who joins in the millisecond in which the room is locked counts as inside.
func TestJoinInMillisecondOfLock(t *testing.T) {
	r := roomWithFollowers(0, 1)
	u := rotunda.UserID("g_00000000")
	locked := time.Now().UTC().Truncate(time.Millisecond) // the log's precision
	r.stays = map[rotunda.UserID]stay{u: {since: locked.Add(999 * time.Microsecond)}}
	if since := r.Since(u); since.After(locked) {
		t.Errorf("the user counts as outside: %v is after %v", since, locked)
	}
}

// Eve has left, was removed or waits in line, so she only follows the events. A host can still find her by her ID.
func TestSampleHasTheCountedUsers(t *testing.T) {
	r := roomWithFollowers(0, 0)
	r.Attend(live.Attendee{User: "g_1", Name: "Eve"})
	sessions := playing("ada", "bob")
	sessions.Readers = []Reader{{User: "cyd", Counted: true}, {User: "dan"}}
	own, _ := r.summarize(time.Now(), sessions)
	var users []rotunda.UserID
	for _, p := range own.Roster {
		users = append(users, p.User)
	}
	if slices.Sort(users); own.Listeners != 2 || !slices.Equal(users, []rotunda.UserID{"bob", "cyd"}) {
		t.Errorf("%d listeners with the sample %v, want Bob and Cyd", own.Listeners, users)
	}
	for search, want := range map[string]int{"g_1": 1, "g_": 0} {
		if page, err := presence.DecodePage(r.answer(presence.List{Search: search, Limit: 5}.Encode())); err != nil || len(page.People) != want {
			t.Errorf("a search for %q finds %v, %v; want %d users", search, page.People, err, want)
		}
	}
}

// BenchmarkRoster measures the total cost of a page for 100,000 users, on one node and spread over a hundred. The
// budget is 200 ms for the first page and 300 ms for a search.
func BenchmarkRoster(b *testing.B) {
	for _, nodes := range []int{1, 100} {
		var all []*Room
		for i := range nodes {
			all = append(all, roomWithFollowers(i*100_000/nodes, 100_000/nodes))
		}
		for _, q := range []presence.List{{Limit: 50}, {Limit: 50, Search: "guest 99"}, {Limit: 50, After: "g_f"}} {
			b.Run(fmt.Sprintf("nodes=%d/search=%q/after=%q", nodes, q.Search, q.After), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					var parts [][]byte
					for _, r := range all {
						parts = append(parts, r.answer(q.Encode()))
					}
					answer, ok := presence.Join(q.Encode(), parts)
					if page, err := presence.DecodePage(answer); !ok || err != nil || len(page.People) != 50 {
						b.Fatalf("%d people, %t, %v", len(page.People), ok, err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms/page")
			})
		}
	}
}
