package room

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"time"

	"rotunda"
)

// Lock lets nobody new in. Whoever is in the room stays, and may come back. Key is unguessable and stays among the nodes: Pass is made of it.
// Without one nobody can prove at another node that they were in.
type Lock struct{ Key string }

// Unlock lets people in again.
type Unlock struct{}

// Refresh tells everybody anew what the room is about.
type Refresh struct {
	Joined int // how many have come since the last time, as the node knows
}

// Refreshed is the latest Refresh.
type Refreshed struct {
	At     time.Time
	By     rotunda.UserID
	Joined int
}

func (Lock) Name() string    { return "lock" }
func (Unlock) Name() string  { return "unlock" }
func (Refresh) Name() string { return "refresh" }

func (Lock) subject(*State, Actor) rotunda.UserID    { return "" }
func (Unlock) subject(*State, Actor) rotunda.UserID  { return "" }
func (Refresh) subject(*State, Actor) rotunda.UserID { return "" }

// ErrLocked is the ErrForbidden of a room that lets nobody new in.
var ErrLocked = fmt.Errorf("the room is locked: %w", ErrForbidden)

// Locked reports whether the room lets nobody new in.
func (s *State) Locked() bool { return !s.LockedAt.IsZero() }

// Pass is what a node gives u of whom it knows that they were in the room when it was locked, for another node to let them in: theirs
// may die, or be emptied. It is worth nothing to others, nor after the next lock. "": there is none.
func (s *State) Pass(u rotunda.UserID) string { return passOf(s.lockKey, u) }

func passOf(key string, u rotunda.UserID) string {
	if key == "" || u == "" {
		return ""
	}
	m := hmac.New(sha256.New, []byte(key))
	m.Write([]byte(u))
	return base64.RawURLEncoding.EncodeToString(m.Sum(nil))
}

// Passes reports whether pass is u's. Who was removed since has none.
func (s *State) Passes(u rotunda.UserID, pass string) bool {
	own := s.Pass(u)
	return own != "" && hmac.Equal([]byte(own), []byte(pass)) && !s.removedSinceLocked(u)
}

func (s *State) removedSinceLocked(u rotunda.UserID) bool {
	return s.removed.of(u).At.After(s.LockedAt)
}

// Admitted says whether u may have a session of any kind: nil, ErrBanned, ErrEnded or ErrLocked. since is from when the
// caller knows that u has been in this room without a break; zero: u comes anew. A locked room admits who was in it when it
// was locked and not removed since, who had asked to speak by then, who is on stage or is invited, and nobody else: whoever asks
// from outside has knocked, and comes in when the host lets them. u is empty for somebody without a token.
func (s *State) Admitted(u rotunda.UserID, since time.Time) error {
	switch {
	case s.Banned(u):
		return &BanError{Reason: s.removed.of(u).Reason}
	case s.Phase == Ended:
		return ErrEnded
	case !s.Locked(), !since.IsZero() && !since.After(s.LockedAt) && !s.removedSinceLocked(u):
		return nil
	}
	if r, asked := s.queue.get(u); asked && !r.At.After(s.LockedAt) || s.Role(u).OnStage() || s.expects(u) || s.awaitsOwner(u) {
		return nil
	}
	return ErrLocked
}

// MayReact reports whether u may send reactions now.
func (s *State) MayReact(u rotunda.UserID) bool {
	if s.Phase != Live || s.Banned(u) {
		return false
	}
	switch s.Details.Policy.Reactions {
	case ReactStage:
		return s.Role(u).OnStage()
	case ReactNobody:
		return false
	}
	return true
}

func (Lock) operation() string { return "lock" }

func (c Lock) decide(d *draft) error {
	if !d.Locked() {
		d.emit(EventLocked(c))
	}
	return nil
}

func (Unlock) decide(d *draft) error {
	if d.Locked() {
		d.emit(EventUnlocked{})
	}
	return nil
}

func (c Refresh) decide(d *draft) error {
	switch {
	case c.Joined < 0:
		return fmt.Errorf("joined: %w: must not be negative", ErrInvalid)
	case d.Phase != Live:
		return ErrNotLive
	}
	d.emit(EventRefreshed(c))
	return nil
}

func init() {
	declare[EventLocked]("locked", public|urgent|recorded)
	declare[EventUnlocked]("unlocked", public|urgent|recorded)
	declare[EventRefreshed]("refreshed", public|recorded)
	declareRestriction[Lock]()
}

// EventLocked locks the room.
type EventLocked struct {
	Key string `json:"note,omitempty"`
}

func (e EventLocked) apply(s *State, h Header) { s.LockedAt, s.lockKey = h.At, e.Key }

func (e EventLocked) adopt(s *State, _ Header) (Body, bool) { return e, !s.Locked() }

// EventUnlocked unlocks the room.
type EventUnlocked struct{}

func (EventUnlocked) apply(s *State, h Header) {
	if s.Phase != Scheduled && s.Locked() {
		s.opened.unlock(lockPeriod{s.LockedAt, h.At, s.lockKey})
	}
	s.LockedAt, s.lockKey = time.Time{}, ""
}

// EventRefreshed announces the topic again.
type EventRefreshed struct {
	Joined int `json:"joined,omitempty"`
}

func (e EventRefreshed) apply(s *State, h Header) { s.Refreshed = Refreshed{h.At, h.By, e.Joined} }
