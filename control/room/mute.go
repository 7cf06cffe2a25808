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

func init() {
	declareRestriction[Mute](restriction{
		event: EventMuted, urgent: true,
		operation: func(c Command) string {
			if c.(Mute).Hold {
				return "silence"
			}
			return "mute"
		},
		applies: func(s *State, e Event, out *Event) bool {
			out.Hold = e.Hold && e.User != s.Host && s.SSRC(e.User) != 0 && !s.voices[e.User].silenced
			return out.Hold || !s.Muted(e.User)
		},
	})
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
		d.emit(Event{Type: EventMuted, User: c.User, Reason: reason})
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
	d.emit(Event{Type: EventUnmuted, User: c.User})
	return nil
}

func init() {
	declareRestriction[MuteAll](restriction{
		event: EventMutedAll, urgent: true,
		operation: func(Command) string { return "muteAll" },
		applies: func(s *State, e Event, out *Event) bool {
			for _, u := range e.Users {
				if !s.Muted(u) && !slices.Contains(out.Users, u) {
					out.Users = append(out.Users, u)
				}
			}
			return len(out.Users) > 0
		},
	})
}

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
		d.emit(Event{Type: EventMutedAll, Users: users})
	}
	return nil
}

// applyMicrophones applies an event that changes whether users are audible, or how loud they may be.
func (s *State) applyMicrophones(e Event) {
	switch e.Type {
	case EventMutedAll:
		for _, u := range e.Users {
			s.change(u, func(p *Participant) { p.Muted = true })
		}
	case EventUnsilenced:
		s.applyUnsilenced(e)
	case EventExempted, EventUnexempted:
		s.applyExemption(e.User, e.Type == EventExempted)
	default:
		s.change(e.User, func(p *Participant) { p.Muted = e.Type == EventMuted })
		if e.Hold && e.User != s.Host {
			s.setSilenced(e.User, true)
		}
	}
}
