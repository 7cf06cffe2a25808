package control

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

// The deletion of a user reaches a room as the command room.Forget. No index has all rooms in which a user spoke, so a node gives that
// command to the rooms that it has loaded, to those whose summary names the user, and to any other room before it is read. The pass
// over all rooms in retention.go finds the rest.

const (
	// deletionsEvery is how often a node looks for new deletions. Without one, it checks its rooms every retainEvery.
	deletionsEvery = 2 * time.Second
	// deletionRecentFor is how long after a deletion a node still searches the archive for the user's rooms.
	deletionRecentFor = 24 * time.Hour
)

// Deletions says which users have been deleted. It is implemented by people.Store.
type Deletions interface {
	// Forgotten returns when u was last deleted, and when any user was.
	Forgotten(u rotunda.UserID) (at, latest time.Time)
	// ForgottenSince returns the users who were deleted after a time.
	ForgottenSince(time.Time) map[rotunda.UserID]time.Time
}

// deletion implements Deletions.Forgotten, also if Config.Deletions is nil.
func (c *Control) deletion(u rotunda.UserID) (at, latest time.Time) {
	if c.cfg.Deletions == nil {
		return at, latest
	}
	return c.cfg.Deletions.Forgotten(u)
}

func (c *Control) deletedAt(u rotunda.UserID) time.Time {
	at, _ := c.deletion(u)
	return at
}

func (c *Control) pendingDeletions(s *room.State) []room.Forget {
	if _, latest := c.deletion(""); latest.Before(s.CreatedAt) || c.onEdge() {
		return nil
	}
	return s.PendingDeletions(c.deletedAt)
}

// NamesDeleted reports whether the state after a past change has the name or picture of a user who has been deleted since.
func (c *Control) NamesDeleted(change Change) bool {
	_, latest := c.deletion("")
	return !latest.Before(change.Event.At) && !latest.IsZero() && len(change.State.PendingDeletions(c.deletedAt)) > 0
}

// applyDeletions gives a room the commands of its pending deletions.
func (c *Control) applyDeletions(ctx context.Context, s *room.State) error {
	pending := c.pendingDeletions(s)
	if len(pending) == 0 || c.ProbeError() != nil {
		return nil
	}
	// The commands must not inherit the idempotency key, the precondition or the budget of a request.
	own, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	for _, cmd := range pending {
		cmd.KeepName = c.someNodeLacks(rotunda.CapabilityForget)
		if _, err := c.Do(own, s.ID, room.Actor{System: true}, cmd); err != nil {
			return err
		}
	}
	return nil
}

// someNodeLacks reports whether a live node has less than the given capability.
func (c *Control) someNodeLacks(needed rotunda.Capability) bool {
	return c.cfg.Neighbours != nil && needed.LackedBy(c.cfg.Neighbours.Members())
}

// currentForReader returns a room's state after its pending deletions. The reader of a live room never waits for them, and a failure does not
// prevent the read. In both cases, runDeletions applies them.
func (c *Control) currentForReader(ctx context.Context, f *follower) *room.State {
	s, _ := f.current()
	if s.Phase != room.Live && c.applyDeletions(ctx, s) == nil {
		s, _ = f.current()
	}
	return s
}

// ApplyDeletion applies the deletion of u to their rooms in the directory and to the loaded rooms, until ctx ends. The loaded rooms also forget
// those of u's shows that were deleted with u. The nodes do the rest in the background.
func (c *Control) ApplyDeletion(ctx context.Context, u rotunda.UserID, shows []rotunda.UserID) {
	var deletions []room.Forget
	for _, deleted := range append([]rotunda.UserID{u}, shows...) {
		deletions = append(deletions, room.Forget{User: deleted, DeletedAt: c.deletedAt(deleted)})
	}
	for s := range c.Loaded {
		if slices.ContainsFunc(deletions, s.Needs) {
			c.maintenance.applyTo(ctx, s.ID)
		}
	}
	for _, e := range c.Directory.RoomsWith(u) {
		if ctx.Err() == nil {
			c.maintenance.applyTo(ctx, e.ID)
		}
	}
}

// applyTo loads a room and applies its pending deletions. It reports whether it has succeeded.
func (m *maintenance) applyTo(ctx context.Context, id rotunda.RoomID) bool {
	f, err := m.followers.acquireSoon(ctx, id)
	if err == nil {
		s, _ := f.current()
		err = m.c.applyDeletions(ctx, s)
		m.followers.release(f)
	}
	m.report(ctx, jobstatus.UserRetention, id, err)
	return err == nil
}

func (m *maintenance) applyToLoaded(ctx context.Context) {
	for s := range m.c.Loaded {
		if len(m.c.pendingDeletions(s)) > 0 {
			m.applyTo(ctx, s.ID)
		}
	}
}

// applyToListed applies the deletions to this node's share of the rooms whose summary still has a deleted user's name or replay.
func (m *maintenance) applyToListed(ctx context.Context, rooms []*lobby.Entry) (ok bool) {
	ok = true
	for _, e := range rooms {
		deleted := func(u rotunda.UserID) bool { return !m.c.deletedAt(u).Before(e.CreatedAt) }
		named := (e.HostName != "" || e.State != room.Ended) && deleted(e.Host) || e.RecordingOwnerName != "" && deleted(e.RecordingOwner) ||
			e.ShowName != "" && deleted(e.Show)
		shared := e.Recorded && !e.RecordingPrivate && deleted(cmp.Or(e.RecordingOwner, e.Host))
		if (named || shared) && m.responsibleFor(e.ID) {
			ok = m.applyTo(ctx, e.ID) && ok
		}
	}
	return ok
}

// applyToArchived is applyToListed for the archived rooms under a prefix.
func (m *maintenance) applyToArchived(ctx context.Context, prefix string) bool {
	ok := true
	err := m.c.Directory.EachArchived(ctx, prefix, func(e *lobby.Entry) { ok = m.applyToListed(ctx, []*lobby.Entry{e}) && ok })
	return ok && err == nil
}

// runDeletions applies the deletions of users to rooms until ctx ends.
func (m *maintenance) runDeletions(ctx context.Context) error {
	var seen, checked time.Time
	var searched map[rotunda.UserID]time.Time // the recent deletions for which the archive has been searched
	return wait.Every(ctx, deletionsEvery, func() {
		_, latest := m.c.deletion("")
		now := m.cfg.Now()
		if latest.IsZero() || !m.c.Available() || latest.Equal(seen) && now.Sub(checked).Abs() < retainEvery {
			return
		}
		seen, checked = latest, now
		m.applyToLoaded(ctx)
		listed := m.c.Directory.List("")
		m.applyToListed(ctx, listed.Entries())
		searched = m.searchArchive(ctx, m.cfg.Deletions.ForgottenSince(now.Add(-deletionRecentFor)), searched)
	})
}

// searchArchive applies the recent deletions to archived rooms, except those in searched. It returns the deletions that are complete.
func (m *maintenance) searchArchive(ctx context.Context, recent, searched map[rotunda.UserID]time.Time) map[rotunda.UserID]time.Time {
	restricted := false // these rooms have no rows by user, so one scan serves all deletions
	for u, at := range recent {
		if at.Equal(searched[u]) {
			continue
		}
		if restricted = restricted || m.applyToArchived(ctx, lobby.RestrictedPrefix); !restricted {
			return searched
		}
		if !m.applyToArchived(ctx, lobby.UserPrefix(u)) {
			delete(recent, u)
		}
	}
	return recent
}
