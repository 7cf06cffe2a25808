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
	// recentMax is how many changes a group keeps for readers who come back. Who has missed more gets a snapshot.
	recentMax = 64
	// queueEvery is the least time between two events that tell how many wait for the stage.
	queueEvery = 2 * time.Second
	// groupTick is how often a group looks what is due.
	groupTick = time.Second
)

// group is those who follow a room at this node in brief (room.Reader). What is new is made once for all of them and
// written by one goroutine.
type group struct {
	api   *API
	id    rotunda.RoomID
	feed  *feed
	gone  *hangups           // nil: each connection has a goroutine for that
	end   context.CancelFunc // ends the group's goroutines
	users int                // guarded by groups.mu

	mu      sync.Mutex                 // guards what follows; held while all are told, so that nobody misses anything
	state   *room.State                // as it was told last; nil: not known yet
	recent  []control.Change           // the latest, the last one leads to state
	changed chan struct{}              // closed and replaced with every change of state
	over    bool                       // the room is no longer followed
	people  map[string]json.RawMessage // who is there, as it was told; nil: not known yet
	readers map[*reader]struct{}
	wrote   time.Time // to all of them
	moved   bool      // the queue is another one than was told
	counted time.Time // when it was told
}

// groups are the groups of all rooms.
type groups struct {
	mu     sync.Mutex // guards byRoom and the users of each group
	byRoom map[rotunda.RoomID]*group
}

// use returns the room's group. Who uses one leaves it. Its goroutines outlive ctx.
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

// drop has those who come next make a new group. The caller holds gs.mu.
func (gs *groups) drop(g *group) {
	if gs.byRoom[g.id] == g {
		delete(gs.byRoom, g.id)
	}
}

// run follows the room until ctx ends, or the room can be followed no more: then all readers are cut, and come again.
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

// take tells all readers of a change.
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

// tell writes what c says to one reader. The caller holds g.mu.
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

// takePeople tells all readers what has changed of who is there.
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

// all writes the same to all readers. The caller holds g.mu.
func (g *group) all(now time.Time, b []byte) {
	for r := range g.readers {
		_ = r.write(b) // who fails leaves
	}
	g.wrote = now
}

// tick does what is due.
func (g *group) tick(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.count(now)
	if now.Sub(g.wrote) >= keepaliveEvery {
		g.all(now, []byte(": keepalive\n\n"))
	}
}

// waitBody is the data of the event queue.
type waitBody struct {
	room.Wait
	Place int `json:"place,omitempty" doc:"The caller's position in the queue, starting at 1."`
}

// count tells how many wait for the stage, and those who do their place, where that is due. The caller holds g.mu.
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
		_ = r.write(b) // who fails leaves
	}
}

func encodeQueue(q waitBody) []byte {
	b, err := json.Marshal(q)
	if err != nil {
		panic(err) // times and numbers always encode
	}
	return encodeAside("queue", b)
}

// join makes r one of the readers, who knows the room up to after (0: not at all) and is to know it up to least. It waits
// until this node has come so far.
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
	if len(missed) == 0 || missed[0].Event.Type != "" { // else the snapshot says it
		if err := r.write(encodeQueue(waitBody{g.state.Wait(), g.state.Place(r.who.User)})); err != nil {
			return err
		}
	}
	g.readers[r] = struct{}{}
	return nil
}

// missed is what leads from after to the room as it was told last: the changes, or the whole. The caller holds g.mu.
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
