package room

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"rotunda"
)

// forgottenMax is the number of deletions that a room remembers. It keeps the latest ones.
const forgottenMax = 500

// Forget applies the deletion of a user to a room. It removes their name and picture, takes them off the stage and out of the queue, withdraws
// their consent, and makes their recording private. A scheduled room of theirs is cancelled, and a live one passes to a successor or ends.
// What the user did after DeletedAt stays, because an account can sign in again.
type Forget struct {
	User      rotunda.UserID
	DeletedAt time.Time
	// KeepName postpones the removal of the name and picture, because some nodes do not know EventForgotten yet.
	KeepName bool
}

func (Forget) Name() string                           { return "forget" }
func (c Forget) subject(*State, Actor) rotunda.UserID { return c.User }

// forgotten records that a room has applied a deletion.
type forgotten struct {
	User      rotunda.UserID `json:"user"`
	DeletedAt time.Time      `json:"deletedAt"`
}

// ForgottenAt returns the time of the latest deletion of u that the room has applied, or zero.
func (s *State) ForgottenAt(u rotunda.UserID) time.Time {
	for _, f := range slices.Backward(s.forgotten) {
		if f.User == u {
			return f.DeletedAt
		}
	}
	return time.Time{}
}

// known visits each user of whom the state holds a name or a picture, and since when it does. A user may occur several times.
// If wanted is not empty, it leaves out the other users of the queue and the removals, which can be thousands.
func (s *State) known(wanted rotunda.UserID, visit func(u rotunda.UserID, since time.Time)) {
	for u := range s.voices {
		visit(u, s.knownSince(u))
	}
	for u := range s.bots {
		visit(u, s.knownSince(u))
	}
	if !s.Recording.Since.IsZero() {
		owner, _ := s.RecordingOwner()
		visit(owner, s.knownSince(owner))
	}
	if s.Show != "" {
		visit(s.Show, s.CreatedAt)
	}
	visitRemoved := func(u rotunda.UserID, r Removal) {
		if r.Name != "" || !r.At.Before(s.CreatedAt) { // an earlier occurrence may have removed the name of an inherited ban
			visit(u, r.At)
		}
	}
	if wanted == "" {
		for a := range s.queue.all() {
			visit(a.User, a.At)
		}
		for r := range s.removed.users.all {
			visitRemoved(r.User, r.Removal)
		}
	} else {
		if a, ok := s.queue.get(wanted); ok {
			visit(wanted, a.At)
		}
		if r, ok := s.Removed(wanted); ok {
			visitRemoved(wanted, r)
		}
	}
	for u, w := range s.warnings {
		visit(u, w.At)
	}
	for u, c := range s.agreed {
		visit(u, c.At)
	}
	for _, p := range s.pins {
		visit(p.User, p.At)
	}
	for _, r := range s.handoffs.Requests {
		visit(r.User, r.At)
	}
}

// knownSince returns when u came on stage. For any other user, it returns the earliest time at which the room can have known them.
func (s *State) knownSince(u rotunda.UserID) time.Time {
	if p, on := s.stage[u]; on {
		return p.Since
	}
	return s.CreatedAt
}

// PendingDeletions returns the commands for the deletions that the room has not applied yet, sorted by user. deletedAt returns when a user
// was last deleted, or zero.
func (s *State) PendingDeletions(deletedAt func(rotunda.UserID) time.Time) (pending []Forget) {
	var users map[rotunda.UserID]time.Time
	s.known("", func(u rotunda.UserID, since time.Time) {
		if at := deletedAt(u); s.deletionApplies(u, since, at) {
			put(&users, u, at)
		}
	})
	for _, u := range slices.Sorted(maps.Keys(users)) {
		pending = append(pending, Forget{User: u, DeletedAt: users[u]})
	}
	return pending
}

// Needs reports whether the room has not applied a deletion yet. Unlike PendingDeletions, it does not read the whole state.
func (s *State) Needs(c Forget) (needed bool) {
	s.known(c.User, func(u rotunda.UserID, since time.Time) {
		needed = needed || u == c.User && s.deletionApplies(u, since, c.DeletedAt)
	})
	return needed
}

