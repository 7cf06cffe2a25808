package rooms

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/node/rooms/audience"
)

const (
	// housekeepingPause is the pause after a room's housekeeping, as a multiple of the time that it took. It limits the CPU
	// share of a large room's presence while users arrive.
	housekeepingPause = 50
	// stageEvery is how often a node compares its connected speakers with those that the log lists for it.
	stageEvery = time.Second
	// absentAfter is how long a speaker may have no session on this node before the node records them as absent in the
	// log. It is longer than a page reload takes.
	absentAfter = 5 * time.Second
	// lostJitter is the maximum random delay before a node reports a dead node to a room's log. All nodes of the room
	// notice the failure, and the delay usually lets one of them report it before the others try.
	lostJitter = 2 * time.Second
	// unknownNodeAfter is how long a node that the log names may be missing from the member list before it counts as
	// dead. The delay gives gossip time to spread the news of a node that has just joined.
	unknownNodeAfter = time.Minute
)

// housekeeping is the state of a room's periodic work. It is owned by the room's timer.
type housekeeping struct {
	stage       stageTracker
	nextCompare time.Time   // when to next compare the stage with the log
	release     func()      // drops the reference held while the log lists a speaker on this node; may be nil
	submitting  atomic.Bool // stage changes are being written to the log
}

// housekeep does the room's periodic work: it reports local presence to the mesh, and the speakers' presence to the
// log. It returns when to run again, or zero if the server has ended.
func (r *server) housekeep(now time.Time) time.Time {
	if r.life.Err() != nil {
		return time.Time{}
	}
	a := &r.housekeeping
	r.reportLoudness(now)
	r.audience.Tick(now)
	r.enforced.settle(now)
	for _, d := range *r.receivers.deliveries.Load() {
		d.rewind.expire(now, false)
	}
	if !now.Before(a.nextCompare) && r.cfg.Control.Available() && !a.submitting.Load() {
		a.nextCompare = now.Add(stageEvery)
		r.submitStage(r.stageCommands(now, &a.stage))
		switch {
		case a.stage.listed && a.release == nil:
			a.release = r.Retain()
		case !a.stage.listed && a.release != nil:
			a.release()
			a.release = nil
		}
	}
	return r.timer.onGrid(now.Add(min(max(audience.TickEvery, housekeepingPause*time.Since(now)), stageEvery)))
}

// submitStage writes stage changes to the log in the background.
func (r *server) submitStage(cmds []room.Command) {
	if len(cmds) == 0 {
		return
	}
	submitting := &r.housekeeping.submitting
	submitting.Store(true)
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer submitting.Store(false)
		for _, cmd := range cmds {
			_, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, cmd)
			if err != nil && ctx.Err() == nil && !errors.Is(err, control.ErrUnavailable) && !errors.Is(err, control.ErrUnknownOutcome) {
				r.cfg.Logger.Debug("cannot write stage presence to the log", "room", r.id, "command", cmd.Name(), "error", err)
			}
		}
	})
}

// stageTracker is the state kept between two comparisons of the stage with the log.
type stageTracker struct {
	absent map[rotunda.UserID]time.Time // when each absent speaker left this node
	dead   map[rotunda.NodeID]time.Time // when to report each dead node
	listed bool                         // the log lists a speaker on this node, or soon will
}

// stageCommands compares the log with what this node observes, and returns the commands that bring the log up to date.
// The commands record speakers who joined or left this node, report dead nodes, and name a better standby or home.
func (r *server) stageCommands(now time.Time, n *stageTracker) []room.Command {
	members := r.cfg.Mesh.Members()
	r.mu.Lock()
	defer r.mu.Unlock()
	n.listed = false
	if r.state == nil || r.state.Phase != room.Live && !r.state.Backstage() {
		return nil
	}
	var cmds []room.Command
	here, away := r.presentUsers(), map[rotunda.UserID]time.Time{}
	nodes, live := map[rotunda.NodeID]bool{}, r.state.Phase == room.Live
	if live {
		nodes[r.state.Home] = true
	}
	for _, at := range r.state.BotNodes() {
		nodes[at] = true
	}
	for _, p := range r.state.Stage() {
		if p.Live {
			nodes[p.Node] = true
		}
		for _, at := range p.Nodes {
			nodes[at] = true
		}
		known := slices.Contains(p.Nodes, r.cfg.Node)
		n.listed = n.listed || known || here[p.User]
		switch {
		case here[p.User] && !known:
			cmds = append(cmds, room.Present{User: p.User, Node: r.cfg.Node})
		case !here[p.User] && known:
			away[p.User] = n.absent[p.User]
			if away[p.User].IsZero() {
				away[p.User] = now
			}
			if now.Sub(away[p.User]) >= absentAfter {
				cmds = append(cmds, room.Absent{User: p.User, Node: r.cfg.Node})
			}
		}
	}
	if r.cfg.partition().Defers(now) {
		n.absent, n.dead = away, nil
		return cmds
	}
	if turn := r.state.Rotation; r.state.Home == r.cfg.Node && r.state.AwaitsTurnSpeaker() && now.Sub(turn.Began) >= absentAfter {
		cmds = append(cmds, room.Absent{User: turn.User, Node: r.cfg.Node}) // they left while they were in the queue
	}
	n.absent = away
	delete(nodes, r.cfg.Node)
	cmds = append(cmds, n.lostCommands(now, nodes, members)...)
	if cmd, needed := r.standbyCommand(members); needed && live {
		cmds = append(cmds, cmd)
	} else if live && r.yieldsForSpace(members) {
		cmds = append(cmds, room.HandOver{By: r.cfg.Node})
	}
	return cmds
}

// lostCommands returns the reports that are due about the dead ones among nodes, and schedules the later ones.
func (n *stageTracker) lostCommands(now time.Time, nodes map[rotunda.NodeID]bool, members []rotunda.Member) (cmds []room.Command) {
	dead := map[rotunda.NodeID]time.Time{}
	for id := range nodes {
		up, known := memberStatus(members, id)
		if up {
			continue
		}
		dead[id] = n.dead[id]
		if dead[id].IsZero() {
			dead[id] = now.Add(rand.N(lostJitter))
			if !known {
				dead[id] = dead[id].Add(unknownNodeAfter)
			}
		}
		if now.After(dead[id]) {
			cmds = append(cmds, room.Lost{Node: id})
			dead[id] = now.Add(lostJitter) // report the node again at that time if the log still lists it
		}
	}
	n.dead = dead
	return cmds
}

// memberStatus returns whether a node is up according to gossip, and whether gossip knows it.
func memberStatus(members []rotunda.Member, id rotunda.NodeID) (up, known bool) {
	for _, m := range members {
		if m.ID == id {
			return m.State.Up(), true
		}
	}
	return false, false
}
