package room

import (
	"cmp"

	"rotunda"
)

// NameOf returns the name of a user who is on stage, has asked to speak or was removed, and "" for any other user.
func (s *State) NameOf(u rotunda.UserID) string {
	request, _ := s.queue.get(u)
	return cmp.Or(s.stage[u].Name, request.Name, s.removed[u].Name)
}
