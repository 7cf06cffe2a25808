package people

import (
	"context"
	"fmt"
	"time"

	"rotunda"
)

// Report keeps a report for the operator; its ID, At and answer are set here. Errors: ErrInvalid, ErrFull where the
// reporter has openMax open ones or nobody answers any, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Report(ctx context.Context, r Report) (Report, error) {
	r, err := r.checked()
	if err != nil {
		return Report{}, err
	}
	f, err := s.write(ctx, FactReported, func(st *State, now time.Time) (Fact, error) {
		mine := st.reports(func(o Report) bool { return o.By == r.By && o.Open() })
		if len(mine) >= openMax || len(st.Reports) >= reportsMax {
			return Fact{}, fmt.Errorf("open reports: %w", ErrFull)
		}
		if isGuest(r.By) && len(st.Reports) >= guestReportsMax && len(st.reports(func(o Report) bool { return isGuest(o.By) })) >= guestReportsMax {
			return Fact{}, fmt.Errorf("reports by guests: %w", ErrFull)
		}
		r := r
		r.At = now
		return Fact{At: now, By: r.By, Report: &r}, nil
	})
	if err != nil {
		return Report{}, err
	}
	return s.report(f.ID), nil
}

// Answer closes a report with what became of it. Answering again changes the answer. Errors: ErrInvalid, ErrUnknown,
// ErrUnavailable, ErrUnknownOutcome.
func (s *Store) Answer(ctx context.Context, by rotunda.UserID, id, answer string) (Report, error) {
	if err := clean("answer", &answer, ReasonMax, true); err != nil {
		return Report{}, err
	}
	if _, err := s.write(ctx, FactAnswered, func(st *State, now time.Time) (Fact, error) {
		if _, ok := st.Reports[id]; !ok {
			return Fact{}, fmt.Errorf("report: %w", ErrUnknown)
		}
		return Fact{At: now, By: by, Token: id, Reason: answer}, nil
	}); err != nil {
		return Report{}, err
	}
	return s.report(id), nil
}

func (s *Store) report(id string) (r Report) {
	s.stream.View(func(st *State) { r = st.Reports[id] })
	return r
}

// Waiting counts the reports that nobody has answered and says when the oldest of them came; zero: there are none.
func (s *Store) Waiting() (n int, since time.Time) {
	s.stream.View(func(st *State) {
		for _, r := range st.Reports {
			if !r.Open() {
				continue
			}
			if n++; n == 1 || r.At.Before(since) {
				since = r.At
			}
		}
	})
	return n, since
}

// Reports lists the reports that keep accepts, the oldest first.
func (s *Store) Reports(keep func(Report) bool) (all []Report) {
	s.stream.View(func(st *State) { all = st.reports(keep) })
	return all
}
