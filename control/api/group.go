package api

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

const (
	// recentMax is how many changes a group keeps for readers that reconnect. A reader that has missed more gets a snapshot.
	recentMax = 64
	// queueEvery is the minimum interval between queue events, which report the length of the speaker queue.
	queueEvery = 2 * time.Second
	// groupTick is how often a group checks whether a queue event or a keepalive is due.
	groupTick = time.Second
)

// group is the set of clients that follow a room on this node in brief mode (see room.Reader). Each event is encoded once for all of them and
// written by one goroutine.
type group struct {
	api   *API
	id    rotunda.RoomID
	feed  *feed
	gone  *hangups           // if nil, each connection has its own goroutine to detect a disconnect
	end   context.CancelFunc // ends the group's goroutines
	users int                // guarded by groups.mu

	mu      sync.Mutex                 // guards the fields below; held during a broadcast, so no reader misses an event
	state   *room.State                // the last state sent; nil until known
	recent  []control.Change           // the latest changes; the last one produced state
	changed chan struct{}              // closed and replaced with every change of state
	over    bool                       // the room is no longer followed
	people  map[string]json.RawMessage // the last presence sent; nil until known
	readers map[*reader]struct{}
	wrote   time.Time // time of the last call to all
	moved   bool      // the queue has changed since the last queue event
	counted time.Time // time of the last queue event
}

// groups holds the group of each room.
type groups struct {
	mu     sync.Mutex // guards byRoom and the users of each group
	byRoom map[rotunda.RoomID]*group
}

// use returns the room's group, creating it if needed. The caller must release it with leave. The group's goroutines outlive ctx.
func (gs *groups) use(ctx context.Context, a *API, id rotunda.RoomID) *group {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	g := gs.byRoom[id]
	if g == nil {
		g = &group{api: a, id: id, feed: newFeed(true), changed: make(chan struct{}), readers: map[*reader]struct{}{}}
		gs.byRoom[id] = g
		ctx, g.end = context.WithCancel(context.WithoutCancel(ctx))
		var err error
		if g.gone, err = newHangups(); err != nil {
			a.cfg.Logger.Warn("cannot share the room's event stream; using one goroutine per client", "room", id, "error", err)
		}
		go g.run(ctx)
	}
	g.users++
	return g
}

func (gs *groups) leave(g *group) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if g.users--; g.users == 0 {
		gs.drop(g)
		g.end()
	}
}

// drop unregisters g, so that the next call to use creates a new group. The caller holds gs.mu.
func (gs *groups) drop(g *group) {
	if gs.byRoom[g.id] == g {
		delete(gs.byRoom, g.id)
	}
}

// run follows the room until ctx is done or following fails. It then disconnects all readers, whose clients reconnect.
func (g *group) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	if g.gone != nil {
		defer g.gone.close()
		wg.Go(g.gone.run)
	}
	if p := g.api.cfg.Presence; p != nil {
		wg.Go(func() {
			_ = p.Changes(ctx, g.id, g.takePeople) // ends with ctx: takePeople never fails
		})
	}
	wg.Go(func() {
		tick := time.NewTicker(groupTick)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-tick.C:
				g.tick(now)
			}
		}
	})
	if err := g.api.cfg.Control.Follow(ctx, g.id, 0, g.take); err != nil {
		g.api.cfg.Logger.Warn("closing the room's event streams; clients must reconnect", "room", g.id, "error", err)
	}
	g.api.groups.mu.Lock()
	g.api.groups.drop(g)
	g.api.groups.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.over = true
	close(g.changed)
	for r := range g.readers {
		r.leave()
	}
}

// take records a change and sends it to all readers.
func (g *group) take(c control.Change) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.Event.Type == "" {
		g.recent = nil
	} else if g.recent = append(g.recent, c); len(g.recent) > 2*recentMax {
		g.recent = append([]control.Change(nil), g.recent[recentMax:]...)
	}
	g.moved = g.moved || c.Before == nil || c.Event.OfLine() || c.Before.Waiting() != c.State.Waiting()
	g.state = c.State
	close(g.changed)
	g.changed = make(chan struct{})
	for r := range g.readers {
		g.tell(r, c)
	}
	g.count(time.Now())
	return nil
}

