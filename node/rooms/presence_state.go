package rooms

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/live"
	"rotunda/control/people"
	"rotunda/node/rooms/presence"
)

const (
	// reportEvery is how often a node reports its local presence.
	reportEvery = 300 * time.Millisecond
	// reactionWindow is how long a reaction is counted. Reactions expire in buckets of reactionStep.
	reactionWindow = 2 * time.Second
	reactionStep   = 500 * time.Millisecond
	// returnMax is how long a user may be disconnected and still count as continuously present.
	returnMax = 30 * time.Second
)

// stay is a user's uninterrupted presence on this node.
type stay struct {
	since  time.Time
	inside bool // whether the user counts as in the room; false outside a locked room or before the start
	// greeted is set if the user was in the room when it was last refreshed.
	greeted bool
}

// roomPresence tracks a room's users on this node, and the aggregate of all nodes' users. Nodes exchange the aggregate
// along the distribution tree of the track rotunda.Presence. That is the same tree as the program's, but it carries no frames and
// does not make the home start mixing.
type roomPresence struct {
	room  *server     // the room's server
	dirty atomic.Bool // a user has joined, left or reacted since the last report

	questions atomic.Int64 // see SetQuestionCount

	unconnected unconnected
	bots        localBots

	mu         sync.Mutex // guards what follows; not held during calls into the mesh
	followers  map[*live.Attendee]struct{}
	stays      map[rotunda.UserID]stay
	left       map[rotunda.UserID]time.Time // when absent users left
	refreshed  time.Time
	reactions  map[int64]presence.Summary // reactions and reactors by time bucket
	lastReport []byte                     // the last summary sent to the mesh
	sum        presence.Summary
	peak       int                       // the highest listener count so far
	profiles   uint32                    // changes when a user's avatar or bio changes
	names      map[rotunda.UserID]string // current names of speakers and queued users, where the log has an older one
	view       presenceView              // what followers receive; zero until the first aggregate arrives
	json       json.RawMessage           // view, encoded
	changed    chan struct{}             // closed and replaced with each change

	// The fields below are guarded by server.mu.
	origin rotunda.NodeID
	sub    *cascade.Subscription
	pub    *cascade.Publication
}

func newRoomPresence(room *server) *roomPresence {
	return &roomPresence{
		room: room, followers: map[*live.Attendee]struct{}{}, stays: map[rotunda.UserID]stay{},
		left: map[rotunda.UserID]time.Time{}, reactions: map[int64]presence.Summary{}, changed: make(chan struct{}),
	}
}

// setHome joins the aggregation tree rooted at origin, or leaves it if origin is "". The caller holds server.mu.
func (c *roomPresence) setHome(origin rotunda.NodeID) {
	if origin == c.origin {
		return
	}
	if c.sub != nil {
		c.sub.Close()
		c.sub = nil
	}
	if c.pub != nil {
		c.pub.Close()
		c.pub = nil
	}
	c.origin = origin
	if origin == "" {
		return
	}
	stream := rotunda.StreamID{Room: c.room.id, Track: rotunda.Presence}
	var err error
	if origin == c.room.cfg.Node {
		if c.pub, err = c.room.cfg.Mesh.Publish(stream); err != nil {
			c.room.cfg.Logger.Error("cannot publish the room's presence stream", "room", c.room.id, "error", err)
		}
	}
	if c.sub, err = c.room.cfg.Mesh.Subscribe(stream, origin, func(*rotunda.Frame) {}); err != nil {
		c.room.cfg.Logger.Error("cannot subscribe to the room's presence stream", "room", c.room.id, "error", err)
		return
	}
	c.mu.Lock()
	c.lastReport = nil
	c.mu.Unlock()
	c.dirty.Store(true)
	c.sub.OnSum(c.receive)
	c.sub.OnAsk(c.room.answer)
}

