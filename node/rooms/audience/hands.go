package audience

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// hands is the state of the search for queued users who have left. Tick owns it, except that the running search owns the field lowered.
type hands struct {
	nextCheck time.Time
	searching atomic.Bool
	lowered   presence.Hands
}

// lowerHands withdraws the requests and invitations of users who have left, if this node is the room's home.
func (a *Room) lowerHands(now time.Time) {
	h := &a.hands
	if h.nextCheck.IsZero() {
		h.nextCheck = now.Add(a.cfg.HandsEvery)
	}
	if now.Before(h.nextCheck) || h.searching.Load() {
		return
	}
	h.nextCheck = now.Add(a.cfg.HandsEvery)
	waiting, invited := a.waiting()
	if len(waiting) == 0 || !a.cfg.Control.Available() {
		return
	}
	a.start(&h.searching, func(ctx context.Context) {
		found, complete := a.find(ctx, waiting)
		for _, u := range h.lowered.Look(time.Now(), a.cfg.HandsEvery, waiting, found, complete, a.cfg.Mesh.Members()) {
			var cmd room.Command = room.Withdraw{User: u}
			if invited[u] {
				cmd = room.Decline{User: u}
			}
			if _, err := a.cfg.Control.Do(ctx, a.id, room.Actor{System: true}, cmd); err != nil {
				a.cfg.Logger.Debug("cannot withdraw the request of a user who left", "room", a.id, "user", u, "error", err) // the next round tries again
				continue
			}
			a.cfg.Logger.Info("request or invitation withdrawn: the user has left", "room", a.id, "user", u, "command", cmd.Name())
		}
	})
}

// waiting lists the users who asked to speak or are invited, if this node is the room's home.
func (a *Room) waiting() (all []presence.Raised, invited map[rotunda.UserID]bool) {
	state := a.state.Load()
	if state.Phase != room.Live || state.Home != a.cfg.Node {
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
func (a *Room) find(ctx context.Context, waiting []presence.Raised) (found map[rotunda.UserID]rotunda.NodeID, complete bool) {
	found, complete = map[rotunda.UserID]rotunda.NodeID{}, true
	for some := range slices.Chunk(waiting, presence.FindMax) {
		var users []rotunda.UserID
		for _, w := range some {
			users = append(users, w.User)
		}
		answer, all := a.Query(ctx, presence.EncodeFind(users))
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
