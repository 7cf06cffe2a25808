package logadmin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/audit"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// Selection selects the rooms that match all of its criteria. At least one is required.
type Selection struct {
	Host rotunda.UserID `json:"host,omitempty"`
	From time.Time      `json:"from,omitzero"` // created at or after this time
	To   time.Time      `json:"to,omitzero"`   // created before this time
	// Confirm erases the rooms. Without it, they are only counted.
	Confirm bool `json:"confirm,omitempty"`
}

func (s Selection) includes(r *room.State) bool {
	return (s.Host == "" || r.Host == s.Host) && !r.CreatedAt.Before(s.From) && (s.To.IsZero() || r.CreatedAt.Before(s.To))
}

// period describes the selected times, or returns "" if there are none.
func (s Selection) period() (text string) {
	if !s.From.IsZero() {
		text += ", created from " + s.From.UTC().Format(time.RFC3339)
	}
	if !s.To.IsZero() {
		text += ", created before " + s.To.UTC().Format(time.RFC3339)
	}
	return text
}

// Erased is the result of a bulk erase.
type Erased struct {
	Rooms      int `json:"rooms"`      // the rooms that match
	Open       int `json:"open"`       // those of them that were scheduled or live
	Unreadable int `json:"unreadable"` // rooms that are restricted to other regions, so this node cannot match them
}

// ErrNoCriteria is the error for an empty Selection.
var ErrNoCriteria = errors.New("select rooms by host or by time")

// Erase erases the selected rooms. It loads every room of the log, because most ended rooms are not in the directory.
func (a *Admin) Erase(ctx context.Context, s Selection, record func(audit.Entry)) (done Erased, err error) {
	if s.Host == "" && s.From.IsZero() && s.To.IsZero() {
		return done, ErrNoCriteria
	}
	err = a.eachRoom(ctx, func(id rotunda.RoomID) error { return a.eraseIfSelected(ctx, id, s, &done) })
	if s.Confirm && done.Rooms > 0 {
		record(audit.Entry{Action: "eraseRooms", User: s.Host, Detail: fmt.Sprintf("%d rooms%s", done.Rooms, s.period())})
	}
	if err != nil {
		return done, fmt.Errorf("stopped after %d matching rooms; repeat the command: %w", done.Rooms, err)
	}
	return done, nil
}

func (a *Admin) eachRoom(ctx context.Context, visit func(rotunda.RoomID) error) error {
	for after := rotunda.RoomID(""); ; {
		ids, err := eventlog.RoomsOnly(a.Log).Rooms(ctx, after)
		if err != nil || len(ids) == 0 {
			return err
		}
		for _, after = range ids {
			if err := visit(after); err != nil {
				return err
			}
		}
	}
}

func (a *Admin) eraseIfSelected(ctx context.Context, id rotunda.RoomID, s Selection, done *Erased) error {
	state, err := a.Control.Get(ctx, id)
	if errors.As(err, new(*control.Outside)) {
		done.Unreadable++
		return nil
	}
	if err != nil || state.FullyErased() || !s.includes(state) {
		return err
	}
	if s.Confirm {
		erase := func() error {
			if err := a.Control.Erase(ctx, id, room.Actor{System: true}); err != nil {
				return err
			}
			return a.People.NoteErased(ctx, id)
		}
		if err = erase(); err != nil {
			err = a.withMoreSpace(ctx, err, erase)
		}
		if err != nil {
			return err
		}
	}
	if done.Rooms++; state.Phase != room.Ended {
		done.Open++
	}
	return nil
}

// withMoreSpace repeats a write that has failed with err, if the cause is the quota and this node can free space.
func (a *Admin) withMoreSpace(ctx context.Context, err error, write func() error) error {
	if full, releaseErr := a.Log.ReleaseReserve(ctx); !full || releaseErr != nil {
		return errors.Join(err, releaseErr)
	}
	if _, _, err = a.Log.Compact(ctx); err == nil {
		err = write()
	}
	if err != nil {
		return fmt.Errorf("%w: the log is at its quota, and its reserve has been released: first compact it on every control node, or with etcdctl if it is external (%v)", eventlog.ErrUnavailable, err)
	}
	return nil
}

// After a restore, the other nodes write back the erasures that they have seen. The restoring node looks for them every
// reeraseEvery, for reeraseFor.
const reeraseEvery, reeraseFor = time.Second, 10 * time.Minute

// eraseAgain erases the rooms that were erased after the restored backup was taken. It returns after those that this node knows
// of, and keeps looking for others in the background.
func (a *Admin) eraseAgain(ctx context.Context) {
	done := map[rotunda.RoomID]bool{}
	pass := func(ctx context.Context) {
		for id := range a.People.Erased() {
			if !done[id] && ctx.Err() == nil {
				done[id] = a.reerase(ctx, id)
			}
		}
	}
	pass(ctx)
	a.Tasks.Start(func(ctx context.Context) {
		for began := time.Now(); time.Since(began) < reeraseFor && wait.Sleep(ctx, reeraseEvery); {
			pass(ctx)
		}
	})
}

// reerase erases a room unless it is erased already, and reports whether the room needs no further attempt.
func (a *Admin) reerase(ctx context.Context, id rotunda.RoomID) bool {
	state, err := a.Control.Sync(ctx, id)
	if err == nil && !state.FullyErased() {
		if err = a.Control.Erase(ctx, id, room.Actor{System: true}); err == nil {
			a.Logger.Info("erased a room again, because the backup predates its erasure", "room", id)
		}
	}
	if errors.As(err, new(*control.Outside)) {
		return true // the nodes of its regions erase it; see control.Config.Erased
	}
	return err == nil || errors.Is(err, control.ErrUnknownRoom)
}
