package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/singleflight"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/control/sanitize"
)

const (
	// writeMax limits one call to a nearby log.
	writeMax = 2 * time.Second
	// stepTimeout limits one step of maintenance.
	stepTimeout = time.Minute
)

// Stream holds the reports that releases up to 0.3.0 stored in the user stream. Each overrides its row until MoveFromStream has moved it there.
type Stream interface {
	// View calls read with the reports by ID, under the stream's lock.
	View(read func(map[string]Report))
	// Sync returns when View reflects the log.
	Sync(context.Context) error
	// Answer is like Store.Answer. The error wraps ErrUnknown if the stream does not have the report.
	Answer(ctx context.Context, by rotunda.UserID, id, answer string, check func(Report) error) error
	// Remove removes those of the reports that have not changed.
	Remove(context.Context, []Report) error
}

// Config configures a Store. All fields are required.
type Config struct {
	Table     eventlog.Table
	Stream    Stream
	Now       func() time.Time
	Logger    *slog.Logger
	Available func() bool                            // reports whether the log responds
	Timeout   func(near time.Duration) time.Duration // scales a timeout by the log's distance
	NewID     func(context.Context) string           // returns the same ID for a repeated request
}

// Store reads and writes the reports. Its owner passes it the changes of the table with RowsChanged.
type Store struct {
	cfg       Config
	reporting singleflight.Group // by content; keeps a crowd from storing the same report many times
	open      reportCache
	list      reportList
}

// New returns a Store.
func New(cfg Config) *Store { return &Store{cfg: cfg} }

// now returns the time with the precision of stored reports.
func (s *Store) now() time.Time { return s.cfg.Now().UTC().Truncate(time.Millisecond) }

// File stores a report for the operator, and sets its ID and time. The error wraps ErrFull if the reporter or the mesh has
// too many open reports. Other errors: ErrInvalid, logstate.ErrUnavailable, logstate.ErrUnknownOutcome.
func (s *Store) File(ctx context.Context, r Report) (Report, error) {
	r, err := r.checked()
	if err != nil {
		return Report{}, err
	}
	r.ID, r.At = r.idPrefix()+s.cfg.NewID(ctx)[idPrefixLen:], s.now()
	r.Order = s.open.nextOrder(r.At)
	err = logstate.RetryRows(ctx, s.cfg.Timeout(2*writeMax), func(ctx context.Context) error {
		own, err := s.By(ctx, r.By)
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
func (s *Store) admitReport(inStream map[string]Report, by rotunda.UserID) error {
	switch open := s.open.count(inStream); {
	case open.all >= reportsMax:
		return fmt.Errorf("open reports: %w", ErrFull)
	case strings.HasPrefix(string(by), token.GuestPrefix) && open.guests >= guestReportsMax:
		return fmt.Errorf("open reports by guests: %w", ErrFull)
	case strings.HasPrefix(string(by), TokenlessPrefix) && open.notices >= noticesMax:
		return fmt.Errorf("open reports without a token: %w", ErrFull)
	}
	return nil
}

// Answer closes a report, or changes its answer. If check is not nil, it is called with the report before each attempt to write, and can
// refuse the change with an error. It must not call the store. Other errors: ErrInvalid, ErrUnknown, logstate.ErrUnavailable, logstate.ErrUnknownOutcome.
func (s *Store) Answer(ctx context.Context, by rotunda.UserID, id, answer string, check func(Report) error) (r Report, err error) {
	if check == nil {
		check = func(Report) error { return nil }
	}
	if err := clean("answer", &answer, ReasonMax, sanitize.Lines); err != nil {
		return Report{}, err
	}
	err = s.cfg.Stream.Answer(ctx, by, id, answer, check)
	if !errors.Is(err, ErrUnknown) {
		s.cfg.Stream.View(func(inStream map[string]Report) { r = inStream[id] })
		return r, err
	}
	err = logstate.RetryRows(ctx, s.cfg.Timeout(2*writeMax), func(ctx context.Context) error {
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
	s.cfg.Stream.View(func(inStream map[string]Report) {
		open := s.open.count(inStream)
		n, since = open.all, open.oldest
	})
	return n, since
}

// Urgent returns the number of open reports of danger. It does not block.
func (s *Store) Urgent() (n int) {
	s.cfg.Stream.View(func(inStream map[string]Report) { n = s.open.count(inStream).urgent })
	return n
}

// OpenByRoom returns the number of open reports about each room. It does not block.
func (s *Store) OpenByRoom() map[rotunda.RoomID]int {
	rooms := map[rotunda.RoomID]int{}
	s.cfg.Stream.View(func(inStream map[string]Report) { s.open.eachOpen(inStream, func(r openReport) { rooms[r.room]++ }) })
	return rooms
}

// All returns all reports, oldest first. The caller must modify neither them nor the slice. If the log is unavailable, it returns those that
// this node has read last. The error wraps logstate.ErrUnavailable if an open report is not among them.
func (s *Store) All(ctx context.Context) ([]*Report, error) {
	inStream := s.streamReports(func(Report) bool { return true }) // before the rows, so that a report that moves is found
	all, err := s.tableReports(ctx)
	if err != nil {
		if all, _ = s.list.get(); s.open.openAmong(all) {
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

// By returns the reports of one user, oldest first. The error wraps logstate.ErrUnavailable.
func (s *Store) By(ctx context.Context, u rotunda.UserID) ([]Report, error) {
	inStream := s.streamReports(func(r Report) bool { return r.By == u })
	rows, err := s.scanReports(ctx, reportPrefix+string(u)+"/")
	if err != nil {
		return inStream, err
	}
	merged, err := s.mergedReportsBy(ctx, u)
	return combineReports(inStream, append(rows, merged...)), err
}

func (s *Store) streamReports(keep func(Report) bool) (reports []Report) {
	s.cfg.Stream.View(func(inStream map[string]Report) {
		for _, r := range inStream {
			if keep(r) {
				reports = append(reports, r)
			}
		}
	})
	slices.SortFunc(reports, func(a, b Report) int { return cmp.Compare(a.Order, b.Order) })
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

// MoveFromStream moves the reports in the stream to rows.
func (s *Store) MoveFromStream(ctx context.Context) error {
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
	rows, err := s.cfg.Table.Get(ctx, keys...) // before the stream, so that the write conflicts if another node has moved a report
	if err == nil {
		err = s.cfg.Stream.Sync(ctx)
	}
	if err != nil {
		return err
	}
	var changes []reportChange
	var copied []Report
	s.cfg.Stream.View(func(inStream map[string]Report) {
		for i, r := range reports {
			if r, ok := inStream[r.ID]; ok {
				changes = append(changes, reportChange{reportRow{version: rows[i].Version}, &r})
				copied = append(copied, r)
			}
		}
	})
	if err := s.writeReports(ctx, changes...); err != nil {
		return err
	}
	return s.cfg.Stream.Remove(ctx, copied)
}

// Sweep deletes the rows that have expired by horizon, and the answered ones beyond the newest reportsMax.
func (s *Store) Sweep(ctx context.Context, horizon time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	rows, err := s.scanReports(ctx, reportPrefix)
	if err != nil {
		return err
	}
	slices.SortFunc(rows, func(a, b reportRow) int { return b.Closed.Compare(a.Closed) })
	var dead []reportChange
	for i, row := range rows {
		if row.Expired(horizon) || i >= reportsMax && !row.Open() {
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
