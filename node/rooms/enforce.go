package rooms

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/internal/outcome"
	"rotunda/node/rooms/desired"
)

// enforceFor is how long after a decision the user's packets are tracked. All packets in flight have arrived by then.
const enforceFor = time.Second

// enforcement measures the time from a decision that mutes or removes a user to the last packet of theirs that this
// node forwards. The media path checks with one atomic load whether anything is being measured.
type enforcement struct {
	metrics  *metrics.Set
	outcomes *outcome.Recorder
	watches  atomic.Pointer[[]*watch] // copy-on-write; nil while nothing is measured

	mu   sync.Mutex // held while watches is replaced; guards seen
	seen []decision // the latest decisions measured here
}

// decision is one event or offline decision that restricts one user. An event about several users makes several
// decisions.
type decision struct {
	event string // the event's id
	user  rotunda.UserID
}

// seenMax bounds how many measured decisions are remembered. While the log is unavailable, a decision arrives twice:
// first as an offline decision, and later as an event.
const seenMax = 1024

// watch is one decision being measured.
type watch struct {
	user    rotunda.UserID
	ssrc    rotunda.SSRC
	decided time.Time
	until   time.Time

	n     atomic.Int64               // packets forwarded since the decision
	times [forwardedMax]atomic.Int64 // when the latest of them were forwarded, in ns after decided
}

// forwardedMax is how many forwarding times are kept per user. It covers more than a second of a speaker who arrives
// twice, in the program and as a separate stream.
const forwardedMax = 128

// forwarded records a packet.
func (w *watch) forwarded(now time.Time) {
	w.times[(w.n.Add(1)-1)%forwardedMax].Store(int64(now.Sub(w.decided)))
}

// last returns how long after the decision the last packet was forwarded, or 0 if none was. If before is not zero, only
// earlier packets count.
func (w *watch) last(before time.Time) (last time.Duration) {
	for i := range min(w.n.Load(), forwardedMax) {
		if at := time.Duration(w.times[i].Load()); at > last && (before.IsZero() || at < before.Sub(w.decided)) {
			last = at
		}
	}
	return last
}

// markSeen remembers a decision and reports whether it is new.
func (e *enforcement) markSeen(d decision) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if d.event == "" {
		return true
	}
	if slices.Contains(e.seen, d) {
		return false
	}
	if len(e.seen) == seenMax {
		e.seen = slices.Delete(e.seen, 0, 1)
	}
	e.seen = append(e.seen, d)
	return true
}

// begin starts to measure a decision.
func (e *enforcement) begin(w *watch) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []*watch
	if old := e.watches.Load(); old != nil {
		list = *old
	}
	list = append(slices.Clip(list), w)
	e.watches.Store(&list)
}

// mixed records a program packet that goes to listeners.
func (e *enforcement) mixed(now time.Time, sources *rotunda.Sources) {
	list := e.watches.Load()
	if list == nil {
		return
	}
	for _, w := range *list {
		for i := range sources.Len() {
			if sources.At(i) == w.ssrc {
				w.forwarded(now)
			}
		}
	}
}

// voice records a forwarded packet of a speaker's own stream.
func (e *enforcement) voice(now time.Time, ssrc rotunda.SSRC) {
	list := e.watches.Load()
	if list == nil {
		return
	}
	for _, w := range *list {
		if w.ssrc == ssrc {
			w.forwarded(now)
		}
	}
}

// settle ends the measurements that have expired.
func (e *enforcement) settle(now time.Time) { e.finish(now, "", time.Time{}) }

// finish ends the measurements that have expired, and those of the user again, who was unmuted at since. Packets after
// that time do not count, because the mixer may have applied the unmute before this node did.
func (e *enforcement) finish(now time.Time, again rotunda.UserID, since time.Time) {
	if e.watches.Load() == nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.watches.Load() == nil { // another call finished the last one
		return
	}
	var going []*watch
	for _, w := range *e.watches.Load() {
		if now.Before(w.until) && w.user != again {
			going = append(going, w)
			continue
		}
		meant := time.Time{}
		if w.user == again {
			meant = since
		}
		took := w.last(meant)
		e.metrics.Enforcement.Observe(took.Seconds())
		e.outcomes.Enforced(took)
	}
	if len(going) == 0 {
		e.watches.Store(nil)
		return
	}
	e.watches.Store(&going)
}

