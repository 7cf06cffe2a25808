// Package budget counts what each caller has stored in the control log during the current period, across all nodes.
//
// A node counts in memory. When a caller's count reaches flushAt, the node adds it to a shared row, so the ledger does not
// access the log for light users. The rows are in the table of Stream:
//
//	<period, 5 digits>/<caller>  the total in bytes, in decimal
//
// Invariant: a node's count never exceeds the true total. A flush makes it include all earlier flushes of other nodes.
//
// A Ledger is safe for concurrent use.
package budget

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

const (
	// Stream names the table of the ledger. The stream itself has no entries.
	Stream rotunda.RoomID = "_budgets"
	// Period is how long a budget lasts. Periods are counted from the Unix epoch.
	Period = 30 * 24 * time.Hour

	// flushAt is the count in bytes at which a node updates a caller's row.
	flushAt = 64 << 10
	// callersMax is the number of callers that a node keeps in memory. It learns an evicted caller's total at the next flush.
	callersMax = 1 << 16
	// timeout limits the update of one row, and retryWait is the pause after a failure.
	timeout, retryWait = 2 * time.Second, time.Second
	// sweepEvery is how often a node deletes the rows of past periods.
	sweepEvery = 24 * time.Hour
)

func periodOf(t time.Time) int64 { return t.Unix() / int64(Period/time.Second) }

// Renewal returns the start of the period after the one that contains t.
func Renewal(t time.Time) time.Time {
	return time.Unix((periodOf(t)+1)*int64(Period/time.Second), 0).UTC()
}

func keyOf(t time.Time, caller string) string { return fmt.Sprintf("%05d/%s", periodOf(t), caller) }

// Ledger is a node's view of the callers' totals.
type Ledger struct {
	table eventlog.Table
	jobs  *jobstatus.Board
	wake  chan struct{} // capacity 1; signals that due is not empty; never closed

	mu     sync.Mutex // guards the rest
	counts *simplelru.LRU[string, *count]
	due    map[string]*count // the counts to flush, by key
}

type count struct {
	stored  int64 // the row's value after this node's last flush
	pending int64 // not flushed yet
}

// New returns a Ledger. It counts only this node's requests until Run is called. jobs may be nil.
func New(table eventlog.Table, jobs *jobstatus.Board) *Ledger {
	counts, _ := simplelru.NewLRU[string, *count](callersMax, nil) // fails only for a size below 1
	return &Ledger{table: table, jobs: jobs, wake: make(chan struct{}, 1), counts: counts, due: map[string]*count{}}
}

// Used returns how many bytes a caller has been charged in the current period, as far as this node knows. It does not block.
func (l *Ledger) Used(now time.Time, caller string) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c, ok := l.counts.Get(keyOf(now, caller)); ok {
		return c.stored + c.pending
	}
	return 0
}

// Charge adds to a caller's total. It does not block.
func (l *Ledger) Charge(now time.Time, caller string, bytes int64) {
	key := keyOf(now, caller)
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok := l.counts.Get(key)
	if !ok {
		c = new(count)
		l.counts.Add(key, c)
	}
	if c.pending += bytes; c.pending < flushAt || len(l.due) >= callersMax {
		return
	}
	l.due[key] = c
	select {
	case l.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// Run flushes the counts and deletes the rows of past periods, until ctx ends.
func (l *Ledger) Run(ctx context.Context) error {
	sweep := time.NewTicker(sweepEvery)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-sweep.C:
			l.jobs.Record(jobstatus.StorageBudgets, "past periods", l.sweep(ctx, now))
		case <-l.wake:
			for err := l.flushDue(ctx); err != nil && wait.Sleep(ctx, retryWait); {
				err = l.flushDue(ctx)
			}
		}
	}
}

func (l *Ledger) flushDue(ctx context.Context) (err error) {
	defer func() { l.jobs.Record(jobstatus.StorageBudgets, "", err) }()
	l.mu.Lock()
	due := maps.Clone(l.due)
	l.mu.Unlock()
	for key, c := range due {
		if err := l.flush(ctx, key, c); err != nil {
			return err
		}
	}
	return nil
}

// flush adds a pending count to its row.
func (l *Ledger) flush(ctx context.Context, key string, c *count) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		rows, err := l.table.Get(ctx, key)
		if err != nil {
			return err
		}
		total, _ := strconv.ParseInt(string(rows[0].Value), 10, 64) // a missing or damaged row counts as 0
		l.mu.Lock()
		added := c.pending
		c.stored = total
		l.mu.Unlock()
		row := eventlog.Row{Key: key, Value: strconv.AppendInt(nil, total+added, 10)}
		err = l.table.Update(ctx, eventlog.Update{If: rows, Put: []eventlog.Row{row}})
		if errors.Is(err, eventlog.ErrConflict) {
			continue
		}
		if err == nil || errors.Is(err, eventlog.ErrUnknown) { // counting twice could refuse a caller within their budget
			l.mu.Lock()
			if c.stored, c.pending = total+added, c.pending-added; c.pending < flushAt {
				delete(l.due, key)
			}
			l.mu.Unlock()
		}
		return err
	}
}

// sweep deletes the rows of the periods that have ended.
func (l *Ledger) sweep(ctx context.Context, now time.Time) error {
	for {
		rows, err := l.table.Scan(ctx, "", "", eventlog.RowsMax)
		rows = slices.DeleteFunc(rows, func(r eventlog.Row) bool { return r.Key >= keyOf(now, "") })
		if err != nil || len(rows) == 0 {
			return err
		}
		var u eventlog.Update
		for _, r := range rows {
			u.Delete = append(u.Delete, r.Key)
		}
		if err := l.table.Update(ctx, u); err != nil {
			return err
		}
	}
}
