package control

import (
	"context"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// retryWait is how long to wait before asking a log again that did not answer.
const retryWait = 100 * time.Millisecond

// follower keeps one room up to date for everybody on this node who has to do with it.
type follower struct {
	id     rotunda.RoomID
	loaded chan struct{} // closed by followers.follow: state is there, or err says why not
	gone   bell          // rung when the room is followed no longer

	// guarded by followers.mu
	users     int
	idleSince time.Time
	reads     bool        // followers.follow runs, or is about to
	missed    bool        // the log may have more than it has read
	read      time.Time   // when it was done last
	ticked    time.Time   // when this node last did what was due
	dueIn     *room.State // the state whose deadline is dueAt
	dueAt     time.Time
	audited   time.Time          // when this node last compared the log with its copy
	ctx       context.Context    // of what is done for it; nil before Run has begun with it
	cancel    context.CancelFunc // of ctx

	control *Control
	batcher batcher
	logs    int // witness.met when it was loaded

	mu      sync.Mutex // guards the rest
	opened             // as the room is now; zero before it is loaded
	err     error      // final, where loading failed
	held    time.Time  // until then the log is not folded
	recent  []Change   // the latest changes, the last one leads to state
	changed bell       // rung and replaced with every change
}

// bell rings once. Whoever waits for that has a channel, or is called: context.AfterFunc needs no goroutine until then.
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

// adopt takes entries that may be known already. It ends at the first that does not continue what is known.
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
		f.state, f.peer, changed = change.State, "", true
		f.recent = append(f.recent[f.old():], change) // readers hold slices, and never look behind their end
		if event.Type == room.EventErased {           // nobody is told what was before
			f.recent = []Change{{State: change.State}}
		}
	}
	return nil
}

// old is how many of the recent changes are kept no longer. The caller holds f.mu.
func (f *follower) old() (n int) {
	soon := f.control.cfg.Now().Add(-recentFor)
	for n < len(f.recent) && len(f.recent)-n >= recentMax && (len(f.recent)-n >= recentMost || f.recent[n].Event.At.Before(soon)) {
		n++
	}
	return n
}

// tell says that there is something new. The caller holds f.mu.
func (f *follower) tell() {
	if f.peer == "" { // this node vouches for what it has from the log
		f.control.checkpoints.note(f.id, f.tail.At)
	}
	f.changed.ring()
	f.changed = newBell()
}

// jump goes to what was read anew, where that is ahead. Whoever follows gets a snapshot.
func (f *follower) jump(o opened) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o.tail.At.Seq <= f.tail.At.Seq && f.state != nil {
		return
	}
	f.opened, f.recent = o, nil
	f.tell()
}

// step is the change that e makes of s.
func step(s *room.State, e room.Event) Change {
	next := s.Clone()
	next.Apply(e)
	return Change{State: next, Event: e, Before: s}
}

// since returns the changes after seq that are known; gap says that older ones than those kept are missing. more rings with
// the next change.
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