// tell writes the events for c to one reader. The caller holds g.mu.
func (g *group) tell(r *reader, c control.Change) {
	b, last, err := g.api.news(g.feed, c, r.who, &r.stay)
	if err != nil {
		g.api.cfg.Logger.Error("event feed", "room", g.id, "error", err)
		r.leave()
		return
	}
	if len(b) > 0 && r.write(b) == nil && last {
		r.leave()
	}
}

// takePeople records a presence change and sends it to all readers.
func (g *group) takePeople(change json.RawMessage) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(change, &fields); err != nil {
		panic(fmt.Sprintf("the people of room %s are no JSON object: %v", g.id, err))
	}
	if g.people == nil {
		g.people = map[string]json.RawMessage{}
	}
	maps.Copy(g.people, fields)
	g.all(time.Now(), encodeAside("presence_change", change))
	return nil
}

// all writes b to every reader. The caller holds g.mu.
func (g *group) all(now time.Time, b []byte) {
	for r := range g.readers {
		_ = r.write(b) // a failed write disconnects the reader
	}
	g.wrote = now
}

// tick sends a queue event and a keepalive if they are due.
func (g *group) tick(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count(now)
	if now.Sub(g.wrote) >= keepaliveEvery {
		g.all(now, []byte(": keepalive\n\n"))
	}
}

// waitBody is the data of the "queue" event.
type waitBody struct {
	room.Wait
	Place int `json:"place,omitempty" doc:"The caller's position in the queue, starting at 1."`
}

// count sends a queue event if one is due. Readers in the speaker queue also get their position. The caller holds g.mu.
func (g *group) count(now time.Time) {
	if !g.moved || now.Sub(g.counted) < queueEvery {
		return
	}
	g.moved, g.counted = false, now
	places := map[rotunda.UserID]int{}
	for i, a := range g.state.Queue() {
		places[a.User] = i + 1
	}
	wait := g.state.Wait()
	others := encodeQueue(waitBody{Wait: wait})
	for r := range g.readers {
		b := others
		if place := places[r.who.User]; place > 0 {
			b = encodeQueue(waitBody{wait, place})
		}
		_ = r.write(b) // a failed write disconnects the reader
	}
}

func encodeQueue(q waitBody) []byte {
	b, err := json.Marshal(q)
	if err != nil {
		panic(err) // times and numbers always encode
	}
	return encodeAside("queue", b)
}

// join adds r to the group. The client has seen the room up to sequence number after, or not at all if after is 0. join waits until the group
// reaches sequence number least, and then sends what the client has missed.
func (g *group) join(ctx context.Context, r *reader, after, least uint64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for !g.over && (g.state == nil || g.state.Seq < least) {
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		g.mu.Lock()
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if g.over {
		return control.ErrUnavailable
	}
	missed := g.missed(after)
	for _, c := range missed {
		g.tell(r, c)
	}
	if g.people != nil {
		whole, err := json.Marshal(g.people)
		if err != nil {
			return fmt.Errorf("encode who is there: %w", err)
		}
		if err := r.write(encodeAside("presence_change", whole)); err != nil {
			return err
		}
	}
	if len(missed) == 0 || missed[0].Event.Type != "" { // otherwise the snapshot includes the queue
		if err := r.write(encodeQueue(waitBody{g.state.Wait(), g.state.Place(r.who.User)})); err != nil {
			return err
		}
	}
	g.readers[r] = struct{}{}
	return nil
}

// missed returns the changes from sequence number after to g.state, or a snapshot if they are not retained. The caller holds g.mu.
func (g *group) missed(after uint64) []control.Change {
	for i, c := range g.recent {
		if c.Before.Seq == after {
			return g.recent[i:]
		}
	}
	if len(g.recent) > 0 && after == g.state.Seq {
		return nil
	}
	return []control.Change{{State: g.state}}
}

func (g *group) remove(r *reader) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.readers, r)
}