// receive handles a new aggregate from the mesh.
func (c *roomPresence) receive(aggregate []byte) {
	sum, err := presence.Decode(aggregate)
	if err != nil {
		return
	}
	if sum.Roster == nil {
		sum.Roster = []presence.Person{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sum, c.peak = sum, max(c.peak, sum.Listeners)
	c.notify()
}

// setNames stores the results of server.renamed and notifies the followers if they changed. These values are not part
// of the aggregate, because every node has all profiles and computes them locally.
func (c *roomPresence) setNames(names map[rotunda.UserID]string, profiles uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if maps.Equal(names, c.names) && profiles == c.profiles {
		return
	}
	c.names, c.profiles = names, profiles
	if c.json != nil {
		c.notify()
	}
}

// notify wakes the room's followers if the view has changed. The caller holds c.mu.
func (c *roomPresence) notify() {
	now := newPresenceView(c.sum, c.names, c.profiles)
	if now == c.view {
		return
	}
	c.view, c.json = now, now.full()
	close(c.changed)
	c.changed = make(chan struct{})
}

// newest returns the newest aggregate and its JSON form, which is nil before the first one. changed is closed on the
// next change.
func (c *roomPresence) newest() (sum presence.Summary, b json.RawMessage, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sum, c.json, c.changed
}

// highest returns the highest listener count so far.
func (c *roomPresence) highest() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peak
}

// currentView returns the presence view that followers receive, which is zero before the first aggregate. changed is
// closed on the next change.
func (c *roomPresence) currentView() (now presenceView, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.view, c.changed
}

// guestsSince returns when the identities of the users who follow the room's events were created. The time is zero for all but guests.
func (c *roomPresence) guestsSince() map[rotunda.UserID]time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	since := make(map[rotunda.UserID]time.Time, len(c.followers))
	for a := range c.followers {
		since[a.User] = a.GuestSince
	}
	return since
}

// attend registers a client that follows the room's events, until leave is called.
func (c *roomPresence) attend(who live.Attendee) (leave func()) {
	a := &who
	c.mu.Lock()
	defer c.mu.Unlock()
	c.followers[a] = struct{}{}
	c.dirty.Store(true)
	c.beginStay(time.Now(), who.User)
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.followers, a)
		c.dirty.Store(true)
	})
}

func (c *roomPresence) react(now time.Time, u rotunda.UserID, emoji string) {
	step := now.UnixNano() / int64(reactionStep)
	profile, _ := c.room.cfg.Profile(u)
	c.mu.Lock()
	defer c.mu.Unlock()
	bucket := c.reactions[step]
	if bucket.Reactions == nil {
		bucket.Reactions = map[string]int{}
	}
	bucket.Reactions[emoji]++
	if u != "" && !profile.Hidden {
		bucket.Reactors = presence.BoundReactors(append(bucket.Reactors, presence.Reactor{User: u, Emoji: emoji}))
	}
	c.reactions[step] = bucket
	c.dirty.Store(true)
}

// beginStay records when u joined. It runs immediately, not at the next presence report, so that u counts as inside if
// the room is locked in between. The caller holds c.mu.
func (c *roomPresence) beginStay(now time.Time, u rotunda.UserID) {
	if _, known := c.stays[u]; !known && u != "" {
		c.stays[u] = stay{since: now}
		c.dirty.Store(true)
	}
}

// arrive records that u was admitted and has a media session on this node.
func (c *roomPresence) arrive(u rotunda.UserID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.beginStay(time.Now(), u)
}

// presentSince returns when u's current stay began, or zero if u is not here. It truncates to milliseconds, as the log
// does, so that a user who joined in the millisecond in which the room was locked counts as inside.
func (c *roomPresence) presentSince(u rotunda.UserID) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stays[u].since.Truncate(time.Millisecond)
}

// inside reports whether u counts as in the room.
func (c *roomPresence) inside(u rotunda.UserID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stays[u].inside
}

// backdateStay moves the start of u's stay back to since. It is used for a user who was already in the room through
// another node, so that this node admits them even though the room is now locked.
func (c *roomPresence) backdateStay(u rotunda.UserID, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, known := c.stays[u]; !known || s.since.After(since) {
		s.since = since
		c.stays[u] = s
	}
}

