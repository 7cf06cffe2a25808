package control

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/outbox"
	"rotunda/control/room"
)

// overlays holds the offline decisions that are not in the log yet. Readers of a room see these decisions applied on
// top of the log's state. The writer appends them to the log before it commits any other command for that room.
type overlays struct {
	c      *Control
	cfg    *outbox.Config // nil disables offline decisions
	outbox *outbox.Outbox

	mu               sync.Mutex // guards what follows
	unavailableUntil time.Time
	silentUntil      time.Time // until then, confirm does not wait for the log
	rooms            map[rotunda.RoomID]*overlay
	own              map[string]struct{} // IDs of this node's decisions
	all              int
	settled          *simplelru.LRU[string, struct{}] // IDs of recent decisions that were appended or became obsolete
}

// overlay holds one room's offline decisions.
type overlay struct {
	users     int       // number of open lenses on this overlay
	decisions []*held   // pending decisions; existing elements are never overwritten
	gone      []*held   // recently settled decisions, which still apply to older states; never overwritten
	version   uint64    // incremented whenever decisions changes
	changed   bell      // signaled and replaced whenever decisions changes
	retryAt   time.Time // when to look for the room in the log again; zero unless it was missing

	// The remaining fields cache the last result of overlays.over: over is the state base with the decisions applied.
	base *room.State
	at   uint64 // the overlay's version when the result was cached
	over *room.State
}

// held is an offline decision with its local bookkeeping.
type held struct {
	OfflineDecision        // immutable
	own             bool   // this node made the decision; immutable
	version         uint64 // the overlay's version when the decision was added; immutable

	heard   time.Time // when the decision was last received; guarded by overlays.mu
	settled uint64    // only in overlay.gone: the sequence number at which the decision was settled; immutable
	dropped time.Time // only in overlay.gone: when the decision was settled; immutable
}

// settledKeep is how long a decision that has been appended, or has become obsolete, is still applied to room states
// from before that point.
const settledKeep = time.Minute

// settledMax is how many settled IDs are remembered in order to ignore late duplicates.
const settledMax = 2 * peerDecisionsMax

func newOverlays(c *Control) *overlays {
	o := &overlays{c: c, cfg: c.cfg.Outage, rooms: map[rotunda.RoomID]*overlay{}, own: map[string]struct{}{}}
	o.settled, _ = simplelru.NewLRU[string, struct{}](settledMax, nil) // fails only if the size is not positive
	o.outbox = outbox.New(o.cfg, c.cfg.Disk, c.cfg.Logger)
	o.outbox.Restore(o.restore)
	for _, r := range o.rooms {
		slices.SortFunc(r.decisions, func(x, y *held) int { return x.Events[0].At.Compare(y.Events[0].At) })
	}
	return o
}

// restore reloads a decision that this node acknowledged but did not append before it stopped.
func (o *overlays) restore(name string, data []byte) (outbox.Seal, error) {
	f, err := parseDecision(data, plaintext)
	if err != nil {
		return nil, err
	}
	if f.ID != name {
		return nil, fmt.Errorf("%w: the file contains decision %s", errMalformedDecision, f.ID)
	}
	if !o.add(f, true) {
		return nil, errTooManyPending
	}
	o.c.cfg.Logger.Info("restored a pending offline decision", "room", f.Room, "peer", f.Node)
	return o.sealer(f), nil
}

// logUnavailable reports whether the log is unavailable or has recently timed out. If so, commands that may be decided
// offline do not try the log.
func (o *overlays) logUnavailable() bool {
	if !o.c.Available() {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Now().Before(o.unavailableUntil)
}

func (o *overlays) markUnavailable() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unavailableUntil = time.Now().Add(o.c.Timeout(outageAssumedFor))
}

func (o *overlays) pending(id rotunda.RoomID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.rooms[id]
	return r != nil && len(r.decisions) > 0
}

// of returns the room's pending decisions.
func (o *overlays) of(id rotunda.RoomID) []OfflineDecision {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.rooms[id]
	if r == nil {
		return nil
	}
	decisions := make([]OfflineDecision, len(r.decisions))
	for i, h := range r.decisions {
		decisions[i] = h.OfflineDecision
	}
	return decisions
}

// eventsOf returns the events of the decisions.
func eventsOf(decisions []OfflineDecision) []room.Event {
	var events []room.Event
	for _, f := range decisions {
		events = append(events, f.Events...)
	}
	return events
}

