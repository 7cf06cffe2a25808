package control

import (
	"context"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
)

const (
	// A node pauses between two announcements for announcePauseMin, or for announcePausePerCore for each core node if that is longer.
	// The whole mesh then uses at most half of the rate that floods allow.
	announcePauseMin, announcePausePerCore = 100 * time.Millisecond, 20 * time.Millisecond
	// announcedBytesMax limits the encoded entries in one announcement, and announcedStreamsMax the streams. They keep it within the size of a flood.
	announcedBytesMax, announcedStreamsMax = 6 << 10, 64
	// announcedHistory limits the recent entries of a stream in one announcement. They include those before the urgent one, which a stalled node lacks.
	announcedHistory = 8
	// fetchedBytesMax limits the encoded entries in the response to a peer.
	fetchedBytesMax = 2 << 20
	// fetchDelay is how long a node waits for the log before it fetches announced entries from the sender.
	fetchDelay = 100 * time.Millisecond
	// unannouncedMax limits the streams that wait for an announcement. Further ones reach other nodes only through the log.
	unannouncedMax = 4096
)

// Announcement carries committed entries to the other core nodes. A node whose access to the log has stalled applies them
// like entries from the log, because the entries extend the node's hash chain.
type Announcement struct {
	Log     string            `json:"log"`
	Streams []announcedStream `json:"streams"`
}

type announcedStream struct {
	ID      rotunda.RoomID   `json:"id"`
	Seq     uint64           `json:"seq"`
	Entries []eventlog.Entry `json:"entries,omitempty"` // the last ones up to Seq
}

// announcer holds the streams that wait for the next announcement.
type announcer struct {
	wake chan struct{} // capacity 1; never closed

	mu    sync.Mutex // guards tails
	tails []eventlog.Tail
}

// Announce broadcasts the latest entries of a stream, which must be committed. It does not block.
func (c *Control) Announce(tail eventlog.Tail) {
	if c.cfg.Neighbours == nil {
		return
	}
	a := &c.announcer
	a.mu.Lock()
	defer a.mu.Unlock()
	switch i := slices.IndexFunc(a.tails, func(t eventlog.Tail) bool { return t.Stream == tail.Stream }); {
	case i >= 0 && a.tails[i].At.Seq < tail.At.Seq:
		a.tails[i] = tail
	case i < 0 && len(a.tails) < unannouncedMax:
		a.tails = append(a.tails, tail)
	}
	wait.Notify(a.wake)
}

// announceUrgent announces a room if any of its new events is urgent.
func (c *Control) announceUrgent(f *follower, events []room.Event) {
	if slices.ContainsFunc(events, room.Event.Urgent) {
		c.Announce(f.currentTail())
	}
}

func (f *follower) currentTail() eventlog.Tail {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.tail
}

// next removes the streams of one announcement from the queue.
func (a *announcer) next() (streams []announcedStream) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := min(len(a.tails), announcedStreamsMax)
	for _, t := range a.tails[:n] {
		entries := t.Copy().Entries
		streams = append(streams, announcedStream{t.Stream, t.At.Seq, lastEntries(entries[max(0, len(entries)-announcedHistory):], announcedBytesMax/n)})
	}
	if a.tails = slices.Delete(a.tails, 0, n); len(a.tails) > 0 {
		wait.Notify(a.wake)
	}
	return streams
}

// lastEntries returns the longest suffix of entries whose JSON encoding fits into size bytes.
func lastEntries(entries []eventlog.Entry, size int) []eventlog.Entry {
	const overhead = 200 // the field names, the sequence number and the hash
	for i, e := range slices.Backward(entries) {
		if size -= overhead + len(e.ID) + len(e.Data)*4/3; size < 0 {
			return entries[i+1:]
		}
	}
	return entries
}

// runAnnouncer sends announcements until ctx ends.
func (c *Control) runAnnouncer(ctx context.Context) error {
	for wait.Receive(ctx, c.announcer.wake) {
		streams, cores := c.announcer.next(), len(c.cfg.Neighbours.Members())
		if len(streams) > 0 && cores > 1 {
			if err := c.cfg.Neighbours.Announce(Announcement{c.checkpoints.logID(), streams}); err != nil {
				c.cfg.Logger.Warn("cannot announce log entries", "error", err)
			}
		}
		wait.Sleep(ctx, max(announcePauseMin, time.Duration(cores)*announcePausePerCore))
	}
	return ctx.Err()
}

// ReceiveAnnouncement applies the entries that another core node has announced. It does not block.
func (c *Control) ReceiveAnnouncement(sender rotunda.NodeID, a Announcement) {
	if a.Log != c.checkpoints.logID() { // a restored log must not receive entries of the previous one
		return
	}
	for _, announced := range a.Streams {
		if f := c.adoptFromPeer(announced.ID, announced.Entries); f != nil && f.noteAnnounced(sender, announced.Seq) {
			c.writer.spawn(f, func() { c.fetchAnnounced(f) })
		}
	}
}

// adoptFromPeer applies committed entries that came from a peer. It returns the room's follower, or nil if the room is not loaded.
func (c *Control) adoptFromPeer(id rotunda.RoomID, entries []eventlog.Entry) *follower {
	if c.cfg.PeerEntries != nil && len(entries) > 0 {
		c.cfg.PeerEntries(id, entries)
	}
	f := c.followers.loaded(id)
	if f == nil {
		return nil
	}
	before, _ := f.current()
	_ = f.adopt(entries) // fails if earlier entries are missing
	if s, _ := f.current(); s != before {
		c.Directory.Note(s.Summary())
	}
	return f
}

// noteAnnounced records that a peer has the room up to seq. It reports whether the caller must start fetchAnnounced.
func (f *follower) noteAnnounced(by rotunda.NodeID, seq uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if seq <= max(f.tail.At.Seq, f.announced) {
		return false
	}
	idle := f.announced == 0
	f.announced, f.announcedBy = seq, by
	return idle
}

// fetchAnnounced fetches a room's missing entries from the peer that announced them, until the follower has them or the attempts run out.
func (c *Control) fetchAnnounced(f *follower) {
	for attempt := 0; wait.Sleep(f.gone, fetchDelay); attempt++ {
		f.mu.Lock()
		peer, after := f.announcedBy, f.tail.At.Seq
		done := after >= f.announced || attempt == attemptsMax
		if done {
			f.announced = 0
		}
		f.mu.Unlock()
		if done {
			return
		}
		entries, err := entriesCall.Call(f.gone, c.cfg.Neighbours.Call, peer, entriesRequest{f.id, after})
		if err == nil {
			c.adoptFromPeer(f.id, entries)
		}
	}
}

var entriesCall = peercall.Method[entriesRequest, []eventlog.Entry]{Protocol: peercall.RoomEntries, Timeout: peerLoadTimeout}

// entriesRequest asks a peer for a room's entries after a sequence number.
type entriesRequest struct {
	Room  rotunda.RoomID `json:"room"`
	After uint64         `json:"after"`
}

func (c *Control) serveEntries(_ context.Context, q entriesRequest) ([]eventlog.Entry, error) {
	f := c.followers.loaded(q.Room)
	if f == nil {
		return nil, errNotLoaded
	}
	entries := slices.DeleteFunc(slices.Clone(f.currentTail().Copy().Entries), func(e eventlog.Entry) bool { return e.Seq <= q.After })
	return lastEntries(entries, fetchedBytesMax), nil
}
