package people

import (
	"context"
	"time"

	"rotunda"
	"rotunda/control/report"
)

// PutProfileInStream stores a profile as release 0.3.0 did.
func (s *Store) PutProfileInStream(ctx context.Context, u rotunda.UserID, p Profile) error {
	_, err := s.write(ctx, FactProfile, func(_ *State, now time.Time) (Fact, error) {
		return Fact{At: now, By: u, User: u, Profile: &p}, nil
	})
	return err
}

// putReportInStream stores a report as release 0.3.0 did.
func (s *Store) putReportInStream(ctx context.Context, r report.Report) (report.Report, error) {
	f, err := s.write(ctx, FactReported, func(_ *State, now time.Time) (Fact, error) {
		r.At = now
		return Fact{At: now, By: r.By, Report: &r}, nil
	})
	s.stream.View(func(st *State) { r = st.Reports[f.ID] })
	return r, err
}
