package budget

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// flakyTable counts updates, and refuses them while down is set.
type flakyTable struct {
	eventlog.MemoryTable
	down    atomic.Bool
	updates atomic.Int64
}

func (t *flakyTable) Update(ctx context.Context, u eventlog.Update) error {
	if t.down.Load() {
		return eventlog.ErrUnavailable
	}
	t.updates.Add(1)
	return t.MemoryTable.Update(ctx, u)
}

func TestLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 3 << 20
		table, eve := new(flakyTable), Caller{User: "eve"}
		start := func() *Ledger {
			l := New(table, nil, time.Now)
			l.SetLimits(Limits{Account: limit})
			go l.Run(t.Context())
			return l
		}
		nodes := []*Ledger{start(), start(), start()}
		for user := range 1000 {
			nodes[user%3].Charge(Caller{User: rotunda.UserID(strconv.Itoa(user))}, flushAt-1)
		}
		if synctest.Wait(); table.updates.Load() != 0 {
			t.Errorf("light users caused %d writes, want none", table.updates.Load())
		}
		wantSpent := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			for i, l := range nodes {
				if e := l.Refusal(eve, Audience); len(l.Spent()) != want || (e != nil) != (want > 0) {
					t.Fatalf("%s: node %d lists %v and answers %v, want %d spent", when, i, l.Spent(), e, want)
				}
			}
		}
		kib := 0
		for ; nodes[kib%3].Refusal(eve, Audience) == nil; kib++ {
			table.down.Store(kib >= 1000 && kib < 2000)
			nodes[kib%3].Charge(eve, 1<<10)
			time.Sleep(10 * time.Millisecond)
		}
		if kib<<10 < limit || kib<<10 > limit+3*flushAt {
			t.Errorf("stored %d KiB, want %d", kib, limit>>10)
		}
		nodes = append(nodes, start())
		wantSpent("after a restart", 1)

		time.Sleep(time.Until(nodes[3].Refusal(eve, Audience).RetryAt) - 5*time.Second)
		wantSpent("just before the announced time", 1)
		time.Sleep(5 * time.Second)
		if e := nodes[3].Refusal(eve, Audience); e != nil {
			t.Errorf("at the announced time: %v", e)
		}
		time.Sleep(Period/2 - pause)
		if used := nodes[3].Status(eve.Own()).Used; used < limit/2-10 || used > limit/2+10 {
			t.Errorf("%d bytes are used after half a period, want %d", used, limit/2)
		}

		nodes[0].Charge(eve, limit)
		wantSpent("after more use", 1)
		if err := nodes[1].Reset(t.Context(), eve.Own()); err != nil {
			t.Fatal(err)
		}
		wantSpent("after a reset", 0)
		if err := nodes[1].Reset(t.Context(), eve.Own()); !errors.Is(err, ErrUnknown) {
			t.Errorf("a second reset: %v, want ErrUnknown", err)
		}
	})
}

// The rows of release 0.4.0 refuse nobody, and the first sweep deletes them.
func TestRowsOfTheLastRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, ada := new(eventlog.MemoryTable), Caller{User: "ada"}
		old := eventlog.Row{Key: fmt.Sprintf("%05d/user/ada", time.Now().Unix()/(30*24*3600)), Value: []byte("1073741824")}
		if err := table.Update(t.Context(), eventlog.Update{Put: []eventlog.Row{old}}); err != nil {
			t.Fatal(err)
		}
		l := New(table, nil, time.Now)
		go l.Run(t.Context())
		l.Charge(ada, 100<<20)
		time.Sleep(sweepEvery + time.Second)
		rows, err := table.Scan(t.Context(), "", "", 10)
		if e := l.Refusal(ada, Audience); e != nil || len(rows) != 1 || rows[0].Key == old.Key {
			t.Errorf("refusal %v, rows %v, %v", e, rows, err)
		}
		time.Sleep(Period)
		if rows, err := table.Scan(t.Context(), "", "", 10); err != nil || len(rows) > 0 {
			t.Errorf("rows remain after a period: %v, %v", rows, err)
		}
	})
}
