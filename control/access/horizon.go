package access

import (
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda/control/room"
)

// liftedFor is how long the end of a ban is remembered. It exceeds the age of a live room's buffered captions.
const liftedFor = 24 * time.Hour

// Horizon returns the time from which h may receive a room's buffered audio and captions. It adds the bans that are not in the
// room's log to [room.State.Horizon]. Operators and the room's back end have no horizon.
func (r *Registry) Horizon(s *room.State, h Holder, stay room.Stay) time.Time {
	if h.Claims.Administers(s.ID) || h.Claims.Caption || h.Visitor.Inspecting {
		return time.Time{}
	}
	now, u := r.control.Now(), h.Claims.User
	h.Visitor.User, stay.TokenIssued = u, h.Claims.Issued
	return slices.MaxFunc([]time.Time{
		s.Horizon(now, h.Visitor, stay), r.bans.liftedAt(now, room.Bar{User: u}), r.bans.liftedAt(now, room.Bar{User: u, Host: s.Owner()}),
	}, time.Time.Compare)
}

// trackBans records which mesh-wide and host-wide bans have ended.
func (r *Registry) trackBans() {
	active := map[room.Bar]bool{}
	for b := range r.control.Directory.AllBarred {
		active[b] = true
	}
	for u := range r.people.AllBans {
		active[room.Bar{User: u}] = true
	}
	r.bans.update(r.control.Now(), active)
}

// banHistory holds the bans that this node has seen. A mesh-wide ban has no host.
type banHistory struct {
	mu     sync.Mutex // guards what follows
	active map[room.Bar]bool
	lifted map[room.Bar]time.Time
}

func (h *banHistory) update(now time.Time, active map[room.Bar]bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lifted == nil {
		h.lifted = map[room.Bar]time.Time{}
	}
	maps.DeleteFunc(h.lifted, func(_ room.Bar, at time.Time) bool { return now.Sub(at) > liftedFor })
	for b := range h.active {
		if !active[b] {
			h.lifted[b] = now
		}
	}
	h.active = active
}

// liftedAt returns when a ban ended: now if it was active at the last update, and zero if it is unknown.
func (h *banHistory) liftedAt(now time.Time, b room.Bar) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.active[b] {
		return now
	}
	return h.lifted[b]
}
