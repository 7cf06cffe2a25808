package room

import (
	"cmp"
	"fmt"
	"iter"
	"time"

	"rotunda"
)

// BansListedMax is the number of bans that a view lists, newest first. The reader's own ban is listed in addition.
const BansListedMax = 200

// removals holds the latest removal of each user. Like a speakerQueue, it is cheap to copy and to change. The zero value is empty.
type removals struct {
	users *tree[removedUser] // all, by user
	bans  *tree[removedUser] // newest first
	kicks *tree[removedUser] // the removals without a ban, oldest first
	bars  *tree[removedUser] // the bans from all rooms of a host, by user
}

type removedUser struct {
	User rotunda.UserID
	Removal
}

func (r removedUser) user() rotunda.UserID { return r.User }

func removedByUser(a, b *removedUser) int { return cmp.Compare(a.User, b.User) }

func removedOldestFirst(a, b *removedUser) int {
	return cmp.Or(cmp.Compare(a.At.UnixMilli(), b.At.UnixMilli()), removedByUser(a, b))
}

func removedNewestFirst(a, b *removedUser) int {
	return cmp.Or(cmp.Compare(b.At.UnixMilli(), a.At.UnixMilli()), removedByUser(a, b))
}

func newRemovals(byUser map[rotunda.UserID]Removal) (l removals) {
	for u, r := range byUser {
		l.put(u, r)
	}
	return l
}

func (l removals) find(u rotunda.UserID) *removedUser {
	found, _ := l.users.find(func(r *removedUser) int { return cmp.Compare(u, r.User) })
	return found
}

// of returns u's removal, or the zero value.
func (l removals) of(u rotunda.UserID) Removal {
	if found := l.find(u); found != nil {
		return found.Removal
	}
	return Removal{}
}

// put adds a removal, replacing any earlier one of the same user.
func (l *removals) put(u rotunda.UserID, r Removal) {
	l.drop(u)
	l.update(&removedUser{u, r}, (*tree[removedUser]).insert)
}

func (l *removals) drop(u rotunda.UserID) {
	if r := l.find(u); r != nil {
		l.update(r, (*tree[removedUser]).remove)
	}
}

// update applies a change to each tree in which r belongs.
func (l *removals) update(r *removedUser, change func(*tree[removedUser], *removedUser, func(a, b *removedUser) int) *tree[removedUser]) {
	l.users = change(l.users, r, removedByUser)
	if r.Ban {
		l.bans = change(l.bans, r, removedNewestFirst)
	} else {
		l.kicks = change(l.kicks, r, removedOldestFirst)
	}
	if r.Bar != "" {
		l.bars = change(l.bars, r, removedByUser)
	}
}

// byUser returns the removals as a map keyed by user, which is how snapshots store them.
func (l removals) byUser() (all map[rotunda.UserID]Removal) {
	for r := range l.users.all {
		put(&all, r.User, r.Removal)
	}
	return all
}

// Banned reports whether u is refused everything in this room.
func (s *State) Banned(u rotunda.UserID) bool { return s.removed.of(u).Ban }

// Removed returns the latest removal of u, with or without a ban.
func (s *State) Removed(u rotunda.UserID) (r Removal, ok bool) {
	if found := s.removed.find(u); found != nil {
		return found.Removal, true
	}
	return Removal{}, false
}

func (s *State) bans() int { return s.removed.bans.len() }

// BansAfter yields the bans as moderators see them, newest first. It begins after the ban of u at the given time, which need not exist.
// If u is empty, it yields all.
func (s *State) BansAfter(at time.Time, u rotunda.UserID) iter.Seq2[rotunda.UserID, ViewRemoval] {
	return func(yield func(rotunda.UserID, ViewRemoval) bool) {
		after := &removedUser{u, Removal{At: at}}
		for r := range s.removed.bans.all {
			if (u == "" || removedNewestFirst(after, r) < 0) && !yield(r.User, r.view(true, false)) {
				return
			}
		}
	}
}

func (r *removedUser) view(moderator, own bool) ViewRemoval {
	v := ViewRemoval{At: r.At, Ban: r.Ban}
	if moderator || own {
		v.Reason = r.Reason
	}
	if moderator {
		v.Name = r.Name
	}
	return v
}

// viewRemoved adds the removals that u may see.
func (s *State) viewRemoved(v *View, u rotunda.UserID) {
	moderates, listed := s.Moderates(u), 0
	seesAll := moderates || u == WebhookReader
	v.Removed = map[rotunda.UserID]ViewRemoval{}
	if seesAll {
		v.MoreBans = max(0, s.bans()-BansListedMax)
	}
	for r := range s.removed.kicks.all {
		v.Removed[r.User] = r.view(moderates, false)
	}
	for r := range s.removed.bans.all {
		if listed == BansListedMax {
			break
		}
		if seesAll || s.banIsPublic(r.User) {
			v.Removed[r.User] = r.view(moderates, false)
			listed++
		}
	}
	if r := s.removed.find(u); r != nil {
		v.Removed[u] = r.view(moderates, true)
	}
}

