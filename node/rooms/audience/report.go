package audience

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/room"
	"rotunda/node/rooms/presence"
)

// recomputeEvery is how often presence is recomputed even if no user has joined or left.
const recomputeEvery = 2 * time.Second

// SetQuestionCount sets this node's share of the number of unanswered questions.
func (a *Room) SetQuestionCount(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n != a.questions {
		a.questions = n
		a.dirty.Store(true)
	}
}

// SetHLSListeners sets this node's share of the listeners who hear HLS segments.
func (a *Room) SetHLSListeners(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n != a.hls {
		a.hls = n
		a.dirty.Store(true)
	}
}

// SetCounts sets this node's part of named counts that the room's nodes sum up. The caller must not modify counts afterwards.
func (a *Room) SetCounts(counts map[string]int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !maps.Equal(counts, a.counts) {
		a.counts = counts
		a.dirty.Store(true)
	}
}

// SetLoud sets this node's speakers who are too loud, and those of them who have sent a blast. Both lists are sorted.
func (a *Room) SetLoud(loud, blasting []rotunda.SSRC) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Equal(loud, a.loud) || !slices.Equal(blasting, a.blasting) {
		a.loud, a.blasting = loud, blasting
		a.dirty.Store(true)
	}
}

// report sends this node's presence summary to the mesh if it has changed. It clears dirty before it reads anything, so a
// concurrent change causes another report.
func (a *Room) report(now time.Time) {
	if !a.dirty.Swap(false) && now.Before(a.nextReport) {
		return
	}
	a.nextReport = now.Add(recomputeEvery)
	own, attending := a.summarize(now, a.server.Sessions())
	own.InLine, own.WaitChanges = a.lines.report()
	a.tally.attend(attending)
	a.tree.report(own.Encode())
	a.setNames(a.renamed(a.state.Load()))
}

// summarize updates the stays. It returns this node's part of the aggregate, and the users to add to the tally.
func (a *Room) summarize(now time.Time, s Sessions) (own presence.Summary, attending []rotunda.UserID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// The state is read under a.mu, so it is not older than any follower. An older state could let a user into a locked room.
	state := a.state.Load()
	// A user whom the log lists as a bot is no listener, even in a session that is not a bot's.
	bot := func(u rotunda.UserID) bool { _, listed := state.Bot(u); return listed }
	unlisted := func(u rotunda.UserID) bool { return u != "" && (u == state.Host || state.Role(u).OnStage()) || bot(u) }

	connected, waiting := a.unconnected.update(now, s.Players)
	for _, r := range s.Readers {
		if r.Counted {
			connected = append(connected, r.User)
		}
	}
	connected = slices.DeleteFunc(connected, bot)
	if state.Phase == room.Live {
		attending = slices.Concat(connected, s.Speakers, a.playersWithoutUser(s.Players, bot))
	} else { // sessions that wait for the start are not listeners yet
		connected = slices.DeleteFunc(connected, func(u rotunda.UserID) bool { return !state.CanHear(u) })
	}
	connected = slices.DeleteFunc(connected, func(u rotunda.UserID) bool { return u == state.Host })
	a.updateStays(now, a.inside(state, s), state.Refreshed.At)

	recent := a.recent(now)
	own = presence.Summary{
		Joined: a.newcomers(connected), Roster: a.sample(s, unlisted), Reactions: recent.Reactions, Reactors: recent.Reactors,
		Questions: a.questions, Counts: a.counts, PoorUplinks: s.PoorUplinks, Limited: a.blasting, Loud: a.loud,
	}
	own.Listeners, own.HLS = presence.Distinct(slices.DeleteFunc(connected, unlisted))+a.hls, a.hls
	if state.Phase == room.Scheduled {
		own.Waiting = a.countFollowers(unlisted)
	}
	a.peak.raise(own.Listeners)          // the room may end before the next aggregate arrives
	if waiting || len(a.reactions) > 0 { // report again until the players connect and the reactions expire
		a.dirty.Store(true)
	}
	return own, attending
}

// countFollowers returns the number of users who follow the room's events on this node, without bots and unlisted users.
// The caller holds a.mu.
func (a *Room) countFollowers(unlisted func(rotunda.UserID) bool) int {
	var users []rotunda.UserID
	for f := range a.followers {
		if !f.Bot && !unlisted(f.User) {
			users = append(users, f.User)
		}
	}
	return presence.Distinct(users)
}

// newcomers counts the connected users who arrived after the room was last refreshed. Users who have left, or who only
// follow the room's events, do not count. The caller holds a.mu.
func (a *Room) newcomers(connected []rotunda.UserID) int {
	return presence.Distinct(slices.DeleteFunc(slices.Clone(connected), func(u rotunda.UserID) bool {
		s := a.stays[u]
		return !s.inside || s.greeted
	}))
}

// sample returns a sample of the users who add to the listener count and may be listed. The caller holds a.mu.
func (a *Room) sample(s Sessions, unlisted func(rotunda.UserID) bool) []presence.Person {
	var sample presence.Sampler
	offer := func(who presence.Named) {
		if !sample.Wants(who.User) || !a.stays[who.User].inside || unlisted(who.User) {
			return
		}
		if profile, _ := a.cfg.Profile(who.User); !profile.Hidden {
			sample.Add(presence.Person{User: who.User, Name: cmp.Or(profile.Name, who.Name), Avatar: avatar.Path(profile.Avatar)})
		}
	}
	for _, p := range s.Players {
		if p.Connected && !p.Bot {
			offer(p.Holder)
		}
	}
	for _, r := range s.Readers {
		if r.Counted {
			offer(r.Named)
		}
	}
	return sample.People
}

// renamed returns the current names of the speakers and queued users who have changed their name since the log recorded
// it. profiles is a hash that changes whenever any speaker or queued user changes their avatar or bio.
func (a *Room) renamed(state *room.State) (names map[rotunda.UserID]string, profiles uint32) {
	names = map[rotunda.UserID]string{}
	note := func(u rotunda.UserID, name string) {
		profile, _ := a.cfg.Profile(u)
		if profile.Name != "" && profile.Name != name {
			names[u] = profile.Name
		}
		if profile.Avatar != "" || profile.Bio != "" {
			h := fnv.New32a()
			h.Write([]byte(string(u) + " " + string(profile.Avatar) + " " + profile.Bio))
			profiles ^= h.Sum32()
		}
	}
	for _, p := range state.Stage() {
		note(p.User, p.Name)
	}
	for _, q := range state.Queue() {
		note(q.User, q.Name)
	}
	return names, profiles
}
