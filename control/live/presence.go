package live

import (
	"context"
	"encoding/json"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// Presence is the ephemeral side of the rooms: who is there and what they show, summed up over the mesh. None of it is in
// the log. Its methods may be called concurrently.
type Presence interface {
	// Listeners is how many listen to a live room in the whole mesh; ok is false where this node does not know, which it then may soon.
	Listeners(id rotunda.RoomID) (n int, ok bool)
	// Peak returns the highest listener count that this node has seen in a room, or 0.
	Peak(id rotunda.RoomID) int
	// Turnout is about how many listen to each live room of the mesh, some seconds ago, as far as this node has been told. Nobody changes it after.
	Turnout() map[rotunda.RoomID]int
	// Totals returns how many distinct users have attended the room and reacted in it, or zero if this node does not
	// know. It may wait briefly for other nodes.
	Totals(id rotunda.RoomID) room.Totals
	// Joined returns how many of the current listeners and speakers arrived after the room was last refreshed.
	Joined(id rotunda.RoomID) int
	// Follow calls fn with the room's newest summary, one JSON object, at once where there is one and then whenever it has
	// changed, a few times a second at most, until ctx ends or fn fails; it returns that error. What fn has not taken yet
	// when a newer one comes is skipped. The bytes are not changed after.
	Follow(ctx context.Context, id rotunda.RoomID, fn func(summary json.RawMessage) error) error
	// Changes is Follow for those who keep what they were told: the first summary is whole, of those after it come the fields that are others.
	// Counts alone come every two seconds at most.
	Changes(ctx context.Context, id rotunda.RoomID, fn func(change json.RawMessage) error) error
	// React counts a reaction.
	React(id rotunda.RoomID, user rotunda.UserID, emoji string)
	// Since is from when somebody has been here on this node without a break, be it outside the locked room: room.State.Admitted tells
	// who was in. Zero: is not here.
	Since(id rotunda.RoomID, user rotunda.UserID) time.Time
	// Roster is one page of the people who are in the room anywhere and may be named, but for those on stage. It may be a
	// second old. Errors are those of following the room.
	Roster(ctx context.Context, id rotunda.RoomID, q RosterQuery) (RosterPage, error)
	// Attend says that somebody follows the room's events at this node. leave, called once, says that they have stopped.
	Attend(id rotunda.RoomID, who Attendee) (leave func())
}

// Attendee is somebody who follows a room's events.
type Attendee struct {
	User rotunda.UserID
	Name string
	Bot  bool // the token has the claim "bot"

	GuestSince time.Time // see room.Actor
}

// RosterQuery selects the user whose ID is Search, and the users whose name or bio contains it in any letter case.
type RosterQuery struct {
	After  rotunda.UserID // empty: from the first
	Search string         // empty: everybody
	Limit  int            // the page may be shorter without being the last
}

// RosterPage is people by user id: all there are up to the last of them.
type RosterPage struct {
	People   []RosterPerson
	More     bool // there are others after the last
	Complete bool // every node has answered
}

// RosterPerson is somebody on it.
type RosterPerson struct {
	User rotunda.UserID
	Name string
}

// Reactions are the emoji that people may react with.
var Reactions = []string{"👏", "❤️", "😂", "😮", "👍", "👎", "🎉", "💯"}
