package room

import (
	"time"

	"rotunda"
)

// Actor is who gives a command, as the node that took it has checked.
type Actor struct {
	User rotunda.UserID
	Name string
	// Role is the most that the actor's token allows; NoRole: no limit.
	Role rotunda.Role
	// Grant says that the token names this room and Role: an operator's grant of that role, which counts once.
	Grant bool
	// Show is set if the actor is on the team of that show, which owns the room.
	Show rotunda.UserID `json:",omitempty"`
	// Barred says that the host of this room has banned the actor from all of their rooms (Summary.Barred).
	Barred bool
	// Bot is set if the actor's token has the claim "bot".
	Bot bool `json:",omitempty"`
	// GuestSince is when the actor's guest identity was created. It is zero if the actor is not a guest.
	GuestSince time.Time `json:",omitzero"`
	// Avatar is the path of the actor's picture. It is empty if they have none, and nil if that is unknown.
	Avatar *string `json:",omitempty"`
	// Network is a keyed hash of the actor's address that is comparable only within this room or its series. It is empty if unknown.
	Network string `json:",omitempty"`
	// System is the node itself, on nobody's behalf; User is empty then.
	System bool
	// Manager is set, together with System, for the room's back end. See [Manager].
	Manager bool `json:",omitempty"`
	// Confined is set if the actor uses a room token. Later occurrences of a recurring room do not inherit their changes.
	Confined bool `json:",omitempty"`
	// RecordingKeep is the retention period that the consent text states. The node that decides the command sets it.
	RecordingKeep time.Duration `json:"-"`
	// Token is set only at an edge, which must show it to a core node. Decisions do not depend on it.
	Token string `json:"-"`
}

// Command is something that a person or a node wants done. The structs of this package are the only commands.
type Command interface {
	// Name is the command's name in Permissions and the value of the label command of rotunda_command_seconds.
	Name() string
	// subject is the person whom the command is about; empty: the room.
	subject(*State, Actor) rotunda.UserID
	decide(*draft) error
}
