package rooms

import "rotunda"

// questionsKind is the reaction kind under which the presence aggregate carries the number of unanswered questions. Older nodes
// forward it, and hide it from clients because of its prefix.
const questionsKind = poorPrefix + "q"

// SetQuestionCount sets this node's share of the number of unanswered questions that a room's followers receive. It has no effect
// unless this node serves the room.
func (rs *Rooms) SetQuestionCount(id rotunda.RoomID, n int) {
	if r := rs.peek(id); r != nil && r.present.questions.Swap(int64(n)) != int64(n) {
		r.present.dirty.Store(true)
	}
}
