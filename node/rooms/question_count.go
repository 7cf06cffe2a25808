package rooms

import "rotunda"

// SetQuestionCount sets this node's share of the number of unanswered questions that a room's followers receive. It has no effect
// unless this node serves the room.
func (rs *Rooms) SetQuestionCount(id rotunda.RoomID, n int) {
	if r := rs.peek(id); r != nil && r.present.questions.Swap(int64(n)) != int64(n) {
		r.present.dirty.Store(true)
	}
}
