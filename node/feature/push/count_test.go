package push

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/eventlog"
)

func TestFollowerCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, ctx := newMesh(t), t.Context()
		n := m.start("n1")
		want := func(step string, want Followers) {
			t.Helper()
			if got, err := n.Followers(ctx, ada.User); err != nil || got != want {
				t.Fatalf("%s: Followers = %+v, %v, want %+v", step, got, err, want)
			}
		}
		want("at first", Followers{})
		n.follow(fast, "bob", "bob", "cyd", "dan", "eve")
		_, err := n.Follow(ctx, "fay", "adam", nil)
		must(t, err)
		want("four users follow", Followers{Count: 4})

		_, err = n.Unfollow(ctx, "cyd", ada.User)
		must(t, err)
		must(t, n.cfg.People.Forget(ctx, "dan", "dan"))
		must(t, n.cfg.People.Ban(ctx, "olga", "eve", "spam"))
		time.Sleep(time.Minute)
		want("after an unfollow, a deletion and a ban", Followers{Count: 1})

		for i := range 5999 {
			must(t, m.table.Update(ctx, eventlog.Update{Put: []eventlog.Row{{Key: fmt.Sprint(followerPrefix(ada.User), i)}}}))
		}
		want("the first request", Followers{Count: 5000, Incomplete: true})
		want("the second request", Followers{Count: 6000})
		n.follow(fast, "gil")
		want("from the cache", Followers{Count: 6000})
		time.Sleep(countTTL)
		want("a new count", Followers{Count: 5000, Incomplete: true})
		want("its result", Followers{Count: 6001})
	})
}
