package rooms

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// presentOf is a room on a node with n people who follow its events, the first of all and those after.
func presentOf(first, n int) *server {
	r := &server{
		id: "r", cfg: &Config{Node: "us-1", Profile: nobodys}, audience: newAudience(nil, nil, 1, 1), state: room.New("r"),
	}
	r.present = newPresent(r)
	for i := first; i < first+n; i++ {
		r.present.attend(api.Attendee{User: rotunda.UserID(fmt.Sprintf("g_%08x", uint32(i)*2654435761)), Name: fmt.Sprint("Guest ", i)})
	}
	return r
}

// A room is locked in the same millisecond in which somebody comes.
func TestQuickToTheDoor(t *testing.T) {
	r := presentOf(0, 1)
	u := rotunda.UserID("g_00000000")
	locked := time.Now().UTC().Truncate(time.Millisecond) // as the log has it
	r.present.stays = map[rotunda.UserID]stay{u: {since: locked.Add(999 * time.Microsecond)}}
	if since := r.present.sinceWhen(u); since.After(locked) {
		t.Errorf("who came then is outside: %v is after %v", since, locked)
	}
}

// One node with 100,000 people, and a hundred with a thousand each on this one core: what a page costs all of them together.
// The first page has to be there in 200 ms, what is searched for in 300.
func BenchmarkRoster(b *testing.B) {
	for _, nodes := range []int{1, 100} {
		var all []*server
		for i := range nodes {
			all = append(all, presentOf(i*100_000/nodes, 100_000/nodes))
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