// presentUsers returns the users who follow the room's events on this node, plus the given users with media sessions.
func (c *roomPresence) presentUsers(sessions []rotunda.UserID) map[rotunda.UserID]bool {
	here := map[rotunda.UserID]bool{}
	for _, u := range sessions {
		here[u] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for a := range c.followers {
		here[a.User] = true
	}
	delete(here, "") // anonymous listeners
	return here
}

// update records the users on this node and whether each counts as in the room. It returns this node's part of the
// aggregate, and whether that part changed. connected lists the users who receive audio, except the host and bots.
// The listener count and the roster omit unlisted users. s is the result of server.roomCounts.
func (c *roomPresence) update(now time.Time, connected []rotunda.UserID, unlisted func(rotunda.UserID) bool, here map[rotunda.UserID]bool,
	refreshed time.Time, s presence.Summary) (part []byte, changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !refreshed.Equal(c.refreshed) {
		c.refreshed = refreshed
		for u, s := range c.stays {
			s.greeted = s.inside
			c.stays[u] = s
		}
	}
	for u, inside := range here {
		delete(c.left, u)
		s, known := c.stays[u]
		if known && (s.inside || !inside) {
			continue
		}
		if !known {
			s.since = now
		}
		s.inside = inside
		c.stays[u] = s
	}
	for u := range c.stays {
		if _, stays := here[u]; stays {
			continue
		}
		if _, known := c.left[u]; !known {
			c.left[u] = now
		} else if now.Sub(c.left[u]) > returnMax {
			delete(c.stays, u)
			delete(c.left, u)
		}
	}
	listeners := slices.DeleteFunc(slices.Clone(connected), unlisted)
	recent := c.recent(now)
	s.Listeners, s.Joined, s.Roster = distinct(listeners), c.newcomers(connected), c.roster(unlisted)
	s.Reactions, s.Reactors = recent.Reactions, recent.Reactors
	c.peak = max(c.peak, s.Listeners) // the room may end before the next aggregate arrives
	part = s.Encode()
	if len(c.reactions) > 0 { // report again until the reactions expire
		c.dirty.Store(true)
	}
	changed = !bytes.Equal(part, c.lastReport)
	c.lastReport = part
	return part, changed
}

// newcomers counts the connected users who arrived after the room was last refreshed. Users who have left, or who only
// follow the room's events, do not count. The caller holds c.mu.
func (c *roomPresence) newcomers(connected []rotunda.UserID) int {
	return distinct(slices.DeleteFunc(slices.Clone(connected), func(u rotunda.UserID) bool {
		s := c.stays[u]
		return !s.inside || s.greeted
	}))
}

// distinct counts each user once, and each anonymous listener separately.
func distinct(users []rotunda.UserID) int {
	n, seen := 0, map[rotunda.UserID]bool{}
	for _, u := range users {
		if u == "" || !seen[u] {
			n++
		}
		seen[u] = true
	}
	return n
}

// recent sums the reactions of the last reactionWindow. The caller holds c.mu.
func (c *roomPresence) recent(now time.Time) presence.Summary {
	maps.DeleteFunc(c.reactions, func(step int64, _ presence.Summary) bool {
		return now.UnixNano()/int64(reactionStep)-step > int64(reactionWindow/reactionStep)
	})
	return presence.Merge(slices.Collect(maps.Values(c.reactions))...)
}

// roster returns a sample of the users who may be listed. The caller holds c.mu.
func (c *roomPresence) roster(unlisted func(rotunda.UserID) bool) []presence.Person {
	var sample presence.Sampler
	for a := range c.followers {
		if !sample.Wants(a.User) || a.Bot || !c.stays[a.User].inside || c.unconnected.failing(a.User) {
			continue
		}
		if profile, known := c.room.cfg.Profile(a.User); !profile.Hidden && !unlisted(a.User) {
			p := presence.Person{User: a.User, Name: cmp.Or(profile.Name, a.Name), Avatar: a.Avatar}
			if known {
				p.Avatar = people.PicturePath(profile.Avatar)
			}
			sample.Add(p)
		}
	}
	return sample.People
}
