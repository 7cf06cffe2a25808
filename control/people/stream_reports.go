package people

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control/report"
)

// streamReports implements report.Stream.
type streamReports struct{ *Store }

func (s streamReports) View(read func(map[string]report.Report)) {
	s.stream.View(func(st *State) { read(st.Reports) })
}

func (s streamReports) Answer(ctx context.Context, by rotunda.UserID, id, answer string, check func(report.Report) error) error {
	_, err := s.write(ctx, FactAnswered, func(st *State, now time.Time) (Fact, error) {
		before, ok := st.Reports[id]
		if !ok {
			return Fact{}, ErrUnknown // write reads the log and tries again
		}
		return Fact{At: now, By: by, Token: id, Reason: answer}, check(before)
	})
	if errors.Is(err, ErrUnknown) {
		return report.ErrUnknown
	}
	return err
}

func (s streamReports) Remove(ctx context.Context, reports []report.Report) error {
	_, err := s.append(ctx, factID(ctx, FactMoved), FactMoved, func(st *State, now time.Time) (Fact, error) {
		f := Fact{At: now}
		for _, r := range reports {
			if st.Reports[r.ID] == r { // a report that was answered meanwhile is copied again
				f.Reports = append(f.Reports, r.ID)
			}
		}
		return f, nil
	})
	return err
}
