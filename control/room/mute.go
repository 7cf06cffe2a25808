package room

import (
	"fmt"
	"maps"
	"slices"

	"rotunda"
)

// Mute shuts User's microphone.
type Mute struct {
	User   rotunda.UserID
	Reason string
	Hold   bool `json:",omitempty"` // also silence the user: they cannot unmute until Unsilence
}

// Unmute opens User's microphone: nobody's but the actor's own.
type Unmute struct {
	User  rotunda.UserID
	IfSeq uint64 // if not 0, the command fails with ErrChanged unless this is the room's sequence number
}

// MuteAll shuts the microphones of everybody of a lower role than the actor's.
type MuteAll struct{}

func (Mute) Name() string    { return "mute" }
func (Unmute) Name() string  { return "unmute" }
func (MuteAll) Name() string { return "mute_all" }

func (c Mute) subject(*State, Actor) rotunda.UserID   { return c.User }
func (c Unmute) subject(*State, Actor) rotunda.UserID { return c.User }
func (MuteAll) subject(*State, Actor) rotunda.UserID  { return "" }

// ErrChanged is the ErrConflict of a conditional command whose room has changed.
var ErrChanged = fmt.Errorf("the room has changed: %w", ErrConflict)

func (c Mute) operation() string {
	if c.Hold {
		return "silence"
	}
	return "mute"
}

func (c Mute) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	if c.Hold {
		return d.silence(c.User, reason)
	}
	p, ok := d.stage[c.User]
	if !ok {
		return fmt.Errorf("%s is not on stage: %w", c.User, ErrConflict)
	}
	if !p.Muted {
		d.emit(EventMuted{User: c.User, Reason: reason})
	}
	return nil
}

func (c Unmute) decide(d *draft) error {
	p, ok := d.stage[c.User]
	switch {
	case !ok:
		return fmt.Errorf("%s is not on stage: %w", c.User, ErrConflict)
	case !d.effective(d.actor).OnStage():
		return fmt.Errorf("the token is limited to the role listener: %w", ErrForbidden)
	case d.Silenced(c.User):
		return ErrSilenced
	case !p.Muted:
		return nil
	case c.IfSeq != 0 && c.IfSeq != d.Seq:
		return ErrChanged
	}
	if d.Interprets(c.User) != "" {
		d.takeChannel(c.User)
	} else if err := d.takeFloor(c.User); err != nil {
		return err
	}
	d.emit(EventUnmuted{User: c.User})
	return nil
}

func (MuteAll) operation() string { return "muteAll" }

func (MuteAll) decide(d *draft) error {
	mine := d.effective(d.actor).Rank()
	if d.actor.System {
		mine = rotunda.Host.Rank() + 1
	}
	var users []rotunda.UserID
	for _, u := range slices.Sorted(maps.Keys(d.stage)) {
		if p := d.stage[u]; d.onFloor(p) && p.Role.Rank() < mine {
			users = append(users, u)
		}
	}
	if len(users) > 0 {
		d.emit(EventMutedAll{Users: users})
	}
	return nil
}

func init() {
	declare[EventMuted]("muted", public|privateReason|urgent)
	declare[EventUnmuted]("unmuted", public|urgent)
	declare[EventMutedAll]("muted_all", public|urgent)
	declareRestriction[Mute]()
	declareRestriction[MuteAll]()
}

// EventMuted mutes a user.
type EventMuted struct {
	affected
	cause
	Hold bool `json:"hold,omitempty"` // it also silences the user
}

func (e EventMuted) apply(s *State, _ Header) {
	s.setMuted(e.User, true)
	if e.Hold && e.User != s.Host {
		s.setSilenced(e.User, true)
	}
}

func (e EventMuted) adopt(s *State, _ Header) (Body, bool) {
	e.Hold = e.Hold && e.User != s.Host && s.SSRC(e.User) != 0 && !s.voices[e.User].silenced
	return e, e.Hold || !s.Muted(e.User)
}

// EventUnmuted unmutes a user.
type EventUnmuted struct{ target }

func (e EventUnmuted) apply(s *State, _ Header) { s.setMuted(e.User, false) }

// EventMutedAll mutes several users.
type EventMutedAll struct {
	Users []rotunda.UserID `json:"users,omitempty"`
}

func (e EventMutedAll) apply(s *State, _ Header) {
	for _, u := range e.Users {
		s.setMuted(u, true)
	}
}

func (e EventMutedAll) adopt(s *State, _ Header) (Body, bool) {
	var open []rotunda.UserID
	for _, u := range e.Users {
		if !s.Muted(u) && !slices.Contains(open, u) {
			open = append(open, u)
		}
	}
	return EventMutedAll{open}, len(open) > 0
}

func (s *State) setMuted(u rotunda.UserID, on bool) {
	s.change(u, func(p *Participant) { p.Muted = on })
}