// Remove takes User off the stage, out of the queue and ends all their sessions; with Ban they are refused from then on.
// Everywhere, which only the host may say, bans them from all rooms of the host. A node, which acts for the operator, may
// remove the host too: the role passes on first, or the room ends.
type Remove struct {
	User       rotunda.UserID
	Called     string // what they are called, where the room does not know
	Ban        bool
	Everywhere bool // implies Ban
	Reason     string
}

func (Remove) Name() string { return "remove" }

func (c Remove) subject(*State, Actor) rotunda.UserID { return c.User }

func (Remove) operation() string { return "remove" }

func (c Remove) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	before := d.removed.of(c.User)
	e := EventRemoved{User: c.User, Name: d.called(c.User, c.Called), Ban: c.Ban || c.Everywhere, Bar: before.Bar, Reason: reason}
	if c.Everywhere && e.Bar == "" {
		e.Bar = d.Owner()
	}
	extends := e.Ban && (before.Confined && !d.actor.Confined || before.Temporary) && !d.Temporary(d.actor.User) // beyond this room
	switch {
	case c.User == "":
		return fmt.Errorf("user: %w: must not be empty", ErrInvalid)
	case c.User == d.actor.User, c.User == d.Host && !d.actor.System:
		return fmt.Errorf("%s: the target cannot be yourself or the host: %w", c.User, ErrConflict)
	case c.Everywhere && !d.actor.System && d.effective(d.actor) != rotunda.Host:
		return fmt.Errorf("only the host can ban a user from all of their rooms: %w", ErrForbidden)
	case before.Ban && e.Bar == before.Bar && !extends:
		return nil
	case e.Ban && !before.Ban && d.bans() >= BansMax:
		return fmt.Errorf("%d people are banned: %w", BansMax, ErrFull)
	case e.Bar != before.Bar && d.barred(c.User, e.Bar) > barsMax:
		return fmt.Errorf("%d people are banned from all rooms of the host: %w", len(d.bars()), ErrFull)
	}
	if c.User == d.Host {
		d.replaceHost()
		if d.Phase == Ended {
			return nil
		}
	}
	d.emit(e)
	if !before.Ban || extends {
		d.retireLinks(c.User, d.removed.of(c.User))
	}
	return nil
}

func init() {
	declare[EventRemoved]("removed", public|privateReason|privateName|urgent)
	declareRestriction[Remove]()
}

// EventRemoved takes a user out of the room, and may ban them.
type EventRemoved struct {
	named
	cause
	scope
	Ban     bool           `json:"ban,omitempty"`
	Bar     rotunda.UserID `json:"bar,omitempty"`     // the ban covers all rooms of this host
	Network string         `json:"network,omitempty"` // of an inherited ban
}

func (e *EventRemoved) prepare(d *draft) { e.Confined = d.confined() && e.Ban }

func (e EventRemoved) apply(s *State, h Header) {
	if e.User == s.Host {
		return // no log of ours says so; whatever another one says, the room has a host
	}
	network := cmp.Or(e.Network, s.networkOf(e.User))
	s.assign(e.User, "")
	s.leave(h, e.User)
	s.queue.drop(e.User)
	delete(s.invited, e.User)
	delete(s.exempted, e.User)
	s.spend(e.User, rotunda.Host)
	before := s.removed.of(e.User)
	s.removed.put(e.User, Removal{
		By: h.By, At: h.At, Ban: e.Ban || before.Ban, Bar: cmp.Or(e.Bar, before.Bar), Reason: e.Reason, Name: e.Name, Network: network,
		Confined:  e.Confined || before.Confined && !e.Ban,
		Temporary: s.Temporary(h.By) && e.Ban && !before.Ban,
		Skeletons: skeletonsOf(e.Name),
	})
	for oldest := range s.removed.kicks.all { // bans stay
		if s.removed.kicks.len() <= removalMax {
			break
		}
		s.removed.drop(oldest.User)
	}
}

func (e EventRemoved) hiddenFrom(s *State, reader rotunda.UserID) bool {
	return s.Banned(e.User) && !s.banIsPublic(e.User) && !s.seesListener(reader, e.User)
}

func (e EventRemoved) adopt(s *State, h Header) (Body, bool) {
	if e.User == "" || e.User == s.Host || e.User.Valid() != nil {
		return nil, false
	}
	r, removed := s.Removed(e.User)
	out := EventRemoved{named: e.named, Reason: e.Reason, Ban: e.Ban && (r.Ban || s.bans() < BansMax)}
	out.Confined = out.Ban && e.Confined
	if out.Ban && (r.Bar != "" || s.barred(e.User, e.Bar) <= barsMax) {
		out.Bar = cmp.Or(r.Bar, e.Bar)
	}
	known := removed && !r.At.Before(h.At) || r.Ban // removed since, or refused anyway
	return out, !known || out.Ban && (!r.Ban || r.Confined && !out.Confined) || out.Bar != r.Bar
}
