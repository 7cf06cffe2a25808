package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/etag"
)

// Consistency specifies how fresh a room's state must be for an operation. docs/reference/guarantees.md describes the
// result for clients.
type Consistency int

// The levels of consistency. Unless a level says otherwise, a request to a private room first reads the log.
const (
	// Local uses this node's state, once that includes the write that the request names in AfterHeader.
	Local Consistency = iota
	// Strict first reads the log, and fails if the log is unavailable.
	Strict
	// Preferred first reads the log, and continues without it if it is unavailable.
	Preferred
	// Urgent is for commands that only restrict users. For a host, co-host or manager, they do not wait for a read, even
	// in a private room. Authorization is checked again when the command is committed.
	Urgent
)

// AfterHeader carries the ETag of a room. The response then reflects that state or a newer one.
const AfterHeader = "Rotunda-After"

var afterParam = &huma.Param{
	Name: AfterHeader, In: "header", Description: "The ETag of an earlier response about this room. The request sees that state or a newer one.",
	Schema: &huma.Schema{Type: huma.TypeString}, Example: `"17"`,
}

const (
	// syncTimeout is how long a request waits for the log.
	syncTimeout = 2 * time.Second
	// outageSyncTimeout applies instead if the log does not accept writes. It may still answer reads, as when its disk is full.
	outageSyncTimeout = 500 * time.Millisecond
)

// synced is the result of sync in a request's context.
type synced struct{ err error }

type syncedKey struct{ room rotunda.RoomID }

// Sync brings a room and the mesh's bans and revocations up to date with the log. It records the result in the returned
// context, so that a request reads the log at most once. It returns the errors of control.Control.Sync.
func (a *Router) Sync(ctx context.Context, id rotunda.RoomID) (context.Context, error) {
	if result, ok := ctx.Value(syncedKey{id}).(synced); ok {
		return ctx, result.err
	}
	timeout := a.cfg.Control.Timeout(syncTimeout)
	if a.cfg.Control.ProbeError() != nil {
		timeout = outageSyncTimeout
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	users := make(chan error, 1)
	go func() { users <- a.syncBans(limited) }()
	_, err := a.cfg.Control.Sync(limited, id)
	if failed := <-users; failed != nil && (err == nil || errors.Is(err, control.ErrUnknownRoom)) {
		err = fmt.Errorf("%w: %v", control.ErrUnavailable, failed)
	}
	return context.WithValue(ctx, syncedKey{id}, synced{err}), err
}

// syncBans brings the mesh's bans and revocations, and the hosts' bans from all of their rooms, up to date with the log.
func (a *Router) syncBans(ctx context.Context) error {
	if err := a.cfg.People.Sync(ctx); err != nil {
		return err
	}
	for _, change := range a.cfg.People.RecentHostBans() {
		if err := a.cfg.Control.SyncBarred(ctx, change.Room, change.Seq); err != nil {
			return err
		}
	}
	return nil
}

// noteHostBans records a change of a host-wide ban in the user stream, where syncBans reads it. If that fails, the ban still
// reaches every node through the directory.
func (a *Router) noteHostBans(ctx context.Context, cmd room.Command, before, after *room.State) {
	switch c := cmd.(type) {
	case room.Remove:
		if !c.Everywhere {
			return
		}
	case room.Unban:
		if len(before.Summary().Barred) == 0 {
			return
		}
	default:
		return
	}
	if !a.cfg.Control.Available() {
		return
	}
	if err := a.cfg.People.NoteHostBans(ctx, after.ID, after.Seq); err != nil {
		a.cfg.Logger.Warn("cannot note a host's ban in the user stream", "room", after.ID, "error", err)
	}
}

// awaitOwnWrites returns when this node's state of a room includes the ETag that a request presents, in AfterHeader or in
// If-None-Match.
func (a *Router) awaitOwnWrites(r *http.Request, id rotunda.RoomID) error {
	seq, _ := etag.Seq(r.Header.Get("If-None-Match")) // other resources of a room have other tags
	if tag := r.Header.Get(AfterHeader); tag != "" {
		var ok bool
		if seq, ok = etag.Seq(tag); !ok {
			return fmt.Errorf("%s: %w: must be the ETag of a room, such as \"17\"", AfterHeader, room.ErrInvalid)
		}
	}
	if seq == 0 {
		return nil
	}
	if _, err := a.stateAfter(r.Context(), id, seq); errors.Is(err, control.ErrUnavailable) {
		return err
	}
	return nil // the handler reports other errors itself
}

// stateAfter returns a state of a room that is at least as new as seq, or the newest one if the log ends earlier.
func (a *Router) stateAfter(ctx context.Context, id rotunda.RoomID, seq uint64) (*room.State, error) {
	s, err := a.cfg.Control.Get(ctx, id)
	if err != nil || s.Seq >= seq {
		return s, err
	}
	return a.cfg.Control.Sync(ctx, id)
}
