package audiosocket

import "github.com/coder/websocket"

// Reason says why a session ended. Replaced, Removed, Expired and RoomOver have the same values as in package whip.
type Reason string

// The reasons for which the owner of a session closes it.
const (
	RoomOver    Reason = "over"
	Draining    Reason = "draining"
	Unavailable Reason = "unavailable"
	Expired     Reason = "expired"
	Replaced    Reason = "replaced"
	Removed     Reason = "removed"
)

// The reasons for which a session ends by itself.
const (
	Stopped      Reason = "stopped"
	Disconnected Reason = "disconnected" // the client closed the socket, or the connection or the upgrade failed
	TooLarge     Reason = "too_large"
	Malformed    Reason = "malformed"
	QueueFull    Reason = "queue_full"
	TooSlow      Reason = "too_slow"
	Timeout      Reason = "timeout"
)

// closure describes how a Reason is reported to the client.
type closure struct {
	code    websocket.StatusCode
	retry   bool
	message string // used unless there is a more specific one
}

var closures = map[Reason]closure{
	Stopped:      {websocket.StatusNormalClosure, false, "the client sent stop"},
	RoomOver:     {websocket.StatusNormalClosure, false, "the room has ended"},
	Disconnected: {websocket.StatusGoingAway, true, "the connection was closed"},
	Draining:     {websocket.StatusGoingAway, true, "the node is shutting down; connect to another node"},
	TooLarge:     {websocket.StatusMessageTooBig, false, "a message exceeds 16 MiB; send the audio in smaller chunks"},
	Unavailable:  {websocket.StatusInternalError, true, "the node cannot serve the room; connect to another node"},
	Malformed:    {4000, false, "a message is invalid"},
	Expired:      {4001, false, "the token was revoked, or its user signed out or was banned"},
	Replaced:     {4002, false, "the same user opened another microphone"},
	Removed:      {4003, false, "the client was removed from the room"},
	QueueFull:    {4004, false, "the queue is full"},
	TooSlow:      {4005, true, "the client does not read its messages fast enough"},
	Timeout:      {4006, true, "the client does not answer pings; it must keep reading from the socket"},
}

// closureOf returns the closure for a reason. It treats an unknown reason like Unavailable.
func closureOf(reason Reason) closure {
	if c, ok := closures[reason]; ok {
		return c
	}
	return closures[Unavailable]
}
