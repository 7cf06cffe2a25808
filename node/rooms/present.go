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
	"rotunda/control/api"
	"rotunda/node/rooms/presence"
)

const (
	// reportEvery is how often a node reports who is here.
	reportEvery = 300 * time.Millisecond
	// reactionFor is how long a reaction counts, in steps of reactionStep.
	reactionFor  = 2 * time.Second
	reactionStep = 500 * time.Millisecond
	// returnMax is how long somebody may be away and still count as present without a break.
	returnMax = 30 * time.Second
)

// stay is somebody's time here without a break.
type stay struct {
	since  time.Time
	inside bool // counted as in the room; false for people outside a locked room or before the room begins
}

// present is who is in a room on this node, and the sum of that over the mesh. The sum travels on a stream of its own, the
// program of epoch 0. That stream carries no frames: it uses the program's tree and does not start the mixer.
type present struct {
	room *server     // the room's server
	news atomic.Bool // somebody has come, gone or reacted since the last report

	unconnected unconnected

	mu        sync.Mutex // guards what follows; not held during calls into the mesh
	attending map[*api.Attendee]struct{}
	stays     map[rotunda.UserID]stay
	left      map[rotunda.UserID]time.Time // when those who are away left
	joined    int                          // since refreshed
	refreshed time.Time
	reactions map[int64]map[string]int // by step of time
	told      []byte                   // the last report
	sum       presence.Summary
	profiles  uint32                    // changes when somebody's picture or bio changes
	names     map[rotunda.UserID]string // current names of speakers and people in the queue, where the log has an older one
	shown     shown                     // what followers are told; zero: no sum has arrived
	json      json.RawMessage           // of shown
	changed   chan struct{}             // closed and replaced with each change

	// guarded by server.mu
	origin rotunda.NodeID
	sub    *cascade.Subscription
	pub    *cascade.Publication
}

func newPresent(room *server) *present {
	return &present{
		room: room, attending: map[*api.Attendee]struct{}{}, stays: map[rotunda.UserID]stay{},
		left: map[rotunda.UserID]time.Time{}, reactions: map[int64]map[string]int{}, changed: make(chan struct{}),
	}
}

// place joins the tree of a room whose home is origin; "" leaves it. The caller holds server.mu.
func (c *present) place(origin rotunda.NodeID) {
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
	stream := rotunda.StreamID{Room: c.room.id, Track: rotunda.Program}
	var err error
	if origin == c.room.cfg.Node {
		if c.pub, err = c.room.cfg.Mesh.Publish(stream); err != nil {
			c.room.cfg.Logger.Error("the people of a room cannot be summed up", "room", c.room.id, "error", err)
		}
	}
	if c.sub, err = c.room.cfg.Mesh.Subscribe(stream, origin, func(*rotunda.Frame) {}); err != nil {
		c.room.cfg.Logger.Error("the people of a room cannot be counted", "room", c.room.id, "error", err)
		return
	}
	c.mu.Lock()
	c.told = nil
	c.mu.Unlock()
	c.news.Store(true)
	c.sub.OnSum(c.take)
	c.sub.OnAsk(c.room.answer)
}

// take receives the sum over the mesh.
func (c *present) take(note []byte) {
	sum, err := presence.Decode(note)
	if err != nil {
		return
	}
	if sum.Reactions == nil {
		sum.Reactions = map[string]int{}
	}
	if sum.Roster == nil {
		sum.Roster = []presence.Person{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sum = sum
	c.tell()
}

// call sets the current names and the profiles' number. Every node knows every profile, so these are not summed up.
func (c *present) call(names map[rotunda.UserID]string, profiles uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if maps.Equal(names, c.names) && profiles == c.profiles {
		return
	}
	c.names, c.profiles = names, profiles
	if c.json != nil {
		c.tell()
	}
}

// tell informs the room's followers if something changed. The caller holds c.mu.
func (c *present) tell() {
	now := show(c.sum, c.names, c.profiles)
	if now == c.shown {
		return
	}
	c.shown, c.json = now, now.whole()
	close(c.changed)
	c.changed = make(chan struct{})
}

// newest returns the newest sum, or nil. changed is closed with the next change.
func (c *present) newest() (sum presence.Summary, b json.RawMessage, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sum, c.json, c.changed
}

// people returns what followers are told, field by field; zero if nothing is known yet. changed is closed with the next
// change.
func (c *present) people() (now shown, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shown, c.changed
}

// attend adds a follower of the room's events.
func (c *present) attend(who api.Attendee) (leave func()) {
	a := &who
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attending[a] = struct{}{}
	c.news.Store(true)
	c.come(time.Now(), who.User)
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.attending, a)
		c.news.Store(true)
	})
}

