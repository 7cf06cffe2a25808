package captions

import (
	"bytes"
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/feature"
	"rotunda/node/rooms"
	"rotunda/node/translate"
)

const (
	// captionHeartbeat is how often the home announces its last final line, and how often a replica retries a repair.
	captionHeartbeat = 500 * time.Millisecond
	// captionReorderWait is how long a replica waits for the cascade to retransmit a frame before it asks the home.
	captionReorderWait = 50 * time.Millisecond
	// captionWakeBatch is how many readers are woken before yielding, so that they do not crowd out the audio.
	captionWakeBatch = 32
)

// roomCaptions is one room's live captions on this node. The home orders the lines and publishes them as a cascade stream.
// The standby and the nodes with readers replicate them. The service creates it on first use.
type roomCaptions struct {
	host        *feature.Host
	room        *rooms.Room
	recognition recognition // guarded by the room's lock

	recognizerProblem atomic.Pointer[atomic.Value] // of the latest recognition task; see service.transcribe

	translator   *translate.Client // nil if none is configured
	untranslated chan struct{}     // capacity 1; makes translate look at the snapshot

	snapshot atomic.Pointer[captionSnapshot] // what readers see; stored under mu
	changed  chan struct{}                   // capacity 1; makes run reconsider this node's role
	unread   chan struct{}                   // capacity 1; makes wakeReaders run
	posted   *rate.Limiter                   // lines submitted at this node
	accepted *rate.Limiter                   // lines accepted as the home

	activityMu sync.Mutex // guards activity and allowance; taken for each frame of the program
	activity   caption.Activity
	allowance  caption.Allowance

	mu       sync.Mutex // guards what follows; taken after the room's lock
	state    *room.State
	previous [2]rotunda.NodeID // the standby and the home before the last change of home
	history  caption.History
	readers  map[chan struct{}]struct{}
	pub      *cascade.Publication // nil unless this node accepts lines as the home
	frames   rotunda.Seq          // frames written to pub

	tenure    context.Context // see captionSnapshot
	endTenure context.CancelFunc

	languages map[string]languageHealth // of the translations, while this node is the home
}

type captionSnapshot struct {
	state   *room.State
	history caption.History
	tenure  context.Context // ends when state.Home is no longer the home
}

// captionSource identifies the caption stream that a node publishes or replicates. It is zero if there is none.
type captionSource struct {
	stream rotunda.StreamID
	home   rotunda.NodeID
	next   rotunda.StreamID // the program of this node, if it is the standby of a translated room
}

// FollowCaptions implements feature.LiveCaptions. A slow fn delays no other reader.
func (sv *service) FollowCaptions(ctx context.Context, id rotunda.RoomID, fn func(*room.State, caption.History) error) error {
	c, release, err := sv.hold(ctx, id)
	if err != nil {
		return err
	}
	defer release()
	wake := make(chan struct{}, 1)
	c.mu.Lock()
	c.readers[wake] = struct{}{}
	c.mu.Unlock()
	wait.Notify(c.changed)
	sv.host.Metrics.CaptionReaders.Add(1)
	defer func() {
		sv.host.Metrics.CaptionReaders.Add(-1)
		c.mu.Lock()
		delete(c.readers, wake)
		c.mu.Unlock()
		wait.Notify(c.changed)
	}()
	for {
		s := c.snapshot.Load()
		if err := fn(s.state, s.history); err != nil {
			return err
		}
		if !wait.Receive(ctx, wake) {
			return ctx.Err()
		}
	}
}

// update replaces the room's state, unless s is older.
func (c *roomCaptions) update(s *room.State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != nil {
		if s == c.state || s.Seq < c.state.Seq {
			return
		}
		if s.Home != c.state.Home {
			c.previous = [2]rotunda.NodeID{c.state.Standby.Node, c.state.Home}
			c.endTenure()
		}
	}
	if c.state == nil || s.Home != c.state.Home {
		c.tenure, c.endTenure = context.WithCancel(context.Background())
	}
	if c.state = s; !s.Erased.At.IsZero() {
		c.history = caption.History{}
	}
	c.share()
	wait.Notify(c.changed)
}

// share makes the current state and history visible to readers. The caller holds c.mu.
func (c *roomCaptions) share() {
	c.snapshot.Store(&captionSnapshot{c.state, c.history, c.tenure})
	wait.Notify(c.unread)
	wait.Notify(c.untranslated)
}

// wakeReaders wakes all readers after each change, until ctx ends.
func (c *roomCaptions) wakeReaders(ctx context.Context) {
	var readers []chan struct{}
	for wait.Receive(ctx, c.unread) {
		c.mu.Lock()
		readers = slices.AppendSeq(readers[:0], maps.Keys(c.readers))
		c.mu.Unlock()
		for batch := range slices.Chunk(readers, captionWakeBatch) {
			for _, wake := range batch {
				wait.Notify(wake)
			}
			runtime.Gosched()
		}
	}
}

