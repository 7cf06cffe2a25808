package report

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// fixedStream is a Stream whose reports do not change.
type fixedStream struct {
	Stream
	reports map[string]Report
}

func (s fixedStream) View(read func(map[string]Report)) { read(s.reports) }

func (fixedStream) Answer(context.Context, rotunda.UserID, string, string, func(Report) error) error {
	return ErrUnknown
}

// runStore returns a Store that watches table until the test ends.
func runStore(t *testing.T, table eventlog.Table) *Store {
	s := New(Config{
		Table: table, Stream: fixedStream{}, Now: time.Now, Logger: slog.New(slog.DiscardHandler), Available: func() bool { return true },
		Timeout: func(near time.Duration) time.Duration { return near }, NewID: func(context.Context) string { return rand.Text() },
	})
	go table.Watch(t.Context(), "user/", func(changes []eventlog.RowChange) { s.RowsChanged(t.Context(), changes) })
	synctest.Wait()
	return s
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// When guests, or reporters without a token, have used up their share of the open reports, other users can still report.
func TestReportersHaveSeparateShares(t *testing.T) {
	for _, c := range []struct {
		prefix, other rotunda.UserID
		share         int
	}{{"g_", "cyd", guestReportsMax}, {TokenlessPrefix, "g_ada", noticesMax}} {
		synctest.Test(t, func(t *testing.T) {
			s := runStore(t, new(eventlog.MemoryTable))
			open := map[string]Report{}
			for i := range c.share - 1 {
				open[fmt.Sprint(i)] = Report{By: c.prefix + rotunda.UserID(fmt.Sprint(i)), At: time.Now()}
			}
			s.cfg.Stream = fixedStream{reports: open}
			for _, step := range []struct {
				by   rotunda.UserID
				want error
			}{{c.prefix + "a", nil}, {c.prefix + "b", ErrFull}, {c.other, nil}} {
				_, err := s.File(t.Context(), Report{By: step.by, Reason: "Spam", Note: string(step.by)})
				if !errors.Is(err, step.want) {
					t.Errorf("a report by %s: %v, want %v", step.by, err, step.want)
				}
			}
		})
	}
}

// The operator's answers make space for new reports.
func TestAnsweredReportsDoNotCountAgainstTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := runStore(t, new(eventlog.MemoryTable)), t.Context()
		var changes []reportChange
		for i := range guestReportsMax {
			changes = append(changes, reportChange{next: &Report{ID: fmt.Sprint(i), By: rotunda.UserID(fmt.Sprint("g_", i)), Room: "r1", At: time.Now()}})
		}
		for batch := range slices.Chunk(changes, reportsPerUpdate) {
			mustSucceed(t, s.writeReports(ctx, batch...))
		}
		synctest.Wait()
		if _, err := s.File(ctx, Report{By: "g_ada", Room: "r1", Reason: "Spam"}); !errors.Is(err, ErrFull) {
			t.Errorf("a report beyond the guests' limit: %v", err)
		}
		_, err := s.Answer(ctx, "olga", "7", "", nil)
		mustSucceed(t, err)
		_, err = s.File(ctx, Report{By: "g_ada", Room: "r1", Reason: "Spam"})
		mustSucceed(t, err)
	})
}