// restricted returns the new restrictions in a change, and when each was decided. A decision can arrive both as an
// offline decision and as an event, in either order or together. It counts once.
func restricted(before *room.State, c control.Change) map[decision]time.Time {
	what := map[decision]time.Time{}
	if before == nil {
		return what
	}
	type loss struct {
		kind room.EventType
		user rotunda.UserID
	}
	lost := map[loss]bool{}
	for _, e := range append(slices.Clip(c.OfflineEvents), c.Event) {
		users, kind := []rotunda.UserID{e.User()}, e.Type()
		takes := func(u rotunda.UserID) bool { return !before.Muted(u) }
		switch b := e.Body.(type) {
		case room.EventMuted:
		case room.EventMutedAll:
			users, kind = b.Users, room.Event{Body: room.EventMuted{}}.Type()
		case room.EventRole:
			takes = func(u rotunda.UserID) bool { return !b.Role.OnStage() && before.Role(u).OnStage() }
		case room.EventRemoved:
			takes = func(u rotunda.UserID) bool {
				r, removed := before.Removed(u)
				return !removed || !r.Ban && r.At.Add(enforceFor).Before(e.At)
			}
		default:
			continue
		}
		for _, u := range users {
			if l := (loss{kind, u}); takes(u) && !lost[l] {
				what[decision{e.ID, u}], lost[l] = e.At, true
			}
		}
	}
	return what
}

// withholdRemoved keeps the recent audio of the users that a change removes out of rewinds. The caller holds r.mu.
func (r *server) withholdRemoved(c control.Change) {
	now := time.Now()
	for _, e := range append(slices.Clip(c.OfflineEvents), c.Event) {
		if ssrc := r.state.SSRC(e.User()); e.Is[room.EventRemoved]() && ssrc != 0 && r.cfg.Mesh.Correct(now).Sub(e.At) < historyAge {
			r.withholdFromRewind(now, ssrc)
		}
	}
}

// historyAge is the age from which a decision is applied without being measured.
const historyAge = time.Minute

// enforce applies a change. It measures the restrictions of users who speak or may be heard on this node. The caller
// holds r.mu.
func (r *server) enforce(was *room.State, c control.Change) {
	var before []*watch
	mics := map[rotunda.UserID]*mic{}
	players := r.receivers.users()
	for d, decided := range restricted(was, c) {
		decided = r.cfg.Mesh.Local(decided)
		m := r.mics[d.user]
		if (m != nil || len(players) > 0) && time.Since(decided) < historyAge && r.enforced.markSeen(d) {
			before = append(before, &watch{user: d.user, ssrc: c.State.SSRC(d.user), decided: decided})
			mics[d.user] = m
		}
	}
	if c.Event.Is[room.EventUnmuted]() {
		r.enforced.finish(time.Now(), c.Event.User(), r.cfg.Mesh.Local(c.Event.At))
	}
	r.reconcile()
	r.withholdRemoved(c)
	now := time.Now()
	for _, w := range before {
		if slices.Contains(players, w.user) && r.state.Banned(w.user) {
			w.forwarded(now) // their own session received something until now
		}
		if m := mics[w.user]; m != nil {
			w.forwarded(m.lastForwarded())
		}
		w.until = now.Add(enforceFor)
		r.enforced.begin(w)
	}
}

// formerSpeakerKeep is how long a former speaker's frames are dropped by name. Every subscription to them ends long before.
const formerSpeakerKeep = 24 * time.Hour

// silence makes this node drop all frames of known speakers who are now muted or off stage, whichever node sends them.
// The caller holds r.mu.
func (r *server) silence(view desired.Room) {
	audible := map[rotunda.UserID]bool{}
	for _, s := range view.Speakers {
		r.hadMic[s.User] = time.Time{}
		audible[s.User] = audible[s.User] || !s.Muted
	}
	var silent []rotunda.UserID
	now := time.Now()
	for u, left := range r.hadMic {
		switch _, speaker := audible[u]; {
		case speaker:
		case left.IsZero():
			r.hadMic[u] = now
		case now.Sub(left) > formerSpeakerKeep:
			delete(r.hadMic, u)
			continue
		}
		if !audible[u] {
			silent = append(silent, u)
		}
	}
	slices.Sort(silent)
	if !slices.Equal(silent, r.silenced) {
		r.silenced = silent
		r.cfg.Mesh.Silence(r.id, silent)
	}
}
