package control

import (
	"context"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// retryWait is how long to wait before asking a log again that did not answer.
const retryWait = 100 * time.Millisecond

// follower keeps one room's state up to date for all its users on this node.
type follower struct {
	id     rotunda.RoomID
	loaded chan struct{} // closed by followers.follow once state or err is set
	gone   bell          // rung when the room is followed no longer

	// guarded by followers.mu
	users     int
	idleSince time.Time
	reads     bool        // followers.follow runs, or is about to
	missed    bool        // the log may have more than it has read
	read      time.Time   // time of the last read
	ticked    time.Time   // local time of this node's last Tick
	dueIn     *room.State // the state whose deadline is dueAt
	dueAt     time.Time
	audited   time.Time          // when this node last compared the log with its copy
	ctx       context.Context    // context of its reads; nil until supervise starts the first
	cancel    context.CancelFunc // of ctx

	control *Control
	batcher batcher
	barrier wait.Barrier // shares the reads of Control.Sync
	logs    int          // checkpoints.met at load time

	mu      sync.Mutex // guards the rest
	opened             // the current state; zero until loaded
	err     error      // final, where loading failed
	held    time.Time  // compaction is delayed until this time
	recent  []Change   // the latest changes, the last one leads to state
	changed bell       // rung and replaced with every change

	anchor clockAnchor // zero until an event that this node has followed sets a deadline

	announced   uint64 // the sequence number that is being fetched from announcedBy; 0 if none is
	announcedBy rotunda.NodeID
}

// bell is a one-shot signal. It is a context so that waiters can use context.AfterFunc instead of a goroutine.
type bell struct {
	context.Context
	ring context.CancelFunc
}

func newBell() bell {
	ctx, ring := context.WithCancel(context.Background())
	return bell{ctx, ring}
}

// current is the newest state and its position in the log.
func (f *follower) current() (*room.State, eventlog.Position) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state, f.tail.At
}

// adopt applies entries, skipping known ones. It fails at the first entry that does not continue the stream.
func (f *follower) adopt(entries []eventlog.Entry) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	changed := false
	defer func() {
		if changed {
			f.tell()
		}
	}()
	for _, e := range entries {
		if e.Seq <= f.tail.At.Seq {
			continue
		}
		event, err := f.take(f.control, e)
		if err != nil {
			return err
		}
		change := step(f.state, event)
		if !event.Fact && !change.State.Deadline().Equal(f.state.Deadline()) {
			f.anchor = clockAnchor{event.At, time.Now()}
		}
		f.state, f.peer, changed = change.State, "", true
		f.recent = append(f.recent[f.old():], change) // readers hold slices but never read past their end
		if event.Is[room.EventErased]() {             // do not deliver changes from before an erasure
			f.recent = []Change{{State: change.State}}
		}
	}
	return nil
}

// old returns the number of recent changes to discard. The caller holds f.mu.
func (f *follower) old() (n int) {
	soon := f.control.cfg.Now().Add(-recentFor)
	for n < len(f.recent) && len(f.recent)-n >= recentMax && (len(f.recent)-n >= recentMost || f.recent[n].Event.At.Before(soon)) {
		n++
	}
	return n
}

// tell updates the checkpoint and wakes the readers. The caller holds f.mu.
func (f *follower) tell() {
	if f.peer == "" { // checkpoint only what came from the log
		f.control.checkpoints.note(f.id, f.tail.At)
	}
	f.changed.ring()
	f.changed = newBell()
}

// jump replaces the state with a reloaded one if that is newer. Readers get a snapshot.
func (f *follower) jump(o opened) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.tail.At.Seq <= f.tail.At.Seq && f.state != nil {
		return
	}
	f.opened, f.recent, f.anchor = o, nil, clockAnchor{}
	f.tell()
}

// step returns the change that results from applying e to s.
func step(s *room.State, e room.Event) Change {
	next := s.Clone()
	next.Apply(e)
	return Change{State: next, Event: e, Before: s}
}

// since returns the cached changes after seq. gap is true if the cache does not reach back that far. more fires on the
// next change.
func (f *follower) since(seq uint64) (changes []Change, gap bool, more bell) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if seq >= f.state.Seq {
		return nil, false, f.changed
	}
	missing := f.state.Seq - seq
	if missing > uint64(len(f.recent)) {
		return nil, true, f.changed
	}
	return f.recent[uint64(len(f.recent))-missing:], false, f.changed
}
