package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// A node on which an operator lists the reports keeps them all, and reads only those that have changed since. It finds them in the journal, which
// is the value of reportsVersionKey. Each line describes one of the latest updates: the row's version before it, and the keys that it wrote,
// separated by spaces. An update that cannot extend the journal empties it, and nodes then read all reports again.
const (
	journalMax = 1 << 10 // bytes
	// reportsTTL is how long a node keeps the reports after their last use.
	reportsTTL = 10 * time.Minute
)

// extendJournal returns the journal after an update, without its oldest lines if it is too long.
func extendJournal(journal eventlog.Row, keys []string) []byte {
	text := fmt.Sprintf("%s%d %s\n", journal.Value, journal.Version, strings.Join(keys, " "))
	for len(text) > journalMax {
		_, text, _ = strings.Cut(text, "\n")
	}
	return []byte(text)
}

// changedSince returns the keys that were written after a version of the journal. ok is false if the journal does not reach back that far.
func changedSince(journal eventlog.Row, version int64) (keys []string, ok bool) {
	for line := range strings.Lines(string(journal.Value)) {
		before, written, _ := strings.Cut(line, " ")
		if ok = ok || before == strconv.FormatInt(version, 10); ok {
			keys = append(keys, strings.Fields(written)...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(keys))), ok && len(keys) <= eventlog.RowsMax || journal.Version == version
}

// updateWithJournal applies an update whose first row is the empty journal. It extends the journal instead, unless another update intervenes. A
// deletion always empties it, so that it keeps nothing of a deleted report.
func (s *Store) updateWithJournal(ctx context.Context, update eventlog.Update, changes []reportChange) error {
	if len(changes) != 1 || changes[0].next == nil {
		return s.cfg.Table.Update(ctx, update)
	}
	journal, err := s.cfg.Table.Get(ctx, reportsVersionKey)
	if err != nil {
		return err
	}
	extending := eventlog.Update{If: append(journal, update.If...), Put: slices.Clone(update.Put), Delete: update.Delete}
	extending.Put[0].Value = extendJournal(journal[0], []string{changes[0].next.key()})
	if err := s.cfg.Table.Update(ctx, extending); !errors.Is(err, eventlog.ErrConflict) {
		return err
	}
	return s.cfg.Table.Update(ctx, update)
}

// reportList holds the reports of the table as they were read last. It is safe for concurrent use.
type reportList struct {
	mu      sync.Mutex // guards the rest
	reports []*Report  // oldest first; immutable
	version int64      // of the journal before they were read
	usedAt  time.Time
}

func (l *reportList) get() (reports []*Report, version int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reports, l.version
}

func (l *reportList) set(reports []*Report, version int64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reports, l.version, l.usedAt = reports, version, now
}

// distrust makes the next use read all reports, because the log may have been replaced.
func (l *reportList) distrust() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.version = -1
}

// ExpireCache frees the list of all reports if it has not been used recently.
func (s *Store) ExpireCache() {
	l := &s.list
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.cfg.Now().Sub(l.usedAt) > reportsTTL {
		l.reports, l.version = nil, -1
	}
}

func reportOrder(a, b *Report) int {
	return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.ID, b.ID))
}

// tableReports returns every report of the table, oldest first. The caller must not modify them. The error wraps logstate.ErrUnavailable.
func (s *Store) tableReports(ctx context.Context) ([]*Report, error) {
	if !s.cfg.Available() {
		return nil, logstate.ErrUnavailable
	}
	read, cancel := context.WithTimeout(ctx, s.cfg.Timeout(2*writeMax))
	defer cancel()
	reports, version := s.list.get()
	journal, err := s.cfg.Table.Get(read, reportsVersionKey)
	if err != nil {
		return nil, fmt.Errorf("read reports: %w: %w", logstate.ErrUnavailable, err)
	}
	var rows []reportRow
	if keys, ok := changedSince(journal[0], version); !ok {
		reports = nil
		rows, err = s.scanReports(ctx, reportPrefix)
	} else if rows, err = s.getReports(read, keys); err != nil {
		err = fmt.Errorf("read reports: %w: %w", logstate.ErrUnavailable, err)
	}
	if err != nil {
		return nil, err
	}
	reports = withRows(reports, rows)
	s.list.set(reports, journal[0].Version, s.cfg.Now())
	return reports, nil
}

// withRows returns a list in which the existing rows replace their earlier versions. It does not modify reports.
func withRows(reports []*Report, rows []reportRow) []*Report {
	if len(rows) > 0 {
		reports = slices.Clone(reports)
	}
	slices.SortFunc(rows, func(a, b reportRow) int { return reportOrder(&a.Report, &b.Report) })
	for _, row := range rows {
		switch i, found := slices.BinarySearchFunc(reports, &row.Report, reportOrder); {
		case row.version == 0:
		case found:
			reports[i] = &row.Report
		default:
			reports = slices.Insert(reports, i, &row.Report)
		}
	}
	return reports
}