func (c *present) react(now time.Time, u rotunda.UserID, emoji string) {
	step := now.UnixNano() / int64(reactionStep)
	named := reactorKind(u, emoji)
	if named != "" {
		if said, _ := c.room.cfg.Profile(u); said.Hidden {
			named = ""
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reactions[step] == nil {
		c.reactions[step] = map[string]int{}
	}
	c.reactions[step][emoji]++
	c.news.Store(true)
	if named != "" && len(c.reactions[step]) < presence.KindsMax { // a larger sum names nobody
		c.reactions[step][named]++
	}
}

// come records that u is here. It must not wait for the next report: the room may be locked by then. The caller holds c.mu.
func (c *present) come(now time.Time, u rotunda.UserID) {
	if _, known := c.stays[u]; !known && u != "" {
		c.stays[u] = stay{since: now}
		c.news.Store(true)
	}
}

// arrive records that u, who was admitted, has a media session here.
func (c *present) arrive(u rotunda.UserID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.come(time.Now(), u)
}

// sinceWhen returns since when u has been here without a break; zero: is not here. The log's times are in milliseconds, so this one is too: who came
// in the millisecond in which a room was locked was in.
func (c *present) sinceWhen(u rotunda.UserID) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stays[u].since.Truncate(time.Millisecond)
}

// inside reports whether u counts as in the room.
func (c *present) inside(u rotunda.UserID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stays[u].inside
}

// vouch records that u has been in the room since then, on other nodes.
func (c *present) vouch(u rotunda.UserID, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, known := c.stays[u]; !known || s.since.After(since) {
		c.stays[u] = stay{since: since, inside: s.inside}
	}
}

// here lists the people who have a session of any kind. sessions are the media sessions.
func (c *present) here(sessions []rotunda.UserID) map[rotunda.UserID]bool {
	here := map[rotunda.UserID]bool{}
	for _, u := range sessions {
		here[u] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for a := range c.attending {
		here[a.User] = true
	}
	delete(here, "") // anonymous listeners
	return here
}

// note records who is here and whether they are inside. It returns this node's part of the sum, and whether that changed.
// Speakers are shown on stage and not listed here.
func (c *present) note(now time.Time, listeners []rotunda.UserID, onStage func(rotunda.UserID) bool, here map[rotunda.UserID]bool, refreshed time.Time) (part []byte, changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !refreshed.Equal(c.refreshed) {
		c.refreshed, c.joined = refreshed, 0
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
		if inside {
			c.joined++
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
	s := presence.Summary{Listeners: distinct(listeners), Joined: c.joined, Reactions: c.recent(now), Roster: c.roster(onStage)}
	part = s.Encode()
	if len(c.reactions) > 0 { // they count for a while
		c.news.Store(true)
	}
	changed = !bytes.Equal(part, c.told)
	c.told = part
	return part, changed
}

// distinct counts people once and each anonymous listener.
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

// recent counts the reactions of the last reactionFor. The caller holds c.mu.
func (c *present) recent(now time.Time) map[string]int {
	var counts map[string]int
	for step, some := range c.reactions {
		if now.UnixNano()/int64(reactionStep)-step > int64(reactionFor/reactionStep) {
			delete(c.reactions, step)
			continue
		}
		for emoji, n := range some {
			if counts == nil {
				counts = map[string]int{}
			}
			counts[emoji] += n
		}
	}
	return counts
}

// roster is a sample of the people who may be named. The caller holds c.mu.
func (c *present) roster(onStage func(rotunda.UserID) bool) []presence.Person {
	seen := map[rotunda.UserID]presence.Person{}
	for a := range c.attending {
		if !c.stays[a.User].inside || c.unconnected.failing(a.User) {
			continue
		}
		if said, known := c.room.cfg.Profile(a.User); !said.Hidden && !onStage(a.User) {
			p := presence.Person{User: a.User, Name: cmp.Or(said.Name, a.Name), Avatar: a.Avatar}
			if known {
				p.Avatar = api.PicturePath(said.Avatar)
			}
			seen[a.User] = p
		}
	}
	people := make([]presence.Person, 0, len(seen))
	for _, p := range seen {
		people = append(people, p)
	}
	return slices.Clip(presence.Sample(people))
}
