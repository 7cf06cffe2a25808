package budget

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

// A node counts in memory, and adds to a budget's row once it has counted flushAt bytes, so light users have no row. Every node
// watches the rows:
//
//	level/<name>                 a level as JSON
//	<period, 5 digits>/<caller>  a total of release 0.4.0, which is only deleted
const (
	// Stream names the table of the ledger. The stream itself has no entries.
	Stream rotunda.RoomID = "_budgets"
	// prefix sorts after the rows of release 0.4.0.
	prefix = "level/"

	flushAt = 64 << 10
	// pendingMax is the number of budgets for which a node keeps unflushed bytes.
	pendingMax = 1 << 16
	// timeout limits the update of one row, and retryWait is the pause after a failure.
	timeout, retryWait = 2 * time.Second, time.Second
	// sweepEvery is how often a node deletes the rows of refilled budgets.
	sweepEvery = 24 * time.Hour
)

// ErrUnknown means that a budget has no recorded use.
var ErrUnknown = errors.New("there is no such budget")

// Ledger is a node's view of the budgets.
type Ledger struct {
	table eventlog.Table
	jobs  *jobstatus.Board
	now   func() time.Time
	wake  chan struct{} // capacity 1; signals that due or stale has changed; never closed

	mu      sync.Mutex // guards the rest
	limits  Limits
	rows    map[Name]level
	pending *simplelru.LRU[Name, int64] // bytes that are not in a row yet
	due     map[Name]bool               // rows to read; true if the pending bytes must be added too
	stale   bool                        // any row may have changed
}

// New returns a Ledger with the default limits. It counts only this node's requests until Run is called. jobs may be nil.
func New(table eventlog.Table, jobs *jobstatus.Board, now func() time.Time) *Ledger {
	pending, _ := simplelru.NewLRU[Name, int64](pendingMax, nil) // fails only for a size below 1
	return &Ledger{table: table, jobs: jobs, now: now, wake: make(chan struct{}, 1), rows: map[Name]level{}, pending: pending, due: map[Name]bool{}}
}

// SetLimits replaces the sizes of the budgets.
func (l *Ledger) SetLimits(limits Limits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limits = limits
}

// status is like Status; the caller holds l.mu.
func (l *Ledger) status(now time.Time, n Name) Status {
	pending, _ := l.pending.Peek(n)
	limit := l.limits.of(n)
	return l.rows[n].add(now, limit, pending).status(n, limit)
}

// Status returns the state of one budget. It does not block.
func (l *Ledger) Status(n Name) Status {
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.status(now, n)
}

// Refusal returns why the caller may not store more, or nil if they may. It does not block.
func (l *Ledger) Refusal(c Caller, p Priority) *SpentError {
	budgets := make([]Status, 0, 3)
	for _, n := range c.budgets() {
		budgets = append(budgets, l.Status(n))
	}
	return decide(p, budgets)
}

// Charge adds stored bytes to the caller's budgets. It does not block.
func (l *Ledger) Charge(c Caller, bytes int64) {
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range c.budgets() {
		pending, _ := l.pending.Peek(n)
		l.pending.Add(n, pending+bytes)
		l.flushIfDue(now, n)
	}
}

// flushIfDue schedules a flush if enough bytes are pending, or if only this node knows that the budget is spent. The caller holds l.mu.
func (l *Ledger) flushIfDue(now time.Time, n Name) {
	pending, _ := l.pending.Peek(n)
	unshared := l.status(now, n).spent() && !l.rows[n].add(now, l.limits.of(n), 0).Spent
	if (pending >= flushAt || unshared) && len(l.due) < pendingMax {
		l.due[n] = true
		wait.Notify(l.wake)
	}
}

// Spent returns the mesh's spent budgets in order of their names. It does not block.
func (l *Ledger) Spent() []Status {
	now, spent := l.now(), []Status{}
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := range l.rows {
		if s := l.status(now, n); s.spent() {
			spent = append(spent, s)
		}
	}
	slices.SortFunc(spent, func(a, b Status) int { return cmp.Compare(a.Name, b.Name) })
	return spent
}

// Reset refills a budget on all nodes. The error is ErrUnknown, or one of eventlog.Table.
func (l *Ledger) Reset(ctx context.Context, n Name) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	rows, err := l.table.Get(ctx, prefix+string(n))
	if err != nil || rows[0].Version == 0 {
		return cmp.Or(err, ErrUnknown)
	}
	if err := l.table.Update(ctx, eventlog.Update{Delete: []string{rows[0].Key}}); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.rows, n)
	l.pending.Remove(n)
	return nil
}

