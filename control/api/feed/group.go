package feed

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// recentMax is how many changes a group keeps for clients that reconnect. A client that has missed more gets a
	// snapshot.
	recentMax = 64
	// queueEvery is the minimum interval between queue events, which report the length of the speaker queue.
	queueEvery = 2 * time.Second
	// groupTick is how often a group checks whether a queue event or a keepalive is due.
	groupTick = time.Second
	// presencePause is the pause after a presence event, as a multiple of the time that it took to send. It limits the CPU share
	// of presence in a large room.
	presencePause = 10
	// writeBatch is the number of readers to write to before yielding, so that they do not crowd out the audio.
	writeBatch = 256
	// While audio is late, a group pauses after each batch for latePause times as long as the batch took, and at most latePauseMax.
	latePause    = 4
	latePauseMax = 20 * time.Millisecond
)

// group is the set of clients that follow a room on this node in brief mode (see room.Reader). Each event is encoded once for all of them and
// written by one goroutine.
type group struct {
	server      *Server
	id          rotunda.RoomID
	feed        *feed
	disconnects func() *disconnectWatcher // starts the watcher for the first socket; if it returns nil, each connection uses a goroutine
	end         context.CancelFunc        // ends the group's goroutines
	users       int                       // reference count; guarded by groups.mu

	mu           sync.Mutex                 // guards the fields below; held during a broadcast, so no reader misses an event
	state        *room.State                // the last state sent; nil until known
	recent       []control.Change           // the latest changes; the last one produced state
	changed      chan struct{}              // closed and replaced with every change of state
	stopped      bool                       // the group has stopped following the room
	presence     map[string]json.RawMessage // the last presence sent; nil until known
	readers      map[*reader]struct{}
	wrote        time.Time // time of the last broadcast
	queueChanged bool      // the queue has changed since the last queue event
	queueSent    time.Time // time of the last queue event
}

// reader is one client in a group.
type reader struct {
	*seat
	*writer
	lastPass string // the last pass sent to the client for rejoining a locked room
}

// groups holds the group of each room.
type groups struct {
	mu     sync.Mutex // guards byRoom and the users of each group
	byRoom map[rotunda.RoomID]*group
}

// acquire returns the room's group, creating it if needed. The caller must release it with leave. The group's goroutines outlive ctx.
func (gs *groups) acquire(ctx context.Context, a *Server, id rotunda.RoomID) *group {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	g := gs.byRoom[id]
	if g == nil {
		g = &group{server: a, id: id, feed: newFeed(true), changed: make(chan struct{}), readers: map[*reader]struct{}{}}
		gs.byRoom[id] = g
		ctx, g.end = context.WithCancel(context.WithoutCancel(ctx))
		g.disconnects = sync.OnceValue(func() *disconnectWatcher { return g.watchDisconnects(ctx) })
		go g.run(ctx)
	}
	g.users++
	return g
}

func (gs *groups) release(g *group) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if g.users--; g.users == 0 {
		gs.drop(g)
		g.end()
	}
}

// drop unregisters g, so that the next call to acquire creates a new group for the room. The caller holds gs.mu.
func (gs *groups) drop(g *group) {
	if gs.byRoom[g.id] == g {
		delete(gs.byRoom, g.id)
	}
}

// watchDisconnects starts a watcher that runs until ctx ends. It returns nil if that fails.
func (g *group) watchDisconnects(ctx context.Context) *disconnectWatcher {
	w, err := newDisconnectWatcher()
	if err != nil {
		g.server.cfg.Logger.Warn("cannot share the room's event stream; using one goroutine per client", "room", g.id, "error", err)
		return nil
	}
	context.AfterFunc(ctx, w.close)
	go w.run()
	return w
}

