package report

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
)

// A report with the same subject, room text, reason and note as an open one is merged into it. The operator answers once, and each reporter
// sees the answer on a report of their own. Two nodes that receive the first reports at the same moment store one each.
//
//	merged/<first report's ID>/<user>       empty
//	merged-by/<user>/<first report's ID>    a mergedReport as JSON
const (
	mergedPrefix, mergedByPrefix = "merged/", "merged-by/"
	// idPrefixLen is the length of the part of a report's ID that depends on its content.
	idPrefixLen = 6
	// mergedCountMax is where MergedCount stops counting.
	mergedCountMax = 10_000
)

type mergedReport struct {
	Into  string    `json:"into"` // the key of the first report
	ID    string    `json:"id"`
	Order uint64    `json:"order"`
	At    time.Time `json:"at"`
}

func mergedKeys(first string, u rotunda.UserID) []string {
	return []string{mergedPrefix + first + "/" + string(u), mergedByPrefix + string(u) + "/" + first}
}

// content is equal for reports that are merged.
func (r Report) content() string {
	content := fmt.Sprintf("%q %q %t %q %q", r.Room, r.User, r.Anonymous, r.Reason, r.Note)
	if r.Subject != "" || r.Urgent() { // the prefix must match those of stored reports, and of 0.9.0 nodes
		content += fmt.Sprintf(" %q %t", r.Subject, r.Urgent())
	}
	if r.Digest != "" {
		content += " " + r.Digest
	}
	return content
}

// idPrefix lets a node find an equal report among the open ones, of which it knows only the keys.
func (r Report) idPrefix() string {
	if r.Anonymous {
		r.User = "" // the reporter could otherwise test guesses against the ID
	}
	sum := sha256.Sum256([]byte(r.content()))
	prefix := base32.StdEncoding.EncodeToString(sum[:])
	if r.Urgent() {
		prefix = dangerMark + prefix
	}
	return prefix[:idPrefixLen]
}

// storeOrMerge merges r into an equal open report, or stores it as the first of its kind.
func (s *Store) storeOrMerge(ctx context.Context, r Report) error {
	ran := false
	found, err, _ := s.reporting.Do(r.content(), func() (any, error) {
		ran = true
		return s.firstReport(ctx, r)
	})
	if err != nil && !ran { // the error may concern only the other caller
		found, err = s.firstReport(ctx, r)
	}
	first := found.(Report)
	if err != nil || first.ID == r.ID {
		return err
	}
	if !first.Merged || first.By == r.By {
		return eventlog.ErrConflict // it has only just been stored, and the next attempt finds it
	}
	value, err := json.Marshal(mergedReport{Into: first.key(), ID: r.ID, Order: r.Order, At: r.At})
	if err != nil {
		return fmt.Errorf("encode a report: %w", err)
	}
	keys := mergedKeys(first.ID, r.By)
	update := eventlog.Update{Put: []eventlog.Row{{Key: keys[0]}, {Key: keys[1], Value: value}}}
	if err = s.cfg.Table.Update(ctx, update); err == nil {
		budget.Stored(ctx, budget.RowBytes(update))
	}
	return err
}

// firstReport returns the open report that equals r, and marks it as merged. If there is none, it stores and returns r.
func (s *Store) firstReport(ctx context.Context, r Report) (Report, error) {
	var full error
	s.cfg.Stream.View(func(inStream map[string]Report) { full = s.admitReport(inStream, r.By) })
	row, found, err := s.findEqual(ctx, r)
	switch {
	case err != nil:
		return r, err
	case found:
		first := row.Report
		if first.Merged = true; !row.Merged {
			err = s.writeReports(ctx, reportChange{row, &first})
		}
		return first, err
	case full != nil:
		return r, full
	}
	return r, s.writeReports(ctx, reportChange{next: &r})
}

// findEqual returns the open report with the content of r. If r itself is one, it returns that.
func (s *Store) findEqual(ctx context.Context, r Report) (equal reportRow, found bool, err error) {
	var keys []string
	s.cfg.Stream.View(func(inStream map[string]Report) {
		s.open.eachOpen(inStream, func(o openReport) {
			if o.room == r.Room && strings.HasPrefix(o.id, r.ID[:idPrefixLen]) && len(keys) < eventlog.RowsMax {
				keys = append(keys, Report{By: o.by, ID: o.id}.key())
			}
		})
	})
	rows, err := s.getReports(ctx, keys)
	for _, row := range rows {
		if row.Open() && row.content() == r.content() && (!found || row.ID == r.ID) {
			equal, found = row, true
		}
	}
	return equal, found, err
}

// QueuedID returns the ID under which the operator sees a report that was just stored. It differs from r.ID if r was merged.
func (s *Store) QueuedID(ctx context.Context, r Report) string {
	if row, found, _ := s.findEqual(ctx, r); found { // after an error, the report is most likely the first of its kind
		return row.ID
	}
	return r.ID
}

// getReports returns one row for each key. The row of a missing or damaged report has the version 0.
func (s *Store) getReports(ctx context.Context, keys []string) ([]reportRow, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	rows, err := s.cfg.Table.Get(ctx, keys...)
	reports := make([]reportRow, len(rows))
	for i, row := range rows {
		if json.Unmarshal(row.Value, &reports[i].Report) == nil {
			reports[i].version = row.Version
		}
	}
	return reports, err
}

// mergedReportsBy returns the reports of a user that were merged into others. The error wraps logstate.ErrUnavailable.
func (s *Store) mergedReportsBy(ctx context.Context, u rotunda.UserID) (all []reportRow, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout(writeMax))
	defer cancel()
	err = eventlog.ScanAll(ctx, s.cfg.Table, mergedByPrefix+string(u)+"/", eventlog.RowsMax, func(rows []eventlog.Row) error {
		var own []mergedReport
		var keys []string
		for _, row := range rows {
			if m := (mergedReport{}); json.Unmarshal(row.Value, &m) == nil {
				own, keys = append(own, m), append(keys, m.Into)
			}
		}
		reports, err := s.getReports(ctx, keys)
		for i, r := range reports {
			if r.version != 0 {
				r.ID, r.Order, r.At, r.By, r.ByName = own[i].ID, own[i].Order, own[i].At, u, ""
				all = append(all, r)
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read reports: %w: %w", logstate.ErrUnavailable, err)
	}
	return all, nil
}

// MergedCount returns how many other users have sent the same report, up to 10,000. It is too low if the log is unavailable.
func (s *Store) MergedCount(ctx context.Context, r Report) (n int) {
	if !r.Merged || !s.cfg.Available() {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout(writeMax))
	defer cancel()
	_ = eventlog.ScanAll(ctx, s.cfg.Table, mergedPrefix+r.ID+"/", eventlog.ScanMax, func(rows []eventlog.Row) error {
		if n += len(rows); n >= mergedCountMax {
			return ErrFull
		}
		return nil
	})
	return n
}

// deleteMerged deletes the reports that were merged into one. It does not rely on Report.Merged, which reports that release 0.4.0 answered lack.
func (s *Store) deleteMerged(ctx context.Context, first string) error {
	prefix := mergedPrefix + first + "/"
	return eventlog.ScanAll(ctx, s.cfg.Table, prefix, eventlog.RowsMax/2, func(rows []eventlog.Row) error {
		var update eventlog.Update
		for _, row := range rows {
			update.Delete = append(update.Delete, mergedKeys(first, rotunda.UserID(row.Key[len(prefix):]))...)
		}
		return s.cfg.Table.Update(ctx, update)
	})
}
