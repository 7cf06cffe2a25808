package attendance

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/feature/attendance/ledger"
)

// Report is the attendance of an ended room.
type Report struct {
	Attendees []ledger.Attendee // sorted by user ID
	Truncated bool              // more than ledger.UsersMax users attended
	Expires   time.Time
}

// Report reads a room's report. The error wraps ErrNotKept, ErrNotOver or control.ErrUnavailable, unless a row is damaged.
func (s *Service) Report(ctx context.Context, state *room.State) (Report, error) {
	switch {
	case !state.KeepsAttendance():
		return Report{}, fmt.Errorf("%w: the room was created without attendance, or was erased", ErrNotKept)
	case state.Phase != room.Ended:
		return Report{}, ErrNotOver
	case s.expired(state):
		return Report{}, fmt.Errorf("%w: the report has expired", ErrNotKept)
	}
	merge := ledger.Merge{Within: ledger.Span{state.StartedAt.Unix(), state.EndedAt.Unix()}}
	var head ledger.Head
	var headOf string // the ledger that head belongs to
	err := s.table(state.ID).Scan(ctx, keyPrefix, func(row eventlog.Row) error {
		id, name := path.Split(row.Key)
		if id != headOf {
			head, headOf = ledger.Head{}, id
		}
		if name == headName {
			return s.table(state.ID).Decode(row, &head)
		}
		var page []ledger.Entry
		err := s.table(state.ID).Decode(row, &page)
		merge.Add(head, s.withoutForgotten(state, page))
		return err
	})
	if err != nil {
		return Report{}, err
	}
	r := Report{Expires: state.RetainedFrom().Add(Retention)}
	r.Attendees, r.Truncated = merge.Result()
	return r, nil
}

// userData implements feature.Feature.UserData.
func (s *Service) userData(ctx context.Context, u rotunda.UserID, state *room.State, data map[string]any) error {
	if state == nil {
		return nil
	}
	r, err := s.Report(ctx, state)
	if errors.Is(err, ErrNotKept) || errors.Is(err, ErrNotOver) {
		return nil
	}
	if i := slices.IndexFunc(r.Attendees, func(a ledger.Attendee) bool { return a.User == u }); i >= 0 {
		data["attendance"] = attendanceEntryOf(r.Attendees[i])
	}
	return err
}

func (s *Service) expired(state *room.State) bool { return s.cfg.Now().Sub(state.EndedAt) > Retention }

// withoutForgotten removes the users who have deleted their profile since the room started. It modifies page.
func (s *Service) withoutForgotten(state *room.State, page []ledger.Entry) []ledger.Entry {
	return slices.DeleteFunc(page, func(e ledger.Entry) bool {
		at, _ := s.cfg.Forgotten(e.User)
		return at.After(state.StartedAt)
	})
}

// settled reports whether every ledger of a room was saved after its last user left.
func (s *Service) settled(ctx context.Context, id rotunda.RoomID) bool {
	connected := 0
	err := s.table(id).Scan(ctx, keyPrefix, func(row eventlog.Row) (err error) {
		var head ledger.Head
		if path.Base(row.Key) == headName {
			err = s.table(id).Decode(row, &head)
		}
		connected += head.Connected
		return err
	})
	return err == nil && connected == 0
}

// Prune deletes what an ended room may no longer keep: all rows if it was erased or its report has expired, and otherwise
// the entries of users who have deleted their profile. Report omits such data even before it is deleted.
func (s *Service) Prune(ctx context.Context, state *room.State) error {
	all := !state.KeepsAttendance() || s.cfg.Horizon().Passed(state.RetainedFrom().Add(Retention))
	if _, latest := s.cfg.Forgotten(""); !state.Setup.Attendance || !all && !latest.After(state.StartedAt) {
		return nil
	}
	if all {
		return s.table(state.ID).DeleteAll(ctx, keyPrefix)
	}
	return s.table(state.ID).Scan(ctx, keyPrefix, func(row eventlog.Row) error {
		if path.Base(row.Key) == headName {
			return nil
		}
		return s.prunePage(ctx, state, row)
	})
}

// prunePage rewrites a page without the users who have deleted their profile.
func (s *Service) prunePage(ctx context.Context, state *room.State, row eventlog.Row) error {
	var page []ledger.Entry
	if err := s.table(state.ID).Decode(row, &page); err != nil {
		return err
	}
	kept := s.withoutForgotten(state, page)
	if len(kept) == len(page) {
		return nil
	}
	pruned, err := s.table(state.ID).Encode(row.Key, kept)
	if err != nil {
		return err
	}
	return s.table(state.ID).Update(ctx, eventlog.Update{If: []eventlog.Row{row}, Put: []eventlog.Row{pruned}})
}
