package settings

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/lease"
	"rotunda/internal/wait"
	"rotunda/node/ops/join"
)

const (
	// lockKey is the row of the Lock in the table of join.Stream.
	lockKey = "lock"
	// LockRenewal is how often a command renews its Lock. A node that sees no renewal for LockTimeout treats the Lock as free, so no clocks
	// are compared. That time outlasts a restart of the node through which the command works.
	LockRenewal, LockTimeout = 5 * time.Second, 30 * time.Second
)

// Lock lets one command at a time take nodes out of service.
type Lock struct {
	ID     string         `json:"id"`               // random, and chosen by the command
	What   string         `json:"what"`             // the command, for other operators
	Via    rotunda.NodeID `json:"via,omitempty"`    // the node whose admin port it uses
	Urgent bool           `json:"urgent,omitempty"` // takes the lock from another command
}

// Lock takes or renews the lock, or releases it. It returns a refusal if another command holds it.
func (s *Service) Lock(ctx context.Context, want Lock, release bool) error {
	table := s.cfg.LockTable()
	if table == nil {
		return join.ErrStarting
	}
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	want.Via = s.id
	value, _ := json.Marshal(want) // strings always encode
	for {
		rows, err := table.Get(ctx, lockKey)
		if err != nil {
			s.lockSeen.Store(nil) // the holder may be unable to renew it
			return err
		}
		var held Lock
		if json.Unmarshal(rows[0].Value, &held) == nil && held.ID != want.ID && !want.Urgent && !s.abandoned(held, rows[0].Version) {
			return refusef("`rotunda %s` is running on %s", held.What, held.Via)
		}
		u := eventlog.Update{If: rows, Put: []eventlog.Row{{Key: lockKey, Value: value}}}
		if release {
			u = eventlog.Update{If: rows, Delete: []string{lockKey}}
		}
		err = table.Update(ctx, u)
		if !errors.Is(err, eventlog.ErrConflict) {
			return err
		}
	}
}

// abandoned reports whether the command that holds a lock has ended without releasing it.
func (s *Service) abandoned(held Lock, version int64) bool {
	seen := cmp.Or(s.lockSeen.Load(), &lease.Lease{}).Observe(time.Now(), held.Via, version)
	s.lockSeen.Store(&seen)
	return seen.Free(time.Now(), LockTimeout, s.Removed)
}

// cancelAbandonedRemovals clears Node.Leaving once no command and no drain continues the removal. It runs until ctx ends.
func (s *Service) cancelAbandonedRemovals(ctx context.Context) {
	own := Lock{ID: string(s.id), What: "remove"}
	for wait.Sleep(ctx, LockRenewal) {
		state := s.state.Load()
		if state == nil || s.table.Load() == nil || !slices.ContainsFunc(state.Nodes, s.stalledRemoval) || s.Lock(ctx, own, false) != nil {
			continue
		}
		_, err := s.update(ctx, func(next *State) (Change, error) {
			if n := find(next.Nodes, s.stalledRemoval); n != nil {
				return next.setLeaving(n.ID, false), nil
			}
			return Change{}, nil
		})
		if err = errors.Join(err, s.Lock(ctx, own, true)); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("cannot cancel an abandoned removal yet", "error", err)
		}
	}
}

// stalledRemoval reports whether a node is marked as leaving and is not draining.
func (s *Service) stalledRemoval(n Node) bool {
	return n.Leaving && !slices.ContainsFunc(s.cfg.Mesh.Members(), func(m rotunda.Member) bool { return m.ID == n.ID && m.State == rotunda.Draining })
}

// setLeaving begins or cancels the removal of a node.
func (s *State) setLeaving(id rotunda.NodeID, leaving bool) Change {
	n := find(s.Nodes, withID(id))
	if n == nil || n.Leaving == leaving {
		return Change{}
	}
	if n.Leaving = leaving; leaving {
		return Change{What: "begin to remove node " + string(id)}
	}
	return Change{What: "cancel the removal of node " + string(id)}
}
