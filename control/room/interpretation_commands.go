package room

import (
	"fmt"
	"slices"

	"rotunda"
	"rotunda/control/caption"
)

// AddLanguage adds an interpretation channel.
type AddLanguage struct{ Language string }

// RemoveLanguage removes an interpretation channel. Its interpreters become listeners.
type RemoveLanguage struct{ Language string }

// AssignInterpreter makes a user an interpreter of a channel. A user who is not on stage is also invited.
type AssignInterpreter struct {
	User     rotunda.UserID
	Language string
}

// RemoveInterpreter ends a user's assignment. The user becomes a listener, because they were not invited to the floor.
type RemoveInterpreter struct{ User rotunda.UserID }

func (AddLanguage) Name() string       { return "language_add" }
func (RemoveLanguage) Name() string    { return "language_remove" }
func (AssignInterpreter) Name() string { return "interpreter_assign" }
func (RemoveInterpreter) Name() string { return "interpreter_remove" }

func (AddLanguage) subject(*State, Actor) rotunda.UserID         { return "" }
func (RemoveLanguage) subject(*State, Actor) rotunda.UserID      { return "" }
func (c AssignInterpreter) subject(*State, Actor) rotunda.UserID { return c.User }
func (c RemoveInterpreter) subject(*State, Actor) rotunda.UserID { return c.User }

// languageTag returns the canonical form of a language tag in a command.
func languageTag(language string) (string, error) {
	tag, err := caption.ParseLanguage(language)
	if err != nil {
		return "", fmt.Errorf("language: %w: must be a language tag such as en or pt-BR", ErrInvalid)
	}
	return tag, nil
}

func (c AddLanguage) decide(d *draft) error {
	tag, err := languageTag(c.Language)
	switch {
	case err != nil, slices.Contains(d.Interpretation.Languages, tag):
		return err
	case len(d.Interpretation.Languages) >= LanguagesMax:
		return fmt.Errorf("a room can have at most %d interpretation channels: %w", LanguagesMax, ErrFull)
	}
	d.emit(EventLanguageAdded{Language: tag})
	return nil
}

func (c RemoveLanguage) decide(d *draft) error {
	tag, err := languageTag(c.Language)
	if err != nil || !slices.Contains(d.Interpretation.Languages, tag) {
		return err
	}
	for _, u := range d.interpretersOf(tag) {
		d.removeInterpreter(u)
	}
	d.emit(EventLanguageRemoved{Language: tag})
	return nil
}

func (c AssignInterpreter) decide(d *draft) error {
	tag, err := languageTag(c.Language)
	switch {
	case err != nil:
		return err
	case !slices.Contains(d.Interpretation.Languages, tag):
		return fmt.Errorf("the room has no channel for %s; add the language first: %w", tag, ErrConflict)
	case d.Moderates(c.User):
		return fmt.Errorf("a host or co-host cannot be an interpreter: %w", ErrConflict)
	case d.Interprets(c.User) == tag: // only the invitation may need to be repeated
	case len(d.interpretersOf(tag)) >= InterpretersMax:
		return fmt.Errorf("%s already has %d interpreters: %w", tag, InterpretersMax, ErrFull)
	default:
		d.emit(EventInterpreterAssigned{User: c.User, Name: d.stage[c.User].Name, Language: tag})
	}
	if d.Role(c.User).OnStage() {
		return nil
	}
	return Invite{User: c.User}.decide(d)
}

func (c RemoveInterpreter) decide(d *draft) error {
	d.removeInterpreter(c.User)
	return nil
}

// removeInterpreter ends u's assignment, cancels their invitation and takes them off the stage. It does nothing if u is
// not an interpreter.
func (d *draft) removeInterpreter(u rotunda.UserID) {
	language := d.Interprets(u)
	if language == "" {
		return
	}
	if d.invited[u].Open {
		d.emit(EventDeclined{User: u})
	}
	d.emit(EventInterpreterRemoved{User: u, Name: d.stage[u].Name, Language: language})
	if d.Role(u).OnStage() {
		d.emit(EventRole{User: u, Role: rotunda.Listener})
	}
}

// takeChannel mutes the partner of an interpreter who is about to unmute. This is how interpreters hand over.
func (d *draft) takeChannel(u rotunda.UserID) {
	for _, partner := range d.interpretersOf(d.Interprets(u)) {
		if !d.Muted(partner) {
			d.emitAsNode(EventMuted{User: partner})
		}
	}
}

func init() {
	declare[EventLanguageAdded]("language_added", public)
	declare[EventLanguageRemoved]("language_removed", public)
	declare[EventInterpreterAssigned]("interpreter_assigned", public)
	declare[EventInterpreterRemoved]("interpreter_removed", public|urgent)
}

// channel is the interpretation channel that an event concerns.
type channel struct {
	Language string `json:"language,omitempty"`
}

// channelChange is the addition or removal of a channel.
type channelChange struct {
	channel
	scope
}

func (c *channelChange) prepare(d *draft) { c.Confined = d.confined() }

func (c channelChange) set(s *State, h Header, on bool) {
	s.trackOwnerSettings(h.By, c.Confined, func(own *OwnerSettings) { own.Interpretation.setChannel(c.Language, on) })
	s.Interpretation.setChannel(c.Language, on)
}

// EventLanguageAdded adds an interpretation channel.
type EventLanguageAdded struct{ channelChange }

func (e EventLanguageAdded) apply(s *State, h Header) { e.set(s, h, true) }

// EventLanguageRemoved removes an interpretation channel.
type EventLanguageRemoved struct{ channelChange }

func (e EventLanguageRemoved) apply(s *State, h Header) { e.set(s, h, false) }

// EventInterpreterAssigned assigns a user to a channel.
type EventInterpreterAssigned struct {
	named
	channel
}

func (e EventInterpreterAssigned) apply(s *State, h Header) {
	s.assign(e.User, e.Language)
	s.endTurn(e.User, h.At)
	s.disown(e.User)
}

// EventInterpreterRemoved ends a user's assignment.
type EventInterpreterRemoved struct {
	named
	channel
}

func (e EventInterpreterRemoved) apply(s *State, _ Header) {
	s.assign(e.User, "")
	s.spend(e.User, rotunda.Speaker) // a bot that connects later must not claim the floor with its token
}