// source returns the stream that this node needs now.
func (c *roomCaptions) source() captionSource {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, self := c.state, c.host.Config.ID
	if s.Phase != room.Live || !s.Captions.InUse() || s.Home != self && s.Standby.Node != self && len(c.readers) == 0 {
		return captionSource{}
	}
	source := captionSource{stream: rotunda.StreamID{Room: s.ID, Track: rotunda.Captions, Epoch: s.Epoch}, home: s.Home}
	if s.Standby.Node == self && s.Home != self && len(s.Captions.Translations) > 0 {
		source.next = rotunda.StreamID{Room: s.ID, Track: rotunda.Program, Epoch: s.Standby.Epoch}
	}
	return source
}

// run publishes or replicates the current source, until ctx ends.
func (c *roomCaptions) run(ctx context.Context) {
	var current captionSource
	var role sync.WaitGroup
	stop := func() {}
	for {
		if next := c.source(); next != current {
			stop()
			role.Wait()
			replicated := current.home != ""
			ctx, cancel := context.WithCancel(ctx)
			current, stop = next, cancel
			switch next.home {
			case "":
			case c.host.Config.ID:
				role.Go(func() { c.publish(ctx, next.stream, replicated) })
			default:
				role.Go(func() { c.replicate(ctx, next) })
			}
		}
		if !wait.Receive(ctx, c.changed) {
			stop()
			role.Wait()
			return
		}
	}
}

// publish makes this node accept lines, translate them and send heartbeats, until ctx ends. If the node has not replicated the
// history, it first tries to load it from the previous standby and home. The standby has it if the home has failed.
func (c *roomCaptions) publish(ctx context.Context, stream rotunda.StreamID, replicated bool) {
	c.mu.Lock()
	previous := c.previous
	c.mu.Unlock()
	for _, node := range previous {
		if !replicated && node != "" {
			entries := c.fetchHistory(ctx, node)
			c.edit(func(h *caption.History) { new(caption.Replica).Repair(h, entries) })
		}
	}
	pub, err := c.host.Mesh.Publish(stream)
	if err != nil {
		c.host.Logger.Error("cannot publish the captions", "room", c.room.ID(), "error", err)
		return
	}
	defer pub.Close()
	c.mu.Lock()
	c.pub = pub
	clear(c.languages)
	c.mu.Unlock()
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.translate(ctx) })
	running.Go(func() { c.reportProblems(ctx) })
	heartbeat := time.NewTicker(captionHeartbeat)
	defer heartbeat.Stop()
	for ctx.Err() == nil {
		c.mu.Lock()
		c.finishPaused()
		c.send(caption.Update{LastFinal: c.history.LastFinal()})
		c.mu.Unlock()
		wait.Either(ctx, heartbeat.C, pub.WantedChanged())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pub = nil
}

// add publishes an entry and adds it to the history. The caller holds c.mu, and c.pub is set.
func (c *roomCaptions) add(e caption.Entry) {
	c.send(caption.Update{LastFinal: c.history.LastFinal(), Entry: &e})
	c.history.Add(e)
}

// send writes an update to the caption stream. The caller holds c.mu, and c.pub is set.
func (c *roomCaptions) send(u caption.Update) {
	for _, payload := range u.Payloads() {
		c.frames++
		c.pub.Write(&rotunda.Frame{Seq: c.frames, Origin: c.host.Mesh.Correct(time.Now()).UnixMicro(), Level: 127, Payload: payload})
	}
}

// edit calls fn with the history, and shares the result if a line was added.
func (c *roomCaptions) edit(fn func(*caption.History)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.history.Last()
	if fn(&c.history); c.history.Last() != before {
		c.share()
	}
}

// replicate applies the home's updates to the history until ctx ends, and requests the lines that it has missed.
func (c *roomCaptions) replicate(ctx context.Context, source captionSource) {
	frames := make(chan rotunda.Frame, 2*caption.Burst)
	sub, err := c.host.Mesh.Subscribe(source.stream, source.home, func(f *rotunda.Frame) {
		wait.TrySend(frames, rotunda.Frame{Seq: f.Seq, Payload: bytes.Clone(f.Payload)}) // repaired like any other loss
	})
	if err != nil {
		c.host.Logger.Error("cannot subscribe to the captions", "room", c.room.ID(), "error", err)
		return
	}
	defer sub.Close()
	// A standby watches the home only while its own program has a subscriber. Without one, a room that has readers but no
	// listeners would wait for gossip to detect the home's failure.
	if source.next != (rotunda.StreamID{}) {
		if program, err := c.host.Mesh.Subscribe(source.next, c.host.Config.ID, func(*rotunda.Frame) {}); err == nil {
			defer program.Close()
		}
	}
	var replica caption.Replica
	var repair <-chan time.Time // set while a repair is scheduled
	for {
		select {
		case <-ctx.Done():
			return
		case f := <-frames:
			c.edit(func(h *caption.History) { replica.Receive(h, f.Seq, f.Payload) })
			if repair == nil && replica.Behind(&c.snapshot.Load().history) {
				repair = time.After(captionReorderWait)
			}
		case <-repair:
			if repair = nil; !replica.Behind(&c.snapshot.Load().history) {
				continue
			}
			c.host.Metrics.CaptionRepairs.Inc()
			entries := c.fetchHistory(ctx, source.home)
			c.edit(func(h *caption.History) { replica.Repair(h, entries) })
			if replica.Behind(&c.snapshot.Load().history) {
				repair = time.After(captionHeartbeat)
			}
		}
	}
}