// deletionApplies reports whether a deletion of u removes what the room has known since a time.
func (s *State) deletionApplies(u rotunda.UserID, since, deletedAt time.Time) bool {
	return !deletedAt.IsZero() && !deletedAt.Before(since) && deletedAt.After(s.ForgottenAt(u)) && s.Erased.At.IsZero()
}

// WithoutDeleted returns e without the names of users who have been deleted since.
func (e ViewEvent) WithoutDeleted(deletedAt func(rotunda.UserID) time.Time) ViewEvent {
	if !deletedAt(e.User).Before(e.At) {
		e.Name = ""
	}
	if !deletedAt(e.By).Before(e.At) {
		e.ByName = ""
	}
	return e
}

func (c Forget) decide(d *draft) error {
	u, earlier := c.User, func(t time.Time) bool { return !t.After(c.DeletedAt) }
	if !d.Needs(c) {
		return nil
	}
	if !c.KeepName { // first, so that the other events have no name
		d.emit(EventForgotten{User: u, DeletedAt: c.DeletedAt.UTC()})
	}
	if consent, ok := d.agreed[u]; ok && earlier(consent.At) {
		d.emit(EventRecordRefused{User: u})
	}
	if request, ok := d.queue.get(u); ok && earlier(request.At) {
		d.emit(EventWithdrawn{User: u})
	}
	if !earlier(d.knownSince(u)) {
		return nil
	}
	if d.Phase == Scheduled && u == cmp.Or(d.Show, d.Host) {
		if err := (SetRepeat{}).decide(d); err != nil {
			return err
		}
		d.emit(EventEnded{Reason: EndedHostRemoved})
	}
	if owner, _ := d.RecordingOwner(); owner == u && !d.Recording.Since.IsZero() && d.Recording.Edit.Access != AccessPrivate {
		edit := d.Recording.Edit
		edit.Access, edit.Shared = AccessPrivate, false
		d.emit(EventRecordEdited{Edit: edit})
	}
	if d.Phase == Live && u == d.Host {
		d.replaceHost()
	}
	if d.Phase != Ended && d.Role(u).OnStage() && u != d.Host { // LeaveShow replaces the host of a show's scheduled room
		d.emit(EventRole{User: u, Role: rotunda.Listener})
	}
	return nil
}

// editValue edits the value of a key, if the map has it.
func editValue[K comparable, V any](m map[K]V, key K, edit func(*V)) {
	if v, ok := m[key]; ok {
		edit(&v)
		m[key] = v
	}
}

func init() {
	declare[EventForgotten]("forgotten", public)
}

// EventForgotten removes a user's name and picture. TestForgetLeavesNoName fails if the state gets another place for them.
type EventForgotten struct {
	target
	DeletedAt time.Time `json:"until,omitzero"`
}

func (e EventForgotten) apply(s *State, _ Header) {
	u := e.User
	s.forgotten = append(slices.Clone(s.forgotten[max(0, len(s.forgotten)+1-forgottenMax):]), forgotten{u, e.DeletedAt})
	if p, on := s.stage[u]; on && !p.Since.After(e.DeletedAt) {
		p.Name, p.Skeletons = "", skeletonsOf("")
		p.Avatar = new("")
		s.stage[u] = p
	}
	if a, ok := s.queue.get(u); ok && !a.At.After(e.DeletedAt) {
		a.Name, a.Skeletons = "", skeletonsOf("")
		a.Avatar, a.Note = new(""), ""
		s.queue.put(a)
	}
	if r, ok := s.Removed(u); ok {
		r.Name, r.Skeletons = "", skeletonsOf("")
		s.removed.put(u, r)
	}
	editValue(s.voices, u, func(v *voice) { v.name = "" })
	editValue(s.bots, u, func(b *Bot) { b.Name = "" })
	editValue(s.warnings, u, func(w *Warning) { w.Name = "" })
	editValue(s.agreed, u, func(c *Consent) { c.Name = "" })
	for id, p := range s.pins {
		if p.User == u {
			editValue(s.pins, id, func(p *Pin) { p.Name = "" })
		}
	}
	s.handoffs.Requests = slices.Clone(s.handoffs.Requests)
	for i, r := range s.handoffs.Requests {
		if r.User == u {
			s.handoffs.Requests[i].Name = ""
		}
	}
	if s.Show == u {
		s.ShowName = ""
	}
	if s.Recording.Owner == u {
		s.Recording.OwnerName = ""
	}
}
