package people_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/people"
)

// A deleted name stays deleted after the stream has forgotten the deletion, and the rows go when they are no longer needed.
func TestDeletedNameDoesNotReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, ctx, hosted := new(eventlog.Memory), t.Context(), time.Now()
		var days atomic.Int64
		var erased atomic.Bool
		s := run(t, people.Config{
			Log: log, Now: func() time.Time { return time.Now().AddDate(0, 0, int(days.Load())) },
			HasRooms: func(_ context.Context, u rotunda.UserID) bool { return u == "g_ada" && !erased.Load() },
		})
		check(t, s.Forget(ctx, "g_ada", "g_ada"))
		check(t, s.Forget(ctx, "g_bob", "g_bob"))
		check(t, s.SetTransfer(ctx, token.Claims{User: "g_bob", ID: "t1", Expires: hosted.Add(time.Minute)}))
		for _, day := range []int64{0, 80, 100} {
			days.Store(day)
			time.Sleep(5 * time.Hour)
			if name, err := s.CurrentName(ctx, "g_ada", "Ada", hosted); name != "" || err != nil {
				t.Errorf("on day %d, CurrentName = %q, %v, want none", day, name, err)
			}
		}
		if rows := allRows(t, log); len(rows) != 1 || !s.Deleted("g_ada").IsZero() {
			t.Errorf("rows = %v and deletion = %v, want only Ada's row", rows, s.Deleted("g_ada"))
		}
		erased.Store(true)
		time.Sleep(5 * time.Hour)
		if rows := allRows(t, log); len(rows) != 0 {
			t.Errorf("rows = %v, want none", rows)
		}
	})
}
