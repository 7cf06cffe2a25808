package rooms

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

const (
	// recomputeEvery is how often presence is recomputed even if no user has joined or left.
	recomputeEvery = 2 * time.Second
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

var _ live.Presence = (*Rooms)(nil)

// Listeners returns the room's listener count across the mesh. ok is false if this node does not know it yet.
func (rs *Rooms) Listeners(id rotunda.RoomID) (n int, ok bool) {
	r := rs.lookup(id)
	if r == nil {
		return 0, false
	}
	sum, b, _ := r.present.newest()
	return sum.Listeners, b != nil
}

// Peak returns the highest listener count that this node has seen while it served the room.
func (rs *Rooms) Peak(id rotunda.RoomID) int {
	r := rs.peek(id)
	if r == nil {
		return 0
	}
	return r.present.highest()
}

// Joined returns how many of the current listeners and speakers arrived after the room's topic was last announced with room.Refresh.
func (rs *Rooms) Joined(id rotunda.RoomID) int {
	r := rs.peek(id)
	if r == nil {
		return 0
	}
	sum, _, _ := r.present.newest()
	return sum.Joined
}

// Follow calls fn with the room's current presence summary, and again with each new one.
func (rs *Rooms) Follow(ctx context.Context, id rotunda.RoomID, fn func(summary json.RawMessage) error) error {
	r := rs.hold(id)
	defer rs.release(r)
	var last json.RawMessage
	for {
		_, b, changed := r.present.newest()
		if b != nil && string(b) != string(last) {
			last = b
			if err := fn(b); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// Changes calls fn with the room's current presence summary, and afterwards with only the fields that changed.
func (rs *Rooms) Changes(ctx context.Context, id rotunda.RoomID, fn func(change json.RawMessage) error) error {
	r := rs.hold(id)
	defer rs.release(r)
	var sent presenceView
	var at time.Time
	for {
		now, changed := r.present.currentView()
		change, counts := now.diff(sent)
		var due <-chan time.Time
		if wait := countsEvery - time.Since(at); counts && wait > 0 {
			due = time.After(wait)
		} else if change != nil {
			if err := fn(change); err != nil {
				return err
			}
			sent, at = now, time.Now()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-due:
		}
	}
}

// React counts a user's reaction. It does nothing if this node does not serve the room. The node always serves the room
// if the user follows its events or listens to it through this node.
func (rs *Rooms) React(id rotunda.RoomID, u rotunda.UserID, emoji string) {
	if r := rs.peek(id); r != nil {
		r.present.react(time.Now(), u, emoji)
		r.tally.react(u)
	}
}

// Attend registers a client that follows the room's events, until leave is called.
func (rs *Rooms) Attend(id rotunda.RoomID, who live.Attendee) (leave func()) {
	r := rs.hold(id)
	gone := r.present.attend(who)
	removeBot := r.addIfBot(who.Bot, who.User, who.Name)
	return func() {
		gone()
		removeBot()
		rs.release(r)
	}
}

// peek returns the server of a room that this node already serves, or nil.
func (rs *Rooms) peek(id rotunda.RoomID) *server {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.served[id]
}

// State returns the local state of a room that this node serves, or nil.
func (rs *Rooms) State(id rotunda.RoomID) *room.State {
	r := rs.peek(id)
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state
}

// housekeeping is the state of a room's periodic work. It is owned by the room's timer.
type housekeeping struct {
	stage          stageTracker
	nextCompare    time.Time // when to next compare the stage with the log
	nextRootCheck  time.Time // when to next check the root of a scheduled room's presence tree
	nextHandsCheck time.Time // when to next check for raised hands of users who have left
	lowered        presence.Hands
	release        func()      // drops the reference held while the log lists a speaker on this node; may be nil
	submitting     atomic.Bool // stage changes are being written to the log
	searching      atomic.Bool // a query for the users in the queue is running

	players    *[]*player // the players at the last report; server.mu guards this field and those below
	state      *room.State
	limited    []rotunda.SSRC
	nextReport time.Time // when the next report is due even without changes
}

// housekeep does the room's periodic work: it reports local presence to the mesh, and the speakers' presence to the
// log. It returns when to run again, or zero if the server has ended.
func (r *server) housekeep(now time.Time) time.Time {
	if r.life.Err() != nil {
		return time.Time{}
	}
	a := &r.housekeeping
	r.reviewRoot(now)
	r.report(now)
	r.syncBots(now)
	r.exchangeTally(now)
	r.enforced.settle(now)
	for _, d := range *r.receivers.deliveries.Load() {
		d.rewind.expire(now, false)
	}
	if !now.Before(a.nextCompare) && r.cfg.Control.Available() && !a.submitting.Load() {
		a.nextCompare = now.Add(stageEvery)
		r.submitStage(r.stageCommands(now, &a.stage))
		switch {
		case a.stage.listed && a.release == nil:
			a.release = r.retain()
		case !a.stage.listed && a.release != nil:
			a.release()
			a.release = nil
		}
	}
	if a.nextHandsCheck.IsZero() {
		a.nextHandsCheck = now.Add(r.cfg.HandsEvery)
	}
	if !now.Before(a.nextHandsCheck) && !a.searching.Load() {
		a.nextHandsCheck = now.Add(r.cfg.HandsEvery)
		r.lowerHands()
	}
	return onGrid(now.Add(min(max(reportEvery, housekeepingPause*time.Since(now)), stageEvery)))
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

// report sends this node's presence summary to the mesh if it has changed.
func (r *server) report(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == nil {
		return
	}
	a, list := &r.housekeeping, r.receivers.players.load()
	if limited := r.limitedSpeakers(now); !slices.Equal(limited, a.limited) {
		a.limited, a.nextReport = limited, now
	}
	if !r.present.dirty.Swap(false) && list == a.players && r.state == a.state && now.Before(a.nextReport) {
		return
	}
	a.players, a.state, a.nextReport = list, r.state, now.Add(recomputeEvery)
	players, counted := r.readingUsers()
	for _, p := range *list {
		players = append(players, cmp.Or(p.user, p.bearer.user))
	}
	onStage := func(u rotunda.UserID) bool { return u != "" && r.state.Role(u).OnStage() }
	connected, waiting := r.present.unconnected.update(now, *list)
	if waiting {
		r.present.dirty.Store(true) // recompute at the next report, to count players that connect meanwhile
	}
	connected = slices.DeleteFunc(append(connected, counted...), r.listedAsBot)
	if r.state.Phase == room.Live {
		r.tally.attend(connected)
		r.tally.attend(slices.Collect(maps.Keys(r.mics)))
	} else { // sessions that wait for the start are not listeners yet
		connected = slices.DeleteFunc(connected, func(u rotunda.UserID) bool { return !r.state.CanHear(u) })
	}
	guests := slices.DeleteFunc(connected, func(u rotunda.UserID) bool { return u == r.state.Host })
	unlisted := func(u rotunda.UserID) bool { return onStage(u) || r.listedAsBot(u) }
	if part, changed := r.present.update(now, guests, unlisted, r.inside(players), r.state.Refreshed.At, r.roomCounts(unlisted)); changed && r.present.sub != nil {
		r.present.sub.Report(part)
	}
	r.present.setNames(r.renamed())
}

// roomCounts returns the fields of this node's summary that roomPresence.update does not set. The caller holds r.mu.
func (r *server) roomCounts(unlisted func(rotunda.UserID) bool) presence.Summary {
	s := presence.Summary{Questions: int(r.present.questions.Load()), Counts: r.counts, PoorUplinks: r.poorUplinks(), Limited: r.housekeeping.limited}
	if r.state.Phase == room.Scheduled {
		s.Waiting = r.present.countFollowers(unlisted)
	}
	return s
}

// renamed returns the current names of the speakers and queued users who have changed their name since the log recorded
// it. profiles is a hash that changes whenever any speaker or queued user changes their avatar or bio. The caller holds
// r.mu.
func (r *server) renamed() (names map[rotunda.UserID]string, profiles uint32) {
	names = map[rotunda.UserID]string{}
	note := func(u rotunda.UserID, name string) {
		profile, _ := r.cfg.Profile(u)
		if profile.Name != "" && profile.Name != name {
			names[u] = profile.Name
		}
		if profile.Avatar != "" || profile.Bio != "" {
			h := fnv.New32a()
			h.Write([]byte(string(u) + " " + string(profile.Avatar) + " " + profile.Bio))
			profiles ^= h.Sum32()
		}
	}
	for _, p := range r.state.Stage() {
		note(p.User, p.Name)
	}
	for _, q := range r.state.Queue() {
		note(q.User, q.Name)
	}
	return names, profiles
}

// presentUsers returns the users who have a session of any kind on this node. The caller holds r.mu.
func (r *server) presentUsers(players []rotunda.UserID) map[rotunda.UserID]bool {
	sessions := slices.Clone(players)
	for u := range r.mics {
		sessions = append(sessions, u)
	}
	for m := range r.suspended {
		sessions = append(sessions, m.user)
	}
	return r.present.presentUsers(sessions)
}

// inside returns a map from each user on this node to whether that user counts as in the room. If the room is not live,
// no user does. If it is locked or raided, only users who are listening or would be admitted do; following the room's events is
// not enough. The caller holds r.mu.
func (r *server) inside(players []rotunda.UserID) map[rotunda.UserID]bool {
	here := r.presentUsers(players)
	switch {
	case r.state.Phase != room.Live:
		for u := range here {
			here[u] = false
		}
	case r.state.Locked() || r.state.Raided():
		guests := r.present.guestsSince()
		listening := map[rotunda.UserID]bool{}
		for _, u := range players {
			listening[u] = true
		}
		for u := range here {
			since := r.present.presentSince(u)
			here[u] = listening[u] || r.state.Admitted(u, since) == nil && r.state.CheckRaid(u, guests[u], since) == nil
		}
	}
	return here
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
	here, away, dead := r.presentUsers(r.receivers.users()), map[rotunda.UserID]time.Time{}, map[rotunda.NodeID]time.Time{}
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
	for id := range nodes {
		up, known := memberStatus(members, id)
		if id == r.cfg.Node || up {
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
	n.absent, n.dead = away, dead
	if cmd, needed := r.standbyCommand(members); needed && live {
		cmds = append(cmds, cmd)
	} else if live && r.yieldsForSpace(members) {
		cmds = append(cmds, room.HandOver{By: r.cfg.Node})
	}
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
