package people

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/report"
)

func runStore(t *testing.T, cfg Config) *Store {
	s := New(cfg)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	<-s.Ready()
	return s
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOldSignOutsLeaveTheStreamAndStayInForce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var skew atomic.Int64
		var down atomic.Bool
		now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		log, ctx := new(eventlog.Memory), t.Context()
		s := runStore(t, Config{Log: log, Now: now})
		old := func(u rotunda.UserID) token.Claims { return token.Claims{User: u, Issued: time.Unix(1, 0)} }
		for _, u := range []rotunda.UserID{"ada", "g_bob"} {
			mustSucceed(t, s.SignOut(ctx, u, u))
		}
		time.Sleep(time.Second)
		recent := token.Claims{User: "ada", Issued: now()}
		for i := range signOutsKept {
			mustSucceed(t, s.SignOut(ctx, "olga", rotunda.UserID(fmt.Sprint("user", i))))
		}
		for _, step := range []struct {
			age  time.Duration
			kept int
		}{{signOutAgeMin - time.Minute, signOutsKept + 2}, {signOutAgeMin, signOutsKept}} {
			skew.Store(int64(step.age))
			mustSucceed(t, s.moveSignOuts(ctx))
			s.stream.View(func(st *State) {
				if len(st.SignedOut) != step.kept {
					t.Errorf("after %v the stream has %d sign-outs, want %d", step.age, len(st.SignedOut), step.kept)
				}
			})
		}
		mustSucceed(t, s.scrub(ctx))

		later := runStore(t, Config{Log: log, Now: now, Available: func() bool { return !down.Load() }})
		expect := func(what string, c token.Claims, want error) {
			t.Helper()
			if err := later.Check(ctx, c); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", what, err, want)
			}
		}
		expect("a token from before the sign-out", old("ada"), ErrRevoked)
		expect("an old token of another user", old("cyd"), nil)
		down.Store(true)
		time.Sleep(signOutTTL)
		expect("a cached sign-out during an outage", old("ada"), ErrRevoked)
		expect("a cached user during an outage", old("cyd"), nil)
		expect("a recent token during an outage", recent, nil)
		expect("an unknown old token during an outage", old("g_bob"), ErrUnavailable)
		down.Store(false)
		expect("the same token afterwards", old("g_bob"), ErrRevoked)

		skew.Store(int64(GuestTokenLifeMax + time.Hour))
		for bucket := range buckets {
			mustSucceed(t, s.sweepSignOuts(ctx, byte(bucket)))
		}
		rows, err := s.table.Get(ctx, signOutRow("ada", now()).Key, signOutRow("g_bob", now()).Key)
		if err != nil || rows[0].Version == 0 || rows[1].Version != 0 {
			t.Errorf("rows %+v, %v; want only the account's", rows, err)
		}
	})
}

func TestReportsMoveToRowsAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var skew atomic.Int64
		now := func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
		log, ctx := new(eventlog.Memory), t.Context()
		s := runStore(t, Config{Log: log, Now: now})
		store := s.putReportInStream
		var want []report.Report
		file := func(i int) {
			r, err := store(ctx, report.Report{By: rotunda.UserID(fmt.Sprint("g_", i)), Room: "r1", Reason: fmt.Sprint("Spam ", i)})
			if mustSucceed(t, err); i%2 == 0 {
				r, err = s.Reports.Answer(ctx, "olga", r.ID, "Banned.", nil)
				mustSucceed(t, err)
			}
			want = append(want, r)
		}
		for i := range 2 * eventlog.RowsMax {
			file(i)
		}
		store = s.Reports.File
		file(1000)
		file(1001)
		time.Sleep(3 * maintainEvery)

		later := runStore(t, Config{Log: log, Now: now})
		synctest.Wait()
		open := len(slices.DeleteFunc(slices.Clone(want), func(r report.Report) bool { return !r.Open() }))
		if waiting, since := later.Reports.Waiting(); waiting != open || !since.Equal(want[1].At) || later.Reports.OpenByRoom()["r1"] != open {
			t.Errorf("%d reports wait since %v, want %d since %v", waiting, since, open, want[1].At)
		}
		later.stream.View(func(st *State) {
			if len(st.Reports) > 0 {
				t.Errorf("the stream still has %d reports", len(st.Reports))
			}
		})
		if got, err := later.Reports.All(ctx); err != nil || !slices.EqualFunc(got, want, func(a *report.Report, b report.Report) bool { return *a == b }) {
			t.Errorf("%d reports after the move, want %d: %v", len(got), len(want), err)
		}
		const answeredLife, openLife = 90 * 24 * time.Hour, 180 * 24 * time.Hour
		for _, step := range []struct {
			age  time.Duration
			left int
		}{{answeredLife - time.Hour, len(want)}, {answeredLife, open}, {openLife, 0}} {
			skew.Store(int64(step.age))
			time.Sleep(2 * maintainEvery)
			if got, err := later.Reports.All(ctx); err != nil || len(got) != step.left {
				t.Errorf("after %v there are %d reports, want %d: %v", step.age, len(got), step.left, err)
			}
		}
		if rows, _ := s.table.Scan(ctx, "", "", eventlog.ScanMax); len(rows) != 1 {
			t.Errorf("%d rows remain, want only the version", len(rows))
		}
	})
}

func TestBansArePaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := runStore(t, Config{Log: new(eventlog.Memory)})
		var want, got []rotunda.UserID
		for i := range 50 {
			want = append(want, rotunda.UserID(fmt.Sprint("u", 10+i)))
			mustSucceed(t, s.Ban(t.Context(), "olga", want[i], ""))
		}
		for page := s.Bans("", 7); len(page) > 0; page = s.Bans(got[len(got)-1], 7) {
			for _, b := range page {
				got = append(got, b.User)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the pages have %v, want %v", got, want)
		}
	})
}
