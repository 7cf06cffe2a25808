package rooms

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/rooms/audience"
	"rotunda/node/rooms/presence"
)

var _ live.Presence = (*Rooms)(nil)

// Listeners returns the room's listener count across the mesh. ok is false if this node does not know it yet.
func (rs *Rooms) Listeners(id rotunda.RoomID) (n int, ok bool) {
	r := rs.lookup(id)
	if r == nil {
		return 0, false
	}
	sum, known := r.audience.Summary()
	return sum.Listeners, known
}

// Peak returns the highest listener count that this node has seen while it served the room.
func (rs *Rooms) Peak(id rotunda.RoomID) int {
	r := rs.peek(id)
	if r == nil {
		return 0
	}
	return r.audience.Peak()
}

// Joined returns how many of the current listeners and speakers arrived after the room's topic was last announced with room.Refresh.
func (rs *Rooms) Joined(id rotunda.RoomID) int {
	r := rs.peek(id)
	if r == nil {
		return 0
	}
	sum, _ := r.audience.Summary()
	return sum.Joined
}

// React counts a user's reaction. It does nothing if this node does not serve the room. The node always serves the room
// if the user follows its events or listens to it through this node.
func (rs *Rooms) React(id rotunda.RoomID, u rotunda.UserID, emoji string) {
	if r := rs.peek(id); r != nil {
		r.audience.React(u, emoji)
	}
}

// Attend registers a client that follows the room's events, until leave is called.
func (rs *Rooms) Attend(id rotunda.RoomID, who live.Attendee) (leave func()) {
	r := rs.hold(id)
	gone := r.audience.Attend(who)
	return func() {
		gone()
		rs.release(r)
	}
}

// Turnout returns the approximate listener count of each live room in the mesh.
func (rs *Rooms) Turnout() map[rotunda.RoomID]int { return rs.counts.Snapshot() }

// ExchangeListenerCounts exchanges listener counts with all nodes until ctx ends.
func (rs *Rooms) ExchangeListenerCounts(ctx context.Context) error {
	rs.counts.Exchange(ctx, rs.cfg.Mesh, rs.cfg.ListenerCountsKind, rs.audiences)
	return nil
}

