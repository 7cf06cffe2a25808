package rooms

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/node/rooms/desired"
)

// tailMax is how long a standby continues to record a speaker after a mute.
const tailMax = time.Second

// recordTails makes a standby record the home's own speakers for tailMax after they are muted or have left the stage. The standby
// may learn of a mute first, and would otherwise lack frames that listeners have heard. It relays these frames, but does not play them.
// Speakers at other nodes are excluded, because those nodes may forward frames that the home has already blocked. The caller holds r.mu.
func (r *server) recordTails(view desired.Room) {
	h := r.home
	if h == nil || !view.Live || h.recordTarget.Load() == nil || h.writes() {
		return
	}
	for _, p := range h.newlyMutedAtHome(view.Pulls()) {
		sub, err := h.mesh.Subscribe(p.Stream, p.Origin, func(f *rotunda.Frame) {
			if t := h.recordTarget.Load(); t != nil {
				h.store(t, time.Now(), &p, f, true)
			}
		}, r.options...)
		if err != nil {
			h.logger.Error("cannot subscribe to a speaker's stream", "stream", p.Stream.String(), "origin", p.Origin, "error", err)
			continue
		}
		user := voiceOf(p).user
		r.tails = append(r.tails, user)
		time.AfterFunc(tailMax, func() {
			sub.Close()
			r.mu.Lock()
			defer r.mu.Unlock()
			i := slices.Index(r.tails, user)
			if r.tails = slices.Delete(r.tails, i, i+1); !r.closed {
				r.silence(r.view())
			}
		})
	}
}

// newlyMutedAtHome returns the speakers at the active home who are audible now, and muted or absent in next.
func (h *home) newlyMutedAtHome(next []desired.Pull) []desired.Pull {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.sources), func(p desired.Pull) bool {
		stays := slices.ContainsFunc(next, func(n desired.Pull) bool { return n.SSRC == p.SSRC && !n.Muted })
		return stays || p.Muted || h.other == nil || p.Origin != h.other.Origin
	})
}
