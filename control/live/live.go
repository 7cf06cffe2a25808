// Package live defines what the public API needs from a node's live rooms beyond their state in the log: presence, replay of
// recent audio, and evacuation. Package node/rooms implements it and package control/api calls it, so neither imports the other.
package live

import (
	"errors"

	"rotunda"
	"rotunda/control/room"
)

// Errors with which a node refuses a session or a request for audio.
var (
	// ErrOverloaded means that this node accepts no more requests of this kind. Another node may.
	ErrOverloaded = errors.New("node full")
	// ErrNothingKept means that the requested audio does not exist.
	ErrNothingKept = errors.New("no audio is available")
	// ErrSocketLimit means that the node is full, and ErrSocketQuota that one user or address has too many sockets.
	ErrSocketLimit = errors.New("too many audio sockets")
	ErrSocketQuota = errors.New("too many audio sockets for this user or address")
)

// Departure specifies which clients of a room must move to the other side of a network partition.
type Departure struct {
	To        []rotunda.Member
	Listeners bool                    // whether all clients that are not on stage must move
	Stage     map[rotunda.UserID]bool // has a key for each user on stage; the value is true if the user must move
}

// View is a room as one reader sees it.
type View struct {
	room.View
	Listeners *int `json:"listeners,omitempty" example:"120" doc:"The number of listeners across the mesh, if known."`
}
