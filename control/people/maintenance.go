package people

import (
	"context"
	"errors"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

const (
	// maintainEvery is the interval of maintenance. Each round sweeps one bucket of profiles.
	maintainEvery = time.Minute
	// scrubEvery is how often deleted and expired data is removed from the stream's history.
	scrubEvery = time.Hour
	// stepTimeout limits one step of maintenance.
	stepTimeout = time.Minute
	// movedMax is the number of users in one FactMoved. Their IDs fit into one entry.
	movedMax = 15 * rowsPerUpdate
)

// maintain migrates profiles and deletes obsolete data until ctx ends. Several nodes may do so at once.
func (s *Store) maintain(ctx context.Context) error {
	scrubbed := s.cfg.Now().Truncate(scrubEvery)
	bucket := byte(s.cfg.Now().Unix() / 60 % buckets) // differs after each restart
	run := func(job jobstatus.Job, subject string, step func(context.Context) error) bool {
		err := step(ctx)
		if errors.Is(err, eventlog.ErrConflict) {
			return false // another write came first, and the next round tries again
		}
		if s.cfg.Jobs.Record(job, subject, err); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("a maintenance job for users failed; will retry", "job", job, "error", err)
		}
		return err == nil
	}
	for wait.Sleep(ctx, maintainEvery) {
		s.Reports.ExpireCache()
		if !s.cfg.Available() || !s.cfg.Responsible() {
			continue
		}
		if len(s.streamUsers(1)) > 0 && run(jobstatus.ProfileMigration, "", s.migrateProfiles) {
			scrubbed = time.Time{}
		}
		oldReports := 0
		s.stream.View(func(st *State) { oldReports = len(st.Reports) })
		if oldReports > 0 && run(jobstatus.ProfileMigration, "reports", s.Reports.MoveFromStream) {
			scrubbed = time.Time{}
		}
		if hour := s.cfg.Now().Truncate(scrubEvery); hour.After(scrubbed) && run(jobstatus.UserRetention, string(Chain), s.scrub) {
			scrubbed = hour
			run(jobstatus.UserRetention, "sign-outs", s.moveSignOuts)
			run(jobstatus.UserRetention, "reports", func(ctx context.Context) error { return s.Reports.Sweep(ctx, s.horizon()) })
		}
		run(jobstatus.UserRetention, "profiles", func(ctx context.Context) error { return s.sweepBucket(ctx, bucket) })
		bucket++
	}
	return nil
}

// horizon returns the time by which expired data is deleted.
func (s *Store) horizon() time.Time {
	if s.cfg.Horizon == nil {
		return s.cfg.Now()
	}
	return s.cfg.Horizon()
}

// streamUsers returns up to limit users whose profiles are in the stream.
func (s *Store) streamUsers(limit int) (users []rotunda.UserID) {
	s.stream.View(func(st *State) {
		for u := range st.Profiles {
			if users = append(users, u); len(users) == limit {
				break
			}
		}
	})
	return users
}

// migrateProfiles moves the profiles in the stream to rows.
func (s *Store) migrateProfiles(ctx context.Context) error {
	for {
		users := s.streamUsers(movedMax)
		if len(users) == 0 {
			s.cfg.Logger.Info("moved all profiles from the user stream to rows")
			return nil
		}
		if err := s.moveProfiles(ctx, users); err != nil {
			return err
		}
	}
}

func (s *Store) moveProfiles(ctx context.Context, users []rotunda.UserID) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	copied := map[rotunda.UserID]Profile{}
	for batch := range slices.Chunk(users, rowsPerUpdate) {
		if err := s.copyProfiles(ctx, batch, copied); err != nil {
			return err
		}
	}
	_, err := s.append(ctx, factID(ctx, FactMoved), FactMoved, func(st *State, now time.Time) (Fact, error) {
		f := Fact{At: now}
		for u, p := range copied {
			if current, ok := st.Profiles[u]; ok && current == p { // a profile that was edited meanwhile is copied again
				f.Users = append(f.Users, u)
			}
		}
		return f, nil
	})
	return err
}

// copyProfiles writes the stream's profiles of the users to their rows, and adds them to copied.
func (s *Store) copyProfiles(ctx context.Context, users []rotunda.UserID, copied map[rotunda.UserID]Profile) error {
	// The rows are read before the stream. If another node has moved a profile and its owner has edited the row, either the
	// stream no longer has the profile, or the row's version has changed.
	rows, err := s.readRows(ctx, users...)
	if err == nil {
		err = s.Sync(ctx)
	}
	if err != nil {
		return err
	}
	var update eventlog.Update
	s.stream.View(func(st *State) {
		for _, row := range rows {
			if p, ok := st.Profiles[row.user]; ok {
				copied[row.user] = p
				err = errors.Join(err, row.replace(&update, &profileRow{Profile: p, After: st.deletedAt(row.user)}))
			}
		}
	})
	if err != nil {
		return err
	}
	return s.table.Update(ctx, update)
}

// scrub applies the retention periods, and replaces the stream's history with a snapshot and the record of bans.
func (s *Store) scrub(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if s.stream.Tail().At.Seq == 0 {
		return nil // a new log stays empty, because a backup may still be restored into it
	}
	swept := Fact{At: s.horizon().UTC().Truncate(time.Millisecond)}
	if _, err := s.append(ctx, factID(ctx, FactSwept), FactSwept, func(*State, time.Time) (Fact, error) { return swept, nil }); err != nil {
		return err
	}
	return s.stream.Finalize(ctx)
}

// sweepBucket deletes the expired and void rows of one bucket.
func (s *Store) sweepBucket(ctx context.Context, bucket byte) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := errors.Join(s.sweepSignOuts(ctx, bucket), s.sweepRecoveries(ctx, bucket), s.sweepTransfers(ctx, bucket), s.sweepDeletions(ctx, bucket)); err != nil {
		return err
	}
	return eventlog.ScanAll(ctx, s.table, bucketPrefix(bucket), eventlog.ScanMax, func(page []eventlog.Row) error {
		rows := make([]profileRow, len(page))
		for i, row := range page {
			rows[i] = decodeRow(row)
		}
		return s.deleteDead(ctx, rows)
	})
}
