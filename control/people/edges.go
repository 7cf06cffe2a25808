package people

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/internal/instant"
)

// Refusals is the part of the state that an edge needs to check tokens, teams and nodes. It names no room, reason or operator.
type Refusals struct {
	Banned    map[rotunda.UserID]time.Time `json:"banned,omitempty"`
	Revoked   map[string]time.Time         `json:"revoked,omitempty"`
	SignedOut map[rotunda.UserID]time.Time `json:"signedOut,omitempty"`
	Deleted   map[rotunda.UserID]time.Time `json:"deleted,omitempty"`   // profiles
	Forgotten map[rotunda.UserID]time.Time `json:"forgotten,omitempty"` // users
	Nodes     map[rotunda.NodeID]time.Time `json:"nodes,omitempty"`
	Members   map[string]time.Time         `json:"members,omitempty"` // Member.Since by show/user/role

	SignOutsMoved    uint64    `json:"signOutsMoved,omitempty"`
	LastMovedSignOut time.Time `json:"lastMovedSignOut,omitzero"`
}

// RefusalChange turns one Refusals into another.
type RefusalChange struct {
	Reset   bool     `json:"reset,omitempty"` // the previous value was empty
	Added   Refusals `json:"added,omitzero"`
	Removed Refusals `json:"removed,omitzero"`
}

// RefusalsVersion returns a value that changes whenever Refusals or RevokedNodes may have.
func (s *Store) RefusalsVersion() (version [2]uint64) {
	s.stream.View(func(st *State) { version = [2]uint64{st.Facts, s.over.Facts} })
	return version
}

// Refusals returns a copy of the current refusals, including those that are not in the log yet.
func (s *Store) Refusals() Refusals {
	r := Refusals{
		Banned: map[rotunda.UserID]time.Time{}, Revoked: map[string]time.Time{}, SignedOut: map[rotunda.UserID]time.Time{},
		Deleted: map[rotunda.UserID]time.Time{}, Nodes: map[rotunda.NodeID]time.Time{}, Members: map[string]time.Time{},
	}
	s.stream.View(func(logged *State) {
		for _, st := range []*State{logged, s.over} {
			for u, b := range st.Banned {
				r.Banned[u] = b.At
			}
			maps.Copy(r.Revoked, st.Revoked)
			maps.Copy(r.SignedOut, st.SignedOut)
			maps.Copy(r.Nodes, st.RevokedNodes)
		}
		for _, deleted := range []map[rotunda.UserID]time.Time{logged.Forgotten, logged.Cleared} {
			for u := range deleted {
				r.Deleted[u] = logged.deletedAt(u)
			}
		}
		for show, t := range logged.Teams {
			for u, m := range t.Members {
				r.Members[string(show)+"/"+string(u)+"/"+string(m.Role)] = m.Since
			}
		}
		r.Forgotten = maps.Clone(logged.Forgotten)
		r.SignOutsMoved, r.LastMovedSignOut = logged.SignOutsMoved, logged.LastMovedSignOut
	})
	return r
}

// without returns the entries of a that b lacks or has with another value. It returns nil if there are none.
func without[K comparable](a, b map[K]time.Time) (rest map[K]time.Time) {
	for key, at := range a {
		if other, ok := b[key]; !ok || !other.Equal(at) {
			if rest == nil {
				rest = map[K]time.Time{}
			}
			rest[key] = at
		}
	}
	return rest
}

func (r Refusals) without(o Refusals) Refusals {
	return Refusals{
		Banned: without(r.Banned, o.Banned), Revoked: without(r.Revoked, o.Revoked), SignedOut: without(r.SignedOut, o.SignedOut),
		Deleted: without(r.Deleted, o.Deleted), Forgotten: without(r.Forgotten, o.Forgotten), Nodes: without(r.Nodes, o.Nodes),
		Members: without(r.Members, o.Members), SignOutsMoved: r.SignOutsMoved, LastMovedSignOut: r.LastMovedSignOut,
	}
}

func (r Refusals) empty() bool {
	return len(r.Banned)+len(r.Revoked)+len(r.SignedOut)+len(r.Deleted)+len(r.Forgotten)+len(r.Nodes)+len(r.Members) == 0
}

