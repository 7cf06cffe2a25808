package eventlog

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"rotunda"
	"rotunda/internal/wait"
)

// Limits of a Table, inclusive.
const (
	RowsMax = 100  // rows that one Get reads or one Update writes
	ScanMax = 1000 // rows that one Scan returns
)

// Row is a key of a Table and its value.
type Row struct {
	Key     string
	Value   []byte
	Version int64 // changes with every write; 0 if the row does not exist
}

// Update is an atomic change of a Table. A key may appear only once in Put and Delete together.
type Update struct {
	If     []Row // the update applies only if these rows still have these versions
	Put    []Row
	Delete []string
}

// Check returns an error wrapping ErrTooLarge if u has too many rows.
func (u Update) Check() error {
	if n := max(len(u.If), len(u.Put)+len(u.Delete)); n > RowsMax {
		return fmt.Errorf("update of %d rows, at most %d: %w", n, RowsMax, ErrTooLarge)
	}
	return nil
}

// Table is an ordered key-value table that is stored, replicated and backed up with a stream. It has no history, and
// nodes read it on demand, so it suits data that is too large to keep in every node's memory. Reads see every update
// that was acknowledged before the call. Errors wrap the same values as those of Log.
type Table interface {
	// Get returns one row for each of up to RowsMax keys, in the same order and from a single revision.
	Get(ctx context.Context, keys ...string) ([]Row, error)
	// Scan returns up to limit (1 to ScanMax) rows whose keys have the prefix and sort after the key after, in ascending
	// order.
	Scan(ctx context.Context, prefix, after string, limit int) ([]Row, error)
	// Update applies u. The error wraps ErrConflict if a row in u.If has changed.
	Update(ctx context.Context, u Update) error
	// Watch calls fn with the rows that change and whose keys have the prefix, until ctx ends. It calls fn with nil first,
	// and again whenever it may have missed changes. Every later change is reported.
	Watch(ctx context.Context, prefix string, fn func([]RowChange)) error
}

// RowChange identifies a row that was written or deleted.
type RowChange struct {
	Key     string
	Deleted bool
}

// ScanAll calls visit with each row whose key has the prefix, in pages of up to limit rows.
func ScanAll(ctx context.Context, t Table, prefix string, limit int, visit func([]Row) error) error {
	for after := ""; ; {
		rows, err := t.Scan(ctx, prefix, after, limit)
		if err != nil || len(rows) == 0 {
			return err
		}
		after = rows[len(rows)-1].Key
		if err := visit(rows); err != nil || len(rows) < limit {
			return err
		}
	}
}

// MemoryTable is a Table for tests. The zero value is an empty table.
type MemoryTable struct {
	writes *atomic.Int64 // Memory.writes; nil for a table of its own

	mu      sync.Mutex // guards the rest
	rows    map[string]Row
	sorted  []string // the keys of rows
	version int64
	changes []RowChange   // all so far
	changed chan struct{} // closed by the next update; nil if nobody waits
}

// Get implements Table.
func (t *MemoryTable) Get(_ context.Context, keys ...string) ([]Row, error) {
	if len(keys) > RowsMax {
		return nil, ErrTooLarge
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	rows := make([]Row, len(keys))
	for i, key := range keys {
		rows[i] = t.rows[key]
		rows[i].Key = key
	}
	return rows, nil
}

// Scan implements Table.
func (t *MemoryTable) Scan(_ context.Context, prefix, after string, limit int) (rows []Row, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, _ := slices.BinarySearch(t.sorted, max(prefix, after+"\x00"))
	for _, key := range t.sorted[first:] {
		if len(rows) == limit || !strings.HasPrefix(key, prefix) {
			break
		}
		rows = append(rows, t.rows[key])
	}
	return rows, nil
}

// Update implements Table.
func (t *MemoryTable) Update(_ context.Context, u Update) error {
	if err := u.Check(); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.ContainsFunc(u.If, func(r Row) bool { return t.rows[r.Key].Version != r.Version }) {
		return ErrConflict
	}
	if t.rows == nil {
		t.rows = map[string]Row{}
	}
	if t.version++; t.writes != nil {
		t.version = t.writes.Add(1)
	}
	for _, r := range u.Put {
		if i, found := slices.BinarySearch(t.sorted, r.Key); !found {
			t.sorted = slices.Insert(t.sorted, i, r.Key)
		}
		t.rows[r.Key] = Row{Key: r.Key, Value: slices.Clone(r.Value), Version: t.version}
		t.changes = append(t.changes, RowChange{Key: r.Key})
	}
	for _, key := range u.Delete {
		if i, found := slices.BinarySearch(t.sorted, key); found {
			t.sorted = slices.Delete(t.sorted, i, i+1)
			delete(t.rows, key)
			t.changes = append(t.changes, RowChange{Key: key, Deleted: true})
		}
	}
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
	return nil
}

// Watch implements Table.
func (t *MemoryTable) Watch(ctx context.Context, prefix string, fn func([]RowChange)) error {
	seen, changed := t.history()
	fn(nil)
	for wait.Receive(ctx, changed) {
		from := len(seen)
		seen, changed = t.history()
		changes := slices.DeleteFunc(slices.Clone(seen[from:]), func(c RowChange) bool { return !strings.HasPrefix(c.Key, prefix) })
		if len(changes) > 0 {
			fn(changes)
		}
	}
	return ctx.Err()
}

// history returns all changes so far, and a channel that the next update closes.
func (t *MemoryTable) history() ([]RowChange, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changed == nil {
		t.changed = make(chan struct{})
	}
	return t.changes, t.changed
}

// Table implements Log.
func (m *Memory) Table(stream rotunda.RoomID) Table {
	t, _ := m.tables.LoadOrStore(stream, &MemoryTable{writes: &m.writes})
	return t.(*MemoryTable)
}
