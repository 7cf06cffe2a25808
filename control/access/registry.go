package access

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/auth/token"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// followRetry is the delay before the registry follows a room again after an error.
const followRetry = 100 * time.Millisecond

// Registry holds the open access of one node. Create it with New, and call Run.
type Registry struct {
	control *control.Control
	people  *people.Store
	running context.Context // ends when Run returns
	stop    context.CancelFunc
	bans    banHistory

	trusts      atomic.Pointer[func(token.Claims) bool] // nil until SetTrust
	trustChange chan struct{}                           // capacity 1; never closed

	mu    sync.Mutex // guards rooms and its values; never held while a lease is checked or ended
	rooms map[rotunda.RoomID]*watch
}

// watch holds the leases of one room. Leases without a room are under the empty ID.
type watch struct {
	leases map[*Lease]struct{}
	users  map[rotunda.UserID]int // the number of leases of each user
	state  *room.State            // the newest state that the leases were checked against
	stop   context.CancelFunc
}

// A Lease is one client's open access to a room.
type Lease struct {
	registry *Registry
	request  Request
	room     rotunda.RoomID
	opened   uint64    // the sequence number of the state that admitted the holder
	removed  time.Time // the holder's last removal in that state; zero: none

	mu     sync.Mutex // guards what follows, and is held while end runs
	end    func(Loss) // nil before Bind
	loss   *Loss      // set if access was lost before Bind
	closed bool
	expiry *time.Timer // nil unless Request.Until is set
}

// New returns an empty Registry.
func New(c *control.Control, p *people.Store) *Registry {
	running, stop := context.WithCancel(context.Background())
	return &Registry{control: c, people: p, running: running, stop: stop, rooms: map[rotunda.RoomID]*watch{}, trustChange: make(chan struct{}, 1)}
}

// SetTrust sets the function that reports whether a token's key is still trusted. Run then ends the leases of other tokens.
func (r *Registry) SetTrust(trusts func(token.Claims) bool) {
	r.trusts.Store(&trusts)
	wait.Notify(r.trustChange)
}

// Open registers access to a room, or returns why it is not allowed. s is the state on which the caller has admitted the
// holder, or nil for a transport without a room. The caller must call Bind, and finally Close.
func (r *Registry) Open(s *room.State, q Request) (*Lease, error) {
	if q.Transport != Internal && !slices.Contains(Transports(), q.Transport) {
		panic("access: unknown transport " + string(q.Transport))
	}
	l := &Lease{registry: r, request: q}
	if s != nil {
		removal, _ := s.Removed(q.Claims.User)
		l.room, l.opened, l.removed = s.ID, s.Seq, removal.At
	}
	// Register before checking, so that a concurrent change is not missed.
	if err := l.check(r.add(l, s), r.BannedHolder); err != nil {
		l.Close()
		return nil, err
	}
	if !q.Until.IsZero() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.expiry = time.AfterFunc(q.Until.Sub(r.control.Now()), func() { l.lose(Loss{Err: tokenError{token.ErrExpired}}) })
	}
	return l, nil
}

// add registers a lease, and returns the newer of s and the state that the room's other leases were last checked against.
func (r *Registry) add(l *Lease, s *room.State) *room.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.rooms[l.room]
	if w == nil {
		w = &watch{leases: map[*Lease]struct{}{}, users: map[rotunda.UserID]int{}, stop: func() {}}
		r.rooms[l.room] = w
		if s != nil {
			var ctx context.Context
			ctx, w.stop = context.WithCancel(r.running)
			r.follow(ctx, s.ID, w)
		}
	}
	w.leases[l] = struct{}{}
	w.users[l.request.Claims.User]++
	if w.state == nil || s.Seq > w.state.Seq {
		w.state = s
	}
	return w.state
}

// follow checks a room's leases after each of its changes, until ctx ends.
func (r *Registry) follow(ctx context.Context, id rotunda.RoomID, w *watch) {
	r.control.Attend(ctx, id, 0, func(c control.Change) error {
		for _, l := range r.advance(w, c) {
			if err := l.Lost(c); err != nil {
				l.lose(Loss{err, c})
			}
		}
		return nil
	}, func(error) {
		if wait.Sleep(ctx, followRetry) {
			r.follow(ctx, id, w)
		}
	})
}

// advance records a change, and returns the leases that must be checked against it.
func (r *Registry) advance(w *watch, c control.Change) []*Lease {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.State.Seq >= w.state.Seq {
		w.state = c.State
	}
	if !affects(c) {
		return nil
	}
	return slices.Collect(maps.Keys(w.leases))
}

// Run checks all leases after each change of keys, and each ban and revocation that is not part of their room's log, until ctx ends.
func (r *Registry) Run(ctx context.Context) error {
	defer r.stop()
	r.trackBans()
	for {
		changes := people.Changes{All: true}
		select {
		case <-ctx.Done():
			return nil
		case <-r.people.Changed():
			changes = r.people.TakeChanges()
		case <-r.control.Directory.BarredChanged():
		case <-r.trustChange:
		}
		holders := map[*room.State]rotunda.UserID{}
		bannedHolder := func(s *room.State) rotunda.UserID {
			if _, known := holders[s]; !known {
				holders[s] = r.BannedHolder(s)
			}
			return holders[s]
		}
		for l, s := range r.affected(changes) {
			if err := l.check(s, bannedHolder); err != nil {
				l.lose(Loss{Err: err})
			}
		}
		if changes.All || changes.Bans {
			r.trackBans()
		}
	}
}

// affected returns the leases that must be checked after changes, each with the newest state of its room.
func (r *Registry) affected(changes people.Changes) map[*Lease]*room.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[*Lease]*room.State{}
	for _, w := range r.rooms {
		for l := range w.leases {
			if changes.Affect(&l.request.Claims) {
				all[l] = w.state
			}
		}
	}
	return all
}

// Holds reports whether a user has open access to a room at this node.
func (r *Registry) Holds(id rotunda.RoomID, u rotunda.UserID) bool {
	return u != "" && r.Connected(id, u)
}

// Connected is like Holds, but an empty u stands for any client without a token.
func (r *Registry) Connected(id rotunda.RoomID, u rotunda.UserID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.rooms[id]
	return w != nil && w.users[u] > 0
}

// Bind sets the function that ends the access. It is called at most once, and never after Close has returned. If access
// is already lost, Bind calls it. It must return quickly, and must not call the lease's Bind or Close.
func (l *Lease) Bind(end func(Loss)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.end = end; l.loss != nil {
		end(*l.loss)
	}
}

func (l *Lease) lose(loss Loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.unregister() {
		return
	}
	if l.end == nil {
		l.loss = &loss
		return
	}
	l.end(loss)
}

// Close removes the lease from the registry. It may be called more than once.
func (l *Lease) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unregister()
}

// unregister removes the lease, and reports whether it was still open. The caller holds l.mu.
func (l *Lease) unregister() bool {
	if l.closed {
		return false
	}
	if l.closed = true; l.expiry != nil {
		l.expiry.Stop()
	}
	r, u := l.registry, l.request.Claims.User
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.rooms[l.room]
	delete(w.leases, l)
	if w.users[u]--; w.users[u] == 0 {
		delete(w.users, u)
	}
	if len(w.leases) == 0 {
		delete(r.rooms, l.room)
		w.stop()
	}
	return true
}