// Since returns the change from before to r, and whether there is any.
func (r Refusals) Since(before Refusals) (RefusalChange, bool) {
	c := RefusalChange{Added: r.without(before), Removed: before.without(r)}
	return c, !c.Added.empty() || !c.Removed.empty()
}

func applyChange[K comparable](m, removed, added map[K]time.Time) {
	for key := range removed {
		delete(m, key)
	}
	maps.Copy(m, added)
}

// ApplyRefusals applies a change from a core node to the Store of an edge, whose own stream stays empty.
func (s *Store) ApplyRefusals(c RefusalChange) {
	s.stream.Update(func(r *logstate.Replica[State]) {
		facts := r.State.Facts
		if c.Reset {
			r.State = NewState()
		}
		st := r.State
		for u := range c.Removed.Banned {
			delete(st.Banned, u)
		}
		for u, at := range c.Added.Banned {
			st.Banned[u] = Ban{At: at}
		}
		applyChange(st.Revoked, c.Removed.Revoked, c.Added.Revoked)
		applyChange(st.SignedOut, c.Removed.SignedOut, c.Added.SignedOut)
		applyChange(st.Cleared, c.Removed.Deleted, c.Added.Deleted)
		applyChange(st.Forgotten, c.Removed.Forgotten, c.Added.Forgotten)
		for _, at := range c.Added.Forgotten {
			st.LastForgotten = instant.Later(st.LastForgotten, at)
		}
		applyChange(st.RevokedNodes, c.Removed.Nodes, c.Added.Nodes)
		st.applyMembers(c.Removed.Members, c.Added.Members)
		st.Facts, st.SignOutsMoved, st.LastMovedSignOut = facts+1, c.Added.SignOutsMoved, c.Added.LastMovedSignOut
	})
	s.changed.addAll()
}

// applyMembers applies a change of Refusals.Members.
func (s *State) applyMembers(removed, added map[string]time.Time) {
	parse := func(key string) (show, u rotunda.UserID, role TeamRole) {
		parts := append(strings.Split(key, "/"), "", "")
		return rotunda.UserID(parts[0]), rotunda.UserID(parts[1]), TeamRole(parts[2])
	}
	for key := range removed {
		show, u, _ := parse(key)
		s.dropMember(show, u)
	}
	for key, since := range added {
		show, u, role := parse(key)
		s.setMember(show, u, Member{Role: role, Since: since})
	}
}

// RowsForEdge reads rows of the table for an edge, which may read only profiles, their deletions and sign-outs.
func (s *Store) RowsForEdge(ctx context.Context, keys []string) ([]eventlog.Row, error) {
	if slices.ContainsFunc(keys, func(key string) bool {
		return !strings.HasPrefix(key, profilePrefix) && !strings.HasPrefix(key, deletedPrefix) && !strings.HasPrefix(key, signOutPrefix)
	}) {
		return nil, fmt.Errorf("an edge cannot read these rows: %w", ErrInvalid)
	}
	return s.table.Get(ctx, keys...)
}

// RevokeNode excludes a node's ID from the mesh permanently. Errors: ErrInvalid, ErrFull, ErrUnavailable, ErrUnknownOutcome.
func (s *Store) RevokeNode(ctx context.Context, by rotunda.UserID, node rotunda.NodeID) error {
	if err := node.Valid(); err != nil {
		return fmt.Errorf("node: %w: %v", ErrInvalid, err)
	}
	_, err := s.write(ctx, FactNodeRevoked, func(st *State, now time.Time) (Fact, error) {
		if len(st.RevokedNodes) >= revokedMax {
			return Fact{}, fmt.Errorf("revoked nodes: %w", ErrFull)
		}
		return Fact{At: now, By: by, Node: node}, nil
	})
	return err
}

// RevokedNodes returns the nodes that RevokeNode has excluded, sorted by ID.
func (s *Store) RevokedNodes() (nodes []rotunda.NodeID) {
	s.stream.View(func(st *State) { nodes = slices.Collect(maps.Keys(st.RevokedNodes)) })
	slices.Sort(nodes)
	return nodes
}