// run follows the room until ctx is done or following fails. It then disconnects all readers, whose clients reconnect.
func (g *group) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	if p := g.server.cfg.Presence; p != nil {
		wg.Go(func() {
			_ = p.Changes(ctx, g.id, func(change json.RawMessage) error { // ends only with ctx
				began := time.Now()
				g.onPresence(change)
				wait.Sleep(ctx, min(presencePause*time.Since(began), queueEvery)) // later changes are merged meanwhile
				return nil
			})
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
	if err := g.server.cfg.Control.Follow(ctx, g.id, 0, g.onChange); err != nil {
		g.server.cfg.Logger.Warn("closing the room's event streams; clients must reconnect", "room", g.id, "error", err)
	}
	g.server.groups.mu.Lock()
	g.server.groups.drop(g)
	g.server.groups.mu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopped = true
	close(g.changed)
	for r := range g.readers {
		r.leave()
	}
}

// onChange records a room change and sends it to all readers.
func (g *group) onChange(c control.Change) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.Event.Body == nil {
		g.recent = nil
	} else if g.recent = append(g.recent, c); len(g.recent) > 2*recentMax {
		g.recent = append([]control.Change(nil), g.recent[recentMax:]...)
	}
	g.queueChanged = g.queueChanged || c.Before == nil || c.Event.ChangesOnlyQueue() || c.Before.Waiting() != c.State.Waiting()
	g.state = c.State
	close(g.changed)
	g.changed = make(chan struct{})
	for r := range g.each {
		g.sendChange(r, c)
	}
	g.sendQueue(time.Now())
	return nil
}

// each yields every reader. The caller holds g.mu.
func (g *group) each(yield func(*reader) bool) {
	n, began := 0, time.Now()
	for r := range g.readers {
		if n++; n%writeBatch == 0 {
			g.yieldToAudio(time.Since(began))
			began = time.Now()
		}
		if !yield(r) {
			return
		}
	}
}

// yieldToAudio sleeps if audio is late, and otherwise yields the processor. worked is the time since the previous call.
func (g *group) yieldToAudio(worked time.Duration) {
	if late := g.server.cfg.AudioLate; late != nil && late() {
		time.Sleep(min(latePause*worked, latePauseMax))
	}
	runtime.Gosched()
}

// sendChange writes the events for c to one reader. The caller holds g.mu.
func (g *group) sendChange(r *reader, c control.Change) {
	b, last, err := g.server.news(g.feed, c, r.seat, &r.lastPass)
	if err != nil {
		g.server.cfg.Logger.Error("failed to send an event stream", "room", g.id, "error", err)
		r.leave()
		return
	}
	if len(b) > 0 {
		_ = r.write(b) // a failed write disconnects the reader
	}
	if last {
		delete(g.readers, r)
		r.leave()
	}
}

// onPresence records a presence change and sends it to all readers.
func (g *group) onPresence(change json.RawMessage) {
	g.mu.Lock()
	defer g.mu.Unlock()
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(change, &fields); err != nil {
		panic(fmt.Sprintf("the presence of room %s is not a JSON object: %v", g.id, err))
	}
	if g.presence == nil {
		g.presence = map[string]json.RawMessage{}
	}
	maps.Copy(g.presence, fields)
	g.broadcast(time.Now(), encodeAside("presence_change", change))
}

// broadcast writes b to every reader. The caller holds g.mu.
func (g *group) broadcast(now time.Time, b []byte) {
	for r := range g.each {
		_ = r.write(b) // a failed write disconnects the reader
	}
	g.wrote = now
}

// tick sends a queue event and a keepalive if they are due.
func (g *group) tick(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.sendQueue(now)
	if now.Sub(g.wrote) >= keepaliveEvery {
		g.broadcast(now, keepaliveComment)
	}
}

// WaitBody is the data of the "queue" event.
type WaitBody struct {
	room.Wait
	Place int `json:"place,omitempty" doc:"The caller's position in the queue, starting at 1."`
}

// sendQueue sends a queue event if one is due. Readers in the speaker queue also get their position. The caller holds g.mu.
func (g *group) sendQueue(now time.Time) {
	if !g.queueChanged || now.Sub(g.queueSent) < queueEvery {
		return
	}
	g.queueChanged, g.queueSent = false, now
	places := map[rotunda.UserID]int{}
	for i, a := range g.state.Queue() {
		places[a.User] = i + 1
	}
	wait := g.state.Wait()
	others := encodeQueue(WaitBody{Wait: wait})
	for r := range g.each {
		b := others
		if place := places[r.claims.User]; place > 0 {
			b = encodeQueue(WaitBody{wait, place})
		}
		_ = r.write(b) // a failed write disconnects the reader
	}
}

func encodeQueue(q WaitBody) []byte {
	b, err := json.Marshal(q)
	if err != nil {
		panic(err) // times and numbers always encode
	}
	return encodeAside("queue", b)
}

// join adds r to the group. The argument after is the last sequence number that the client has seen, or 0 for none.
// join first waits until the sequence number of the group's state is no lower than the argument least. It then sends
// the events that the client has missed.
func (g *group) join(ctx context.Context, r *reader, after, least uint64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for !g.stopped && (g.state == nil || g.state.Seq < least) {
		changed := g.changed
		g.mu.Unlock()
		wait.Receive(ctx, changed)
		g.mu.Lock()
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if g.stopped {
		return control.ErrUnavailable
	}
	missed := g.missed(after)
	for _, c := range missed {
		g.sendChange(r, c)
	}
	if g.presence != nil {
		whole, err := json.Marshal(g.presence)
		if err != nil {
			return fmt.Errorf("encode presence: %w", err)
		}
		if err := r.write(encodeAside("presence_change", whole)); err != nil {
			return err
		}
	}
	if len(missed) == 0 || missed[0].Event.Body != nil { // send the queue, unless the client just got a snapshot that includes it
		if err := r.write(encodeQueue(WaitBody{g.state.Wait(), g.state.QueuePosition(r.claims.User)})); err != nil {
			return err
		}
	}
	g.readers[r] = struct{}{}
	return nil
}

// missed returns the changes that follow the sequence number after, or a snapshot if they are no longer retained. The
// caller holds g.mu.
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