// add records a decision and ignores duplicates. It returns false if a limit is reached.
func (o *overlays) add(f OfflineDecision, own bool) bool {
	now := time.Now()
	if s := o.c.followers.peek(f.Room); s != nil && f.adopted(s) {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.settled.Contains(f.ID) {
		return true
	}
	if r := o.rooms[f.Room]; r != nil {
		if i := slices.IndexFunc(r.decisions, func(h *held) bool { return h.ID == f.ID }); i >= 0 {
			r.decisions[i].heard = now
			return true
		}
	}
	if own && len(o.own) >= ownDecisionsMax || !own && o.all-len(o.own) >= peerDecisionsMax {
		return false
	}
	if r := o.rooms[f.Room]; r != nil && len(r.decisions) >= roomDecisionsMax {
		return false
	}
	r := o.overlay(f.Room)
	o.all++
	if own {
		o.own[f.ID] = struct{}{}
	}
	r.change(append(r.decisions, &held{OfflineDecision: f, own: own, version: r.version + 1, heard: now}))
	return true
}

// lacks reports whether this node's decision with the given name is still waiting to be appended to the log.
func (o *overlays) lacks(name string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, waits := o.own[name]
	return waits
}

// overlay returns a room's overlay, creating it if needed. The caller holds o.mu.
func (o *overlays) overlay(id rotunda.RoomID) *overlay {
	r := o.rooms[id]
	if r == nil {
		r = &overlay{changed: newBell()}
		o.rooms[id] = r
		o.outbox.Wake()
	}
	return r
}

// lies returns the decisions that apply on top of s. The caller holds o.mu.
func (r *overlay) lies(s *room.State) (over []*held) {
	over = slices.Clone(r.decisions)
	for _, h := range r.gone {
		if s.Seq < h.settled {
			over = append(over, h)
		}
	}
	return over
}

// change replaces the decisions and wakes the readers. The caller holds o.mu.
func (r *overlay) change(decisions []*held) {
	r.decisions, r.base, r.over = decisions, nil, nil
	r.version++
	r.changed.ring()
	r.changed = newBell()
}

// drop marks decisions as settled: by the sequence number seq, they were either appended or had become obsolete. For
// settledKeep they still apply to states before seq, so that a reader that lags behind never sees a decision undone.
func (o *overlays) drop(id rotunda.RoomID, decisions []OfflineDecision, seq uint64) {
	gone := map[string]bool{}
	for _, f := range decisions {
		gone[f.ID] = true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.rooms[id]
	if r == nil {
		return
	}
	var keep []*held
	for _, h := range r.decisions {
		if !gone[h.ID] {
			keep = append(keep, h)
			continue
		}
		o.all--
		delete(o.own, h.ID)
		o.settled.Add(h.ID, struct{}{})
		past := &held{OfflineDecision: h.OfflineDecision, version: h.version, settled: seq, dropped: time.Now()}
		r.gone = append(slices.Clip(r.gone[max(0, len(r.gone)+1-roomDecisionsMax):]), past)
	}
	if len(keep) != len(r.decisions) {
		r.change(keep)
	}
	o.forget(id, r)
}

// forget deletes a room's overlay if it is unused. The caller holds o.mu.
func (o *overlays) forget(id rotunda.RoomID, r *overlay) {
	if r.users == 0 && len(r.decisions) == 0 && len(r.gone) == 0 {
		delete(o.rooms, id)
	}
}

// over returns s with the pending decisions applied, or s itself if there are none.
func (o *overlays) over(id rotunda.RoomID, s *room.State) *room.State {
	over, _ := o.overAt(id, s)
	return over
}

func (o *overlays) overAt(id rotunda.RoomID, s *room.State) (*room.State, uint64) {
	o.mu.Lock()
	r := o.rooms[id]
	if r == nil {
		defer o.mu.Unlock()
		return s, 0
	}
	if r.base == s && r.at == r.version {
		defer o.mu.Unlock()
		return r.over, r.at
	}
	decisions, version := r.lies(s), r.version
	o.mu.Unlock()
	if len(decisions) == 0 {
		return s, version
	}
	var events []room.Event
	for _, h := range decisions {
		events = append(events, h.Events...)
	}
	over := s.Overlay(events)
	o.mu.Lock()
	defer o.mu.Unlock()
	if r.version == version {
		if r.base == s {
			return r.over, version // a concurrent call cached it first; return the same pointer
		}
		r.base, r.at, r.over = s, version, over
	}
	return over, version
}

// review drops the decisions that this node has seen in the log, and returns the rooms whose decisions should be
// appended now. The argument here reports whether the log is available; if it is false, review returns no rooms.
// Otherwise it returns the rooms for which this node has made pending decisions. If late is true, it also returns the
// rooms that this node follows and that have pending decisions from other nodes.
func (o *overlays) review(now time.Time, here, late bool) []rotunda.RoomID {
	var todo []rotunda.RoomID
	o.mu.Lock()
	ids := make([]rotunda.RoomID, 0, len(o.rooms))
	for id := range o.rooms {
		ids = append(ids, id)
	}
	o.mu.Unlock()
	for _, id := range ids {
		s := o.c.followers.peek(id)
		var gone []OfflineDecision
		own, open := false, false
		o.mu.Lock()
		if r := o.rooms[id]; r != nil {
			r.gone = slices.DeleteFunc(slices.Clone(r.gone), func(h *held) bool { return now.Sub(h.dropped) > settledKeep })
			o.forget(id, r)
			for _, h := range r.decisions {
				switch {
				case s != nil && (h.adopted(s) || s.Phase == room.Ended), s == nil && here && !h.own && now.Sub(h.heard) > peerDecisionTTL:
					gone = append(gone, h.OfflineDecision)
				default:
					own, open = own || h.own, true
				}
			}
			open = open && !now.Before(r.retryAt)
		}
		o.mu.Unlock()
		if len(gone) > 0 {
			var seq uint64 // 0 if the room is not followed, since it then has no readers
			if s != nil {
				seq = s.Seq
			}
			o.drop(id, gone, seq)
		}
		if here && open && (own || late && s != nil) {
			todo = append(todo, id)
		}
	}
	slices.SortFunc(todo, func(a, b rotunda.RoomID) int { return cmp.Compare(a, b) })
	return todo
}

// lens applies a room's offline decisions to the changes that one reader receives. Only that reader may use the lens.
type lens struct {
	o       *overlays
	id      rotunda.RoomID
	entry   *overlay
	version uint64      // overlay version last delivered
	base    *room.State // log state last delivered
	last    *room.State // base with the decisions applied; nil before the first delivery
}

// lens returns a new lens for a room. The caller must close it.
func (o *overlays) lens(id rotunda.RoomID) *lens {
	o.mu.Lock()
	defer o.mu.Unlock()
	l := &lens{o: o, id: id, entry: o.overlay(id)}
	l.entry.users++
	return l
}

func (l *lens) close() {
	l.o.mu.Lock()
	defer l.o.mu.Unlock()
	l.entry.users--
	l.o.forget(l.id, l.entry)
}

// change applies the pending decisions to a change from the log.
func (l *lens) change(c Change) Change {
	if l == nil { // the reader wants committed changes only
		return c
	}
	decisions := l.since(c.State)
	over, version := l.o.overAt(l.id, c.State)
	if c.Before != nil && c.Before == l.base {
		c.Before = l.last
	} else if c.Before != nil {
		c.Before = l.o.over(l.id, c.Before)
	}
	l.base, l.last, l.version = c.State, over, version
	c.State, c.OfflineEvents = over, decisions
	return c
}

// news reports whether the offline decisions have changed the room since the last delivery to the reader and, if so,
// returns that change. s is the latest state from the log. The result more is signaled when the decisions change again.
func (l *lens) news(s *room.State) (c Change, changed bool, more bell) {
	l.o.mu.Lock()
	version, more := l.entry.version, l.entry.changed
	l.o.mu.Unlock()
	if version == l.version {
		return Change{}, false, more
	}
	decisions, before := l.since(s), l.last
	over, version := l.o.overAt(l.id, s)
	l.base, l.last, l.version = s, over, version
	changed = over != before && !(before == nil && over == s) // a resuming reader has already seen the log's state
	return Change{State: over, OfflineEvents: decisions}, changed, more
}

// since returns the events of the offline decisions that the reader has not received yet. s is the log's state that
// will be delivered with them.
func (l *lens) since(s *room.State) []room.Event {
	l.o.mu.Lock()
	defer l.o.mu.Unlock()
	var events []room.Event
	for _, h := range l.entry.decisions {
		if h.version > l.version {
			events = append(events, h.Events...)
		}
	}
	for _, h := range l.entry.gone {
		if h.version > l.version && s.Seq < h.settled {
			events = append(events, h.Events...)
		}
	}
	return events
}
