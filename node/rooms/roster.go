package rooms

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
	"rotunda/node/rooms/trace"
)

// answer handles another node's query about the room: a page of local listeners, a search for given users, the
// tally of users, or this node's part of a trace.
func (r *server) answer(question []byte) []byte {
	if _, err := trace.Asked(question); err == nil {
		return trace.Own(r.localTrace()).Encode()
	}
	if r.tally.merge(question) {
		return r.tally.current().Encode()
	}
	q, err := presence.DecodeQuestion(question)
	if err != nil {
		return nil
	}
	if q.List == nil {
		return q.Find(r.cfg.Node, r.localUsers()).Encode()
	}
	r.mu.Lock()
	state := r.state
	r.mu.Unlock()
	listening := r.listening()
	all, _, _ := r.present.newest()
	return q.List.Page(r.candidates(state, listening), q.List.Share(len(listening), max(all.Listeners, len(listening)))).Encode()
}

// listening lists the local users who receive audio or follow the events. A user may appear more than once.
func (r *server) listening() []presence.Named {
	var all []presence.Named
	for _, p := range *r.receivers.players.load() {
		all = append(all, presence.Named{User: cmp.Or(p.user, p.bearer.user), Name: cmp.Or(p.name, p.bearer.name)})
	}
	r.mu.Lock()
	for one := range r.readers {
		all = append(all, presence.Named{User: one.user, Name: one.name})
	}
	r.mu.Unlock()
	r.present.mu.Lock()
	defer r.present.mu.Unlock()
	all = slices.Grow(all, len(r.present.followers))
	for a := range r.present.followers {
		all = append(all, presence.Named{User: a.User, Name: a.Name})
	}
	return all
}

// candidates are the listeners who may be named, with their current names. A nil state means that the speakers are unknown.
func (r *server) candidates(state *room.State, listening []presence.Named) iter.Seq[presence.Candidate] {
	return func(yield func(presence.Candidate) bool) {
		for _, p := range listening {
			said, _ := r.cfg.Profile(p.User)
			if p.User == "" || said.Hidden || r.present.unconnected.failing(p.User) || state != nil && state.Role(p.User).OnStage() {
				continue
			}
			if state != nil && (state.Locked() || state.Raided()) && !r.present.inside(p.User) {
				continue // a lock or a raid keeps the user out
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

// localUsers lists the users who have a session of any kind on this node.
func (r *server) localUsers() iter.Seq[rotunda.UserID] {
	return func(yield func(rotunda.UserID) bool) {
		r.mu.Lock()
		here := r.presentUsers(r.receivers.users())
		r.mu.Unlock()
		for u := range here {
			if !yield(u) {
				return
			}
		}
	}
}

// query sends a query to all nodes that serve the room.
func (r *server) query(ctx context.Context, question []byte) (answer []byte, complete bool) {
	r.mu.Lock()
	sub := r.present.sub
	live := sub != nil && r.state.Phase == room.Live
	r.mu.Unlock()
	if !live {
		return nil, false // the tree of a scheduled room only counts the users who wait
	}
	return sub.Ask(ctx, question)
}

// Since returns when a user's stay in the room began on this node.
func (rs *Rooms) Since(id rotunda.RoomID, user rotunda.UserID) time.Time {
	r := rs.peek(id)
	if r == nil {
		return time.Time{}
	}
	return r.present.presentSince(user)
}

// Roster returns one page of the listeners in the whole mesh.
func (rs *Rooms) Roster(ctx context.Context, id rotunda.RoomID, q live.RosterQuery) (live.RosterPage, error) {
	r := rs.hold(id)
	defer rs.release(r)
	ctx, cancel := context.WithTimeout(ctx, cascade.AskFor)
	defer cancel()
	if _, err := r.current(ctx); err != nil {
		return live.RosterPage{}, err
	}
	list := presence.List{After: q.After, Search: q.Search, Limit: q.Limit}
	answer, complete := r.query(ctx, list.Encode())
	page, err := presence.DecodePage(answer)
	if err != nil { // no answer, or a malformed one
		return live.RosterPage{}, nil
	}
	out := live.RosterPage{More: page.More, Complete: complete}
	for _, p := range page.People {
		out.People = append(out.People, live.RosterPerson{User: p.User, Name: p.Name})
	}
	return out, nil
}
