package audience

import (
	"context"
	"iter"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// answer handles another node's query about the room: a page of local listeners, a search for given users, the
// tally of users, the waits, or a query for the server.
func (a *Room) answer(question []byte) []byte {
	if answer, ok := a.server.Answer(question); ok {
		return answer
	}
	if a.tally.merge(question) {
		return a.tally.current().Encode()
	}
	if a.lines.merge(question) {
		return a.lines.current().Encode()
	}
	q, err := presence.DecodeQuestion(question)
	if err != nil {
		return nil
	}
	if q.List == nil {
		return q.Find(a.cfg.Node, a.localUsers()).Encode()
	}
	listening := a.listening()
	all, _ := a.Summary()
	return q.List.Page(a.candidates(a.state.Load(), listening), q.List.Share(len(listening), max(all.Listeners, len(listening)))).Encode()
}

// listening lists the local users who receive audio or follow the events. A user may appear more than once.
func (a *Room) listening() []presence.Named {
	s := a.server.Sessions()
	a.mu.Lock()
	defer a.mu.Unlock()
	all := make([]presence.Named, 0, len(s.Players)+len(s.Readers)+len(a.followers))
	for _, p := range s.Players {
		all = append(all, p.Holder)
	}
	for _, r := range s.Readers {
		all = append(all, r.Named)
	}
	for f := range a.followers {
		all = append(all, presence.Named{User: f.User, Name: f.Name})
	}
	return all
}

// candidates are the listeners who may be named, with their current names.
func (a *Room) candidates(state *room.State, listening []presence.Named) iter.Seq[presence.Candidate] {
	return func(yield func(presence.Candidate) bool) {
		for _, p := range listening {
			said, _ := a.cfg.Profile(p.User)
			if p.User == "" || said.Hidden || state.Role(p.User).OnStage() || !a.listable(state, p.User) {
				continue
			}
			one := presence.Candidate{User: p.User, Name: p.Name, About: said.Bio}
			if said.Name != "" {
				one.Name = said.Name
			}
			if !yield(one) {
				return
			}
		}
	}
}

// listable reports whether u can connect, and is not kept out by a lock or a raid.
func (a *Room) listable(state *room.State, u rotunda.UserID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.unconnected.failing(u) && (a.stays[u].inside || !state.Locked() && !state.Raided())
}

// localUsers lists the users who have a session of any kind on this node.
func (a *Room) localUsers() iter.Seq[rotunda.UserID] {
	s := a.server.Sessions()
	users := slices.Concat(s.Speakers, s.Suspended)
	for _, p := range s.Players {
		users = append(users, p.User)
	}
	return maps.Keys(a.PresentUsers(users))
}

// Roster returns one page of the listeners in the whole mesh.
func (a *Room) Roster(ctx context.Context, q live.RosterQuery) live.RosterPage {
	list := presence.List{After: q.After, Search: q.Search, Limit: q.Limit}
	answer, complete := a.Query(ctx, list.Encode())
	page, err := presence.DecodePage(answer)
	if err != nil { // no answer, or a malformed one
		return live.RosterPage{}
	}
	out := live.RosterPage{More: page.More, Complete: complete}
	for _, p := range page.People {
		out.People = append(out.People, live.RosterPerson{User: p.User, Name: p.Name})
	}
	return out
}
