package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// A report is a row of the table. Releases up to 0.3.0 stored reports in the stream.
// A report in the stream overrides its row until moveReports has moved it there.

// Report stores a report for the operator, and sets its ID and time. The error wraps ErrFull if the reporter or the mesh has
// too many open reports. Other errors: ErrInvalid, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Report(ctx context.Context, r Report) (Report, error) {
	r, err := r.checked()
	if err != nil {
		return Report{}, err
	}
	r.ID, r.At = r.idPrefix()+factID(ctx, FactReported)[idPrefixLen:], s.now()
	r.Order = s.reports.nextOrder(r.At)
	err = s.retryRows(ctx, func(ctx context.Context) error {
		own, err := s.ReportsBy(ctx, r.By)
		if i := slices.IndexFunc(own, func(o Report) bool { return o.ID == r.ID || o.Open() && o.content() == r.content() }); i >= 0 { // a repeated request
			r = own[i]
			return nil
		}
		if err != nil {
			return err
		}
		if len(slices.DeleteFunc(own, func(o Report) bool { return !o.Open() })) >= openMax {
			return fmt.Errorf("open reports: %w", ErrFull)
		}
		return s.storeOrMerge(ctx, r)
	})
	if err != nil {
		return Report{}, err
	}
	return r, nil
}

// admitReport checks the mesh's limits on open reports. The stream's lock is held.
func (s *Store) admitReport(st *State, by rotunda.UserID) error {
	switch open := s.reports.count(st); {
	case open.all >= reportsMax:
		return fmt.Errorf("open reports: %w", ErrFull)
	case isGuest(by) && open.guests >= guestReportsMax:
		return fmt.Errorf("open reports by guests: %w", ErrFull)
	case strings.HasPrefix(string(by), TokenlessPrefix) && open.notices >= noticesMax:
		return fmt.Errorf("open reports without a token: %w", ErrFull)
	}
	return nil
}

// Answer closes a report, or changes its answer. If check is not nil, it is called with the report before each attempt to write, and can
// refuse the change with an error. It must not call the store. Other errors: ErrInvalid, ErrUnknown, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Answer(ctx context.Context, by rotunda.UserID, id, answer string, check func(Report) error) (r Report, err error) {
	if check == nil {
		check = func(Report) error { return nil }
	}
	if err := clean("answer", &answer, ReasonMax, true); err != nil {
		return Report{}, err
	}
	_, err = s.write(ctx, FactAnswered, func(st *State, now time.Time) (Fact, error) {
		before, ok := st.Reports[id]
		if !ok {
			return Fact{}, fmt.Errorf("report: %w", ErrUnknown)
		}
		return Fact{At: now, By: by, Token: id, Reason: answer}, check(before)
	})
	if !errors.Is(err, ErrUnknown) {
		s.stream.View(func(st *State) { r = st.Reports[id] })
		return r, err
	}
	err = s.retryRows(ctx, func(ctx context.Context) error {
		all, err := s.tableReports(ctx)
		var rows []reportRow
		if i := slices.IndexFunc(all, func(r *Report) bool { return r.ID == id }); i >= 0 {
			rows, err = s.getReports(ctx, []string{all[i].key()})
		}
		if err != nil || len(rows) == 0 || rows[0].version == 0 {
			return cmp.Or(err, fmt.Errorf("report: %w", ErrUnknown))
		}
		if r = rows[0].Report; !r.Open() && r.AnsweredBy == by && r.Answer == answer { // a repeated request
			return nil
		}
		if err := check(r); err != nil {
			return err
		}
		r.Answer, r.AnsweredBy, r.Closed = answer, by, s.now()
		return s.writeReports(ctx, reportChange{rows[0], &r})
	})
	return r, err
}

// Waiting returns the number of open reports, and the time of the oldest one. It does not block.
func (s *Store) Waiting() (n int, since time.Time) {
	s.stream.View(func(st *State) {
		open := s.reports.count(st)
		n, since = open.all, open.oldest
	})
	return n, since
}

// UrgentReports returns the number of open reports of danger. It does not block.
func (s *Store) UrgentReports() (n int) {
	s.stream.View(func(st *State) { n = s.reports.count(st).urgent })
	return n
}

// OpenReports returns the number of open reports about each room. It does not block.
func (s *Store) OpenReports() map[rotunda.RoomID]int {
	rooms := map[rotunda.RoomID]int{}
	s.stream.View(func(st *State) { s.reports.eachOpen(st, func(r openReport) { rooms[r.room]++ }) })
	return rooms
}

