package room

import (
	"cmp"

	"rotunda"
)

// Apply makes e part of the state. It never refuses: what is in the log has happened. An EventUnknown is counted and changes nothing else.
func (s *State) Apply(e Event) {
	s.Seq = e.Seq
	if e.Fact {
		s.adopt(e.ID)
	}
	if e.Team {
		put(&s.team, e.By, true)
	}
	switch {
	case e.Body == nil:
	case e.ChangesOnlyQueue() || s.Recording.Since.IsZero() && !e.Is[EventRecording](): // most events need no passes over the stage
		e.Body.apply(s, e.Header)
	default:
		before := s.currentRuns()
		e.Body.apply(s, e.Header)
		s.trackRuns(e, before)
	}
}

// enter puts a user on stage, muted, or gives them another role there. For the role of host, the caller must call promote next.
func (s *State) enter(h Header, e seat, id identity, role rotunda.Role) {
	request, _ := s.queue.get(e.User)
	s.answer(e.User, h.At)
	s.answered(e.User)
	v, known := s.voices[e.User]
	if !known {
		v = voice{epoch: s.epochFloor}
	}
	v.ssrc = cmp.Or(v.ssrc, e.SSRC)
	v.bot = v.bot || id.Bot || request.Bot
	v.network = cmp.Or(id.Network, request.Network, v.network)
	put(&s.voices, e.User, v)
	p, ok := s.stage[e.User]
	if !ok {
		p = Participant{User: e.User, Name: e.Name, Muted: true, SSRC: v.ssrc, Epoch: v.epoch, Since: h.At, Avatar: cmp.Or(id.Avatar, request.Avatar)}
		p.Exempt, p.Skeletons = s.exempted[e.User], skeletonsOf(e.Name)
		delete(s.exempted, e.User)
	}
	if role != rotunda.Host {
		p.Role, p.Appointed = role, 0
		if role == rotunda.Cohost {
			p.Appointed = h.Seq
		}
	}
	put(&s.stage, e.User, p)
	s.forgetVoices()
}

// leave takes u off the stage.
func (s *State) leave(h Header, u rotunda.UserID) {
	s.endTurn(u, h.At)
	s.disown(u)
	p, on := s.stage[u]
	if !on {
		return
	}
	delete(s.stage, u)
	editValue(s.voices, u, func(v *voice) { v.left, v.name = h.Seq, p.Name })
}

// change edits the participant u where there is one.
func (s *State) change(u rotunda.UserID, edit func(*Participant)) {
	if p, ok := s.stage[u]; ok {
		edit(&p)
		s.stage[u] = p
	}
}

// spend makes grants for u up to role count no more.
func (s *State) spend(u rotunda.UserID, role rotunda.Role) {
	before, known := s.spent[u]
	switch {
	case !known && len(s.spent) >= spentMax:
		s.spentAll = true
	case role.Rank() > before.Rank():
		put(&s.spent, u, role)
	}
}

// put is a map assignment that makes the map.
func put[K comparable, V any](m *map[K]V, k K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[k] = v
}

// first is the key that comes first in an order, of those that the order takes in; ok is false where it takes in none. Keys
// at the same place are told apart by themselves, so that all nodes find the same.
func first[V any](m map[rotunda.UserID]V, order func(rotunda.UserID, V) (place int64, in bool)) (u rotunda.UserID, ok bool) {
	var least int64
	for k, v := range m {
		if place, in := order(k, v); in && (!ok || place < least || place == least && k < u) {
			u, least, ok = k, place, true
		}
	}
	return u, ok
}
