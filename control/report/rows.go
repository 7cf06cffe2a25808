package report

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// The table has these rows for reports:
//
//	report/<user>/<id>                     a Report as JSON, under its reporter
//	user/open/<user>/<room>/<time>/<id>    empty; exists while the report is open; the time is in Unix milliseconds
//	user/reports                           a journal; written with every change, so its version identifies the set of reports
//
// Every node watches the rows below user/, and so knows the number of open reports without their content.
const (
	reportPrefix      = "report/"
	openPrefix        = "user/open/"
	reportsVersionKey = "user/reports"

	// reportsPerUpdate reports fit into one update, with two rows each and the version.
	reportsPerUpdate = (eventlog.RowsMax - 1) / 2
	// reportsPerScan reports of the largest size fit into one response.
	reportsPerScan = 200
)

func (r Report) key() string { return reportPrefix + string(r.By) + "/" + r.ID }

func (r Report) openKey() string {
	return fmt.Sprintf("%s%s/%s/%d/%s", openPrefix, r.By, r.Room, r.At.UnixMilli(), r.ID)
}

// reportRow is a report with the version of its row, which is 0 if there is none.
type reportRow struct {
	Report
	version int64
}

// openReport holds the fields of an open report that every node keeps.
type openReport struct {
	id   string
	by   rotunda.UserID
	room rotunda.RoomID
	at   time.Time

	guest, notice, urgent bool // derived once, because every new report counts all open ones
}

func newOpenReport(id string, by rotunda.UserID, room rotunda.RoomID, at time.Time) openReport {
	guest := strings.HasPrefix(string(by), token.GuestPrefix)
	return openReport{id, by, room, at, guest, strings.HasPrefix(string(by), TokenlessPrefix), strings.HasPrefix(id, dangerMark)}
}

// reportCache holds the open reports of the table. It is safe for concurrent use.
type reportCache struct {
	mu        sync.Mutex // guards the rest; taken after the stream's lock
	open      map[string]openReport
	lastOrder uint64
}

// nextOrder returns the Report.Order of a new row. It exceeds that of every report in the stream.
func (c *reportCache) nextOrder(now time.Time) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastOrder = max(c.lastOrder+1, uint64(now.UnixMicro()))
	return c.lastOrder
}

// note applies changes of the rows below openPrefix. With reset, there are no other rows.
func (c *reportCache) note(reset bool, changes ...eventlog.RowChange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reset || c.open == nil {
		c.open = map[string]openReport{}
	}
	for _, change := range changes {
		parts := strings.Split(strings.TrimPrefix(change.Key, openPrefix), "/")
		if delete(c.open, change.Key); !change.Deleted && len(parts) == 4 {
			at, _ := strconv.ParseInt(parts[2], 10, 64) // a damaged key counts as the oldest report
			c.open[change.Key] = newOpenReport(parts[3], rotunda.UserID(parts[0]), rotunda.RoomID(parts[1]), time.UnixMilli(at).UTC())
		}
	}
}

// eachOpen calls visit with the open reports of both the stream and the table.
func (c *reportCache) eachOpen(inStream map[string]Report, visit func(openReport)) {
	for _, r := range inStream {
		if r.Open() {
			visit(newOpenReport(r.ID, r.By, r.Room, r.At))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.open {
		if _, overridden := inStream[r.id]; !overridden {
			visit(r)
		}
	}
}

type openCount struct {
	all, guests, notices, urgent int
	oldest                       time.Time
}

func (c *reportCache) count(inStream map[string]Report) (n openCount) {
	c.eachOpen(inStream, func(r openReport) {
		if n.all++; n.all == 1 || r.at.Before(n.oldest) {
			n.oldest = r.at
		}
		if r.guest {
			n.guests++
		}
		if r.notice {
			n.notices++
		}
		if r.urgent {
			n.urgent++
		}
	})
	return n
}

// openAmong reports whether every open report is in a list.
func (c *reportCache) openAmong(reports []*Report) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := 0
	for _, r := range reports {
		if _, open := c.open[r.openKey()]; open {
			found++
		}
	}
	return found == len(c.open)
}

// scanReports reads the reports whose keys have a prefix. The error wraps logstate.ErrUnavailable.
func (s *Store) scanReports(ctx context.Context, prefix string) (all []reportRow, err error) {
	if !s.cfg.Available() {
		return nil, logstate.ErrUnavailable
	}
	for after := ""; ; {
		read, cancel := context.WithTimeout(ctx, s.cfg.Timeout(writeMax))
		rows, err := s.cfg.Table.Scan(read, prefix, after, reportsPerScan)
		cancel()
		if err != nil {
			return nil, fmt.Errorf("read reports: %w: %w", logstate.ErrUnavailable, err)
		}
		for _, row := range rows {
			r := reportRow{version: row.Version}
			if after = row.Key; json.Unmarshal(row.Value, &r.Report) == nil {
				all = append(all, r)
			} else {
				s.cfg.Logger.Warn("cannot decode a report", "key", row.Key)
			}
		}
		if len(rows) < reportsPerScan {
			return all, nil
		}
	}
}

// reportChange replaces the row before with next, or deletes it if next is nil.
type reportChange struct {
	before reportRow
	next   *Report
}

// writeReports applies up to reportsPerUpdate changes. Its errors are those of eventlog.Table.
func (s *Store) writeReports(ctx context.Context, changes ...reportChange) error {
	update := eventlog.Update{Put: []eventlog.Row{{Key: reportsVersionKey}}} // updateWithJournal relies on this being the first
	var opened []eventlog.RowChange
	for _, c := range changes {
		r := c.before.Report
		if c.next == nil {
			update.Delete = append(update.Delete, r.key())
		} else {
			r = *c.next
			value, err := json.Marshal(r)
			if err != nil {
				return fmt.Errorf("encode a report: %w", err)
			}
			update.Put = append(update.Put, eventlog.Row{Key: r.key(), Value: value})
		}
		update.If = append(update.If, eventlog.Row{Key: r.key(), Version: c.before.version})
		closed := c.next == nil || !r.Open()
		if opened = append(opened, eventlog.RowChange{Key: r.openKey(), Deleted: closed}); closed {
			update.Delete = append(update.Delete, r.openKey())
		} else {
			update.Put = append(update.Put, eventlog.Row{Key: r.openKey()})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout(writeMax))
	defer cancel()
	err := s.updateWithJournal(ctx, update, changes)
	if err == nil {
		budget.Stored(ctx, budget.RowBytes(update))
		s.open.note(false, opened...)
	}
	return err
}

// RowsChanged receives the results of a watch of the table's rows below user/.
func (s *Store) RowsChanged(ctx context.Context, changes []eventlog.RowChange) {
	if changes == nil {
		s.list.distrust()
		_ = s.readOpenReports(ctx) // after an outage, the watch starts again
	}
	for _, c := range changes {
		if strings.HasPrefix(c.Key, openPrefix) {
			s.open.note(false, c)
		}
	}
}

// readOpenReports replaces this node's list of open reports with the table's.
func (s *Store) readOpenReports(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var open []eventlog.RowChange
	err := eventlog.ScanAll(ctx, s.cfg.Table, openPrefix, eventlog.ScanMax, func(rows []eventlog.Row) error {
		for _, row := range rows {
			open = append(open, eventlog.RowChange{Key: row.Key})
		}
		return nil
	})
	if err == nil {
		s.open.note(true, open...)
	}
	return err
}