// Reports returns all reports, oldest first. The caller must modify neither them nor the slice. If the log is unavailable, it returns those that
// this node has read last. The error wraps ErrUnavailable if an open report is not among them.
func (s *Store) Reports(ctx context.Context) ([]*Report, error) {
	inStream := s.streamReports(func(Report) bool { return true }) // before the rows, so that a report that moves is found
	all, err := s.tableReports(ctx)
	if err != nil {
		if all, _ = s.reportList.get(); s.reports.openAmong(all) {
			err = nil
		}
	}
	if len(inStream) == 0 {
		return all, err
	}
	rows := make([]reportRow, len(all))
	for i, r := range all {
		rows[i].Report = *r
	}
	all = nil
	for _, r := range combineReports(inStream, rows) {
		all = append(all, &r)
	}
	return all, err
}

// ReportsBy returns the reports of one user, oldest first. The error wraps ErrUnavailable.
func (s *Store) ReportsBy(ctx context.Context, u rotunda.UserID) ([]Report, error) {
	inStream := s.streamReports(func(r Report) bool { return r.By == u })
	rows, err := s.scanReports(ctx, reportPrefix+string(u)+"/")
	if err != nil {
		return inStream, err
	}
	merged, err := s.mergedReportsBy(ctx, u)
	return combineReports(inStream, append(rows, merged...)), err
}

func (s *Store) streamReports(keep func(Report) bool) (reports []Report) {
	s.stream.View(func(st *State) { reports = st.reports(keep) })
	return reports
}

func combineReports(inStream []Report, rows []reportRow) []Report {
	overridden := map[string]bool{}
	for _, r := range inStream {
		overridden[r.ID] = true
	}
	for _, row := range rows {
		if !overridden[row.ID] {
			inStream = append(inStream, row.Report)
		}
	}
	slices.SortFunc(inStream, func(a, b Report) int { return reportOrder(&a, &b) })
	return inStream
}

// Expires returns the end of a report's retention period.
func (r Report) Expires() time.Time {
	if r.Open() {
		return r.At.Add(openLife)
	}
	return r.Closed.Add(answeredLife)
}

func (r Report) expired(now time.Time) bool { return r.Expires().Before(now) }

// moveReports moves the reports in the stream to rows.
func (s *Store) moveReports(ctx context.Context) error {
	for batch := range slices.Chunk(s.streamReports(func(Report) bool { return true }), reportsPerUpdate) {
		if err := s.moveReportBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) moveReportBatch(ctx context.Context, reports []Report) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	keys := make([]string, len(reports))
	for i, r := range reports {
		keys[i] = r.key()
	}
	rows, err := s.table.Get(ctx, keys...) // before the stream, as in copyProfiles
	if err == nil {
		err = s.Sync(ctx)
	}
	if err != nil {
		return err
	}
	var changes []reportChange
	s.stream.View(func(st *State) {
		for i, r := range reports {
			if r, ok := st.Reports[r.ID]; ok {
				changes = append(changes, reportChange{reportRow{version: rows[i].Version}, &r})
			}
		}
	})
	if err := s.writeReports(ctx, changes...); err != nil {
		return err
	}
	_, err = s.append(ctx, factID(ctx, FactMoved), FactMoved, func(st *State, now time.Time) (Fact, error) {
		f := Fact{At: now}
		for _, c := range changes {
			if st.Reports[c.next.ID] == *c.next { // a report that was answered meanwhile is copied again
				f.Reports = append(f.Reports, c.next.ID)
			}
		}
		return f, nil
	})
	return err
}

// sweepReports deletes the expired rows, and the answered ones beyond the newest reportsMax.
func (s *Store) sweepReports(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	rows, err := s.scanReports(ctx, reportPrefix)
	if err != nil {
		return err
	}
	slices.SortFunc(rows, func(a, b reportRow) int { return b.Closed.Compare(a.Closed) })
	var dead []reportChange
	horizon := s.horizon()
	for i, row := range rows {
		if row.expired(horizon) || i >= reportsMax && !row.Open() {
			dead = append(dead, reportChange{before: row})
		}
	}
	for batch := range slices.Chunk(dead, reportsPerUpdate) {
		for _, c := range batch {
			if err := s.deleteMerged(ctx, c.before.ID); err != nil {
				return err
			}
		}
		if err := s.writeReports(ctx, batch...); err != nil {
			return err
		}
	}
	return nil
}

// retryRows calls attempt until it neither conflicts with another write nor has an unknown outcome. attempt must recognize its
// own earlier write. retryRows converts the errors of the log to ErrUnavailable or ErrUnknownOutcome.
func (s *Store) retryRows(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout(2*writeMax)) // for a read and a write
	defer cancel()
	failure := ErrUnavailable
	for range editAttemptsMax {
		switch err := attempt(ctx); {
		case errors.Is(err, ErrUnavailable), errors.Is(err, eventlog.ErrUnavailable):
			return fmt.Errorf("%w: %v", failure, err)
		case errors.Is(err, eventlog.ErrUnknown):
			failure = ErrUnknownOutcome
		case !errors.Is(err, eventlog.ErrConflict):
			return err
		}
	}
	return fmt.Errorf("too many conflicting writes: %w", failure)
}
