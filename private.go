package rotunda

import "strings"

// privateMark starts the ids of private rooms, after the prefix of a fence if there is one. Generated ids have no '-'. A node can
// therefore treat every such id alike for strangers, whether or not the room exists.
const privateMark = "pv-"

// Private reports whether the room is private. A room is private from its creation or never.
func (r RoomID) Private() bool {
	return strings.HasPrefix(strings.TrimPrefix(string(r), fencedPrefix), privateMark)
}

// PrivateID makes a private room's id of letters that name no other room.
func PrivateID(letters string) RoomID { return RoomID(privateMark + letters) }
