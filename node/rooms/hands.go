package rooms

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// lowerHands withdraws the requests and invitations of users who have left, if this node is the room's home.
func (r *server) lowerHands() {
	waiting, invited := r.waiting()
	if len(waiting) == 0 || !r.cfg.Control.Available() {
		return
	}
	a := &r.housekeeping
	a.searching.Store(true)
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer a.searching.Store(false)
		found, complete := r.find(ctx, waiting)
		for _, u := range a.lowered.Look(time.Now(), r.cfg.HandsEvery, waiting, found, complete, r.cfg.Mesh.Members()) {
			var cmd room.Command = room.Withdraw{User: u}
			if invited[u] {
				cmd = room.Decline{User: u}
			}
			if _, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, cmd); err != nil {
				r.cfg.Logger.Debug("cannot withdraw the request of a user who left", "room", r.id, "user", u, "error", err) // the next round tries again
				continue
			}
			r.cfg.Logger.Info("request or invitation withdrawn: the user has left", "room", r.id, "user", u, "command", cmd.Name())
		}
	})
}

// waiting lists the users who asked to speak or are invited, if this node is the room's home.
func (r *server) waiting() (all []presence.Raised, invited map[rotunda.UserID]bool) {
	r.mu.Lock()
	state := r.state
	r.mu.Unlock()
	if state == nil || state.Phase != room.Live || state.Home != r.cfg.Node {
		return nil, nil
	}
	for _, ask := range state.Queue() {
		all = append(all, presence.Raised{User: ask.User, At: ask.At})
	}
	invited = map[rotunda.UserID]bool{}
	for u, i := range state.Invitations() {
		if !slices.ContainsFunc(all, func(w presence.Raised) bool { return w.User == u }) { // for a user in both lists, the request is withdrawn first
			invited[u] = true
			all = append(all, presence.Raised{User: u, At: i.At})
		}
	}
	return all, invited
}

// find queries the mesh for the nodes of these users. complete is false if some nodes did not answer.
func (r *server) find(ctx context.Context, waiting []presence.Raised) (found map[rotunda.UserID]rotunda.NodeID, complete bool) {
	found, complete = map[rotunda.UserID]rotunda.NodeID{}, true
	for some := range slices.Chunk(waiting, presence.FindMax) {
		var users []rotunda.UserID
		for _, w := range some {
			users = append(users, w.User)
		}
		answer, all := r.query(ctx, presence.EncodeFind(users))
		where, err := presence.DecodeFound(answer)
		complete = complete && all && err == nil
		for i, node := range where {
			if i < len(users) {
				found[users[i]] = node
			}
		}
	}
	return found, complete
}
