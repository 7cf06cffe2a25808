package budget

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
		table := new(flakyTable)
		start := func() *Ledger {
			l := New(table, nil)
			go l.Run(t.Context())
			return l
		}
		nodes := []*Ledger{start(), start(), start()}
		for user := range 1000 {
			nodes[user%3].Charge(time.Now(), strconv.Itoa(user), flushAt-1)
		}
		if synctest.Wait(); table.updates.Load() != 0 {
			t.Errorf("light users caused %d writes, want none", table.updates.Load())
		}

		const charges, each = 3000, 1 << 10
		for i := range charges {
			table.down.Store(i >= 1000 && i < 2000)
			nodes[i%3].Charge(time.Now(), "eve", each)
			time.Sleep(10 * time.Millisecond)
		}
		for i, l := range nodes {
			if lag := charges*each - l.Used(time.Now(), "eve"); lag < 0 || lag > 4*flushAt {
				t.Errorf("node %d lacks %d bytes of the total, want 0 to %d", i, lag, 4*flushAt)
			}
		}
		restarted := start()
		restarted.Charge(time.Now(), "eve", flushAt)
		if synctest.Wait(); restarted.Used(time.Now(), "eve") < charges*each-2*flushAt {
			t.Errorf("a restarted node knows only %d of %d bytes", restarted.Used(time.Now(), "eve"), charges*each)
		}

		time.Sleep(time.Until(Renewal(time.Now())) - time.Second)
		if nodes[0].Used(time.Now(), "eve") == 0 {
			t.Error("the budget was renewed early")
		}
		time.Sleep(time.Second)
		if used := nodes[0].Used(time.Now(), "eve"); used != 0 {
			t.Errorf("%d bytes are used in a new period", used)
		}
		time.Sleep(sweepEvery + time.Second)
		if rows, err := table.Scan(t.Context(), "", "", 10); err != nil || len(rows) > 0 {
			t.Errorf("rows of the past period remain: %v, %v", rows, err)
		}
	})
}