// Run keeps the rows and this node's view of them up to date, until ctx ends.
func (l *Ledger) Run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { _ = l.table.Watch(ctx, prefix, l.changed) }) // returns only when ctx ends
	sweep := time.NewTicker(sweepEvery)
	defer sweep.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-sweep.C:
			l.jobs.Record(jobstatus.StorageBudgets, "refilled budgets", l.sweep(ctx))
		case <-l.wake:
			err := l.syncDue(ctx)
			if l.jobs.Record(jobstatus.StorageBudgets, "", err); err != nil && wait.Sleep(ctx, retryWait) {
				wait.Notify(l.wake)
			}
		}
	}
}

func nameOf(key string) Name { return Name(strings.TrimPrefix(key, prefix)) }

func levelOf(row eventlog.Row) (v level) {
	_ = json.Unmarshal(row.Value, &v) // a missing or damaged row counts as unused
	return v
}

func (l *Ledger) changed(changes []eventlog.RowChange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stale = l.stale || changes == nil
	for _, c := range changes {
		if n := nameOf(c.Key); !l.due[n] {
			l.due[n] = false
		}
	}
	wait.Notify(l.wake)
}

// syncDue reads and writes the rows that are due. After an error, the remaining ones stay due.
func (l *Ledger) syncDue(ctx context.Context) (err error) {
	l.mu.Lock()
	due, stale := l.due, l.stale
	l.due, l.stale = map[Name]bool{}, false
	l.mu.Unlock()
	if stale {
		err = l.readAll(ctx)
	}
	maps.DeleteFunc(due, func(n Name, flush bool) bool {
		if err == nil {
			err = l.syncRow(ctx, n, flush)
		}
		return err == nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stale = l.stale || stale && err != nil
	for n, flush := range due {
		l.due[n] = l.due[n] || flush
	}
	return err
}

func (l *Ledger) readAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all := map[Name]level{}
	err := eventlog.ScanAll(ctx, l.table, prefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			all[nameOf(row.Key)] = levelOf(row)
		}
		return nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.rows = all
	}
	return err
}

// syncRow reads a budget's row. With flush, it also adds the pending bytes to it.
func (l *Ledger) syncRow(ctx context.Context, n Name, flush bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		rows, err := l.table.Get(ctx, prefix+string(n))
		if err != nil {
			return err
		}
		v, added := levelOf(rows[0]), int64(0)
		if flush {
			now := l.now()
			l.mu.Lock()
			added, _ = l.pending.Peek(n)
			v = v.add(now, l.limits.of(n), added)
			l.mu.Unlock()
			value, _ := json.Marshal(v) // fails only after the year 9999
			err = l.table.Update(ctx, eventlog.Update{If: rows, Put: []eventlog.Row{{Key: rows[0].Key, Value: value}}})
		}
		if err == nil || errors.Is(err, eventlog.ErrUnknown) { // counting twice could refuse a caller within their budget
			l.adopt(n, v, added)
		}
		if !errors.Is(err, eventlog.ErrConflict) {
			return err
		}
	}
}

// adopt records the level of a row, which includes flushed bytes that were pending.
func (l *Ledger) adopt(n Name, v level, flushed int64) {
	now := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rows[n] = v; v.Used == 0 {
		delete(l.rows, n)
	}
	if pending, ok := l.pending.Peek(n); ok {
		l.pending.Add(n, max(0, pending-flushed))
		l.flushIfDue(now, n)
	}
}

// sweep deletes the rows of refilled budgets, and those of release 0.4.0.
func (l *Ledger) sweep(ctx context.Context) error {
	l.mu.Lock()
	limits := l.limits
	l.mu.Unlock()
	now := l.now()
	return eventlog.ScanAll(ctx, l.table, "", eventlog.RowsMax, func(rows []eventlog.Row) error {
		var u eventlog.Update
		for _, r := range rows {
			if r.Key < prefix || strings.HasPrefix(r.Key, prefix) && levelOf(r).add(now, limits.of(nameOf(r.Key)), 0).Used == 0 {
				u.If, u.Delete = append(u.If, r), append(u.Delete, r.Key)
			}
		}
		if len(u.Delete) == 0 {
			return nil
		}
		if err := l.table.Update(ctx, u); !errors.Is(err, eventlog.ErrConflict) { // the next sweep tries again
			return err
		}
		return nil
	})
}