// audiences returns the audience of each served room, and whether this node reports its listener count. A room's home does.
// Edges send no counts, so the standby reports in place of a home that is an edge.
func (rs *Rooms) audiences() map[*audience.Room]bool {
	edges := map[rotunda.NodeID]bool{}
	for _, m := range rs.cfg.Mesh.Members() {
		edges[m.ID] = m.Edge
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	all := make(map[*audience.Room]bool, len(rs.served))
	for id, r := range rs.served {
		reports, assigned := rs.homes[id]
		if assigned && !reports {
			s, _ := rs.cfg.Control.Directory.Room(id)
			reports = edges[s.Home]
		}
		all[r.audience] = reports
	}
	return all
}

// Follow calls fn with the room's current presence summary, and again with each new one.
func (rs *Rooms) Follow(ctx context.Context, id rotunda.RoomID, fn func(summary json.RawMessage) error) error {
	r := rs.hold(id)
	defer rs.release(r)
	return r.audience.Follow(ctx, fn)
}

// Changes calls fn with the room's current presence summary, and afterwards with only the fields that changed.
func (rs *Rooms) Changes(ctx context.Context, id rotunda.RoomID, fn func(change json.RawMessage) error) error {
	r := rs.hold(id)
	defer rs.release(r)
	return r.audience.Changes(ctx, fn)
}

// Since returns when a user's stay in the room began on this node.
func (rs *Rooms) Since(id rotunda.RoomID, user rotunda.UserID) time.Time {
	r := rs.peek(id)
	if r == nil {
		return time.Time{}
	}
	return r.audience.Since(user)
}

// Roster returns one page of the listeners in the whole mesh.
func (rs *Rooms) Roster(ctx context.Context, id rotunda.RoomID, q live.RosterQuery) (live.RosterPage, error) {
	r := rs.hold(id)
	defer rs.release(r)
	ctx, cancel := context.WithTimeout(ctx, cascade.AskFor)
	defer cancel()
	if _, err := r.current(ctx); err != nil {
		return live.RosterPage{}, err
	}
	return r.audience.Roster(ctx, q), nil
}

// Totals returns how many distinct users have attended a room and reacted in it. It waits briefly for the
// other nodes' latest tallies. The result is zero if this node does not serve the room.
func (rs *Rooms) Totals(id rotunda.RoomID) room.Totals {
	r := rs.peek(id)
	if r == nil {
		return room.Totals{}
	}
	return r.audience.FinalTotals(r.life)
}

// audienceTimeout is how long Audience waits for a room's first aggregate.
const audienceTimeout = 3 * time.Second

// Audience is the current audience of a live room in the whole mesh.
type Audience struct {
	Listeners, InLine, HLS int
	Peak                   int // since this node began to serve the room
	Totals                 room.Totals
}

// Audience returns a live room's audience. If this node does not serve the room, it does so for a short time.
func (rs *Rooms) Audience(ctx context.Context, id rotunda.RoomID) (Audience, error) {
	rs.KeepLoaded(id)
	r := rs.hold(id)
	defer rs.release(r)
	if _, err := r.current(ctx); err != nil {
		return Audience{}, err
	}
	joining, stop := context.WithTimeout(ctx, audienceTimeout)
	defer stop()
	r.audience.AwaitSummary(joining)
	totals := r.audience.FinalTotals(ctx)
	sum, known := r.audience.Summary()
	if !known {
		return Audience{}, fmt.Errorf("the room's home has not sent the listener count: %w", control.ErrUnavailable)
	}
	return Audience{Listeners: sum.Listeners, InLine: sum.InLine, HLS: sum.HLS, Peak: max(sum.Listeners, r.audience.Peak()), Totals: totals}, nil
}

// SetQuestionCount sets this node's share of the number of unanswered questions that a room's followers receive. It has no effect
// unless this node serves the room.
func (rs *Rooms) SetQuestionCount(id rotunda.RoomID, n int) {
	if r := rs.peek(id); r != nil {
		r.audience.SetQuestionCount(n)
	}
}

// SetCounts sets this node's part of named counts that a room's nodes sum up. It has no effect unless this node serves the room. The
// caller must not modify counts afterwards.
func (rs *Rooms) SetCounts(id rotunda.RoomID, counts map[string]int) {
	if r := rs.peek(id); r != nil {
		r.audience.SetCounts(counts)
	}
}

// Counts returns the sums of SetCounts over all nodes of a room. It is nil unless this node serves the room. The caller must not modify it.
func (rs *Rooms) Counts(id rotunda.RoomID) map[string]int {
	r := rs.peek(id)
	if r == nil {
		return nil
	}
	sum, _ := r.audience.Summary()
	return sum.Counts
}

// Presence returns the newest aggregate of a room that this node serves, or the zero value. The caller must not modify it.
func (rs *Rooms) Presence(id rotunda.RoomID) (sum presence.Summary) {
	if r := rs.peek(id); r != nil {
		sum, _ = r.audience.Summary()
	}
	return sum
}

// SetHLSListeners sets this node's share of the listeners who hear HLS segments, and so have no session.
func (r *Room) SetHLSListeners(n int) { r.audience.SetHLSListeners(n) }

// AddHLSPlayer counts the player at an address among those who have attended the room.
func (r *Room) AddHLSPlayer(address string) { r.audience.AddHLSPlayer(address) }

// ReactAnonymously counts the same reaction of n listeners.
func (r *Room) ReactAnonymously(emoji string, n int) { r.audience.AddReactions("", emoji, n) }

// SetAnonymousReactors records that at least n distinct listeners have reacted anonymously at this node.
func (r *Room) SetAnonymousReactors(n int) { r.audience.SetAnonymousReactors(n) }

// Sessions implements audience.Server. It reads the players without r.mu, because there can be thousands.
func (r *server) Sessions() (s audience.Sessions) {
	players := *r.receivers.players.load()
	s.Players = make([]audience.Player, len(players))
	for i, p := range players {
		holder := presence.Named{User: cmp.Or(p.user, p.bearer.user), Name: cmp.Or(p.name, p.bearer.name)}
		s.Players[i] = audience.Player{User: p.user, Holder: holder, Address: p.address, Bot: p.bot, Connected: p.connected()}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Readers, s.Speakers, s.PoorUplinks = r.copyReaders(), slices.Collect(maps.Keys(r.mics)), r.poorUplinks()
	for m := range r.suspended {
		s.Suspended = append(s.Suspended, m.user)
	}
	return s
}

// presentUsers returns the users who have a session of any kind on this node. The caller holds r.mu.
func (r *server) presentUsers() map[rotunda.UserID]bool {
	sessions := slices.AppendSeq(r.receivers.users(), maps.Keys(r.mics))
	for m := range r.suspended {
		sessions = append(sessions, m.user)
	}
	return r.audience.PresentUsers(sessions)
}
