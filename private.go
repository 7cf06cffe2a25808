package rotunda

import "strings"

// privateMark is the prefix of a private room's ID. In a room that is restricted to regions, it follows fencedPrefix.
// Other generated IDs contain no '-', so the ID alone shows that a room is private. A node can therefore give
// unauthorized users the same response whether or not the room exists.
const privateMark = "pv-"

// Private reports whether the room is private. This is fixed when the room is created.
func (r RoomID) Private() bool {
	return strings.HasPrefix(strings.TrimPrefix(string(r), fencedPrefix), privateMark)
}

// PrivateID returns the ID of a private room. The caller must ensure that letters is unique among rooms.
func PrivateID(letters string) RoomID { return RoomID(privateMark + letters) }

// Confidential reports whether the room is private or restricted to regions. An edge gets such a room only while it serves it.
func (r RoomID) Confidential() bool { return r.Private() || r.Fenced() }
