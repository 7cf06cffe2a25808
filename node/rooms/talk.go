package rooms

import (
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

// talkEvery is how often a home reports talk times to the log. A room accepts one report in 20 s.
const talkEvery = 30 * time.Second

// reportTalk tells the log who has talked since the last time, and how many listen.
func (r *server) reportTalk(h *home) {
	r.cfg.Tasks.Start(func(ctx context.Context) {
		_ = r.tellTalk(ctx, h) // the log is away, or another report was just accepted: there is a next time
	})
}

// settleMax is how long a home that is over tries to report its last talk times.
const settleMax = time.Minute

// settleTalk is reportTalk for a home that is over. It has no next time, so it tries until the log takes the report.
func (r *server) settleTalk(h *home) {
	r.cfg.Tasks.Start(func(ctx context.Context) {
		defer r.keep()()
		ctx, cancel := context.WithTimeout(ctx, settleMax)
		defer cancel()
		for {
			err := r.tellTalk(ctx, h)
			if err == nil || errors.Is(err, room.ErrEnded) || errors.Is(err, control.ErrUnknownRoom) {
				return
			}
			select {
			case <-ctx.Done():
				r.cfg.Logger.Warn("the last talk times of a room are not recorded", "room", r.id, "error", err)
				return
			case <-time.After(settleMax / 60):
			}
		}
	})
}

// tellTalk reports once. What the log does not take stays with h.
func (r *server) tellTalk(ctx context.Context, h *home) error {
	h.reporting.Lock()
	defer h.reporting.Unlock()
	talk := h.takeTalk()
	if len(talk) == 0 {
		return nil
	}
	r.mu.Lock()
	report := room.Speaking{Node: r.state.Home, Talk: talk}
	r.mu.Unlock()
	if sum, known, _ := r.present.newest(); known != nil && report.Node == r.cfg.Node {
		report.Heard, report.Listeners = true, sum.Listeners
	}
	_, err := r.cfg.Control.Do(ctx, r.id, room.Actor{System: true}, report)
	if err != nil {
		h.returnTalk(talk)
	}
	return err
}

// spell is how long one voice has been heard in a row. It saves a lone voice two map lookups for each frame.
type spell struct {
	ssrc  rotunda.SSRC
	heard time.Duration
}

// countTalk adds a frame to a speaker's talk time. The caller holds h.mixMu.
func (h *home) countTalk(ssrc rotunda.SSRC) {
	if ssrc != h.spell.ssrc || h.spell.heard >= time.Second {
		h.endSpell()
	}
	h.spell = spell{ssrc, h.spell.heard + rotunda.FrameDuration}
}

// endSpell moves the spell into h.talk. The caller holds h.mixMu.
func (h *home) endSpell() {
	if h.spell.heard > 0 {
		h.talk[h.users[h.spell.ssrc]] += h.spell.heard
	}
	h.spell = spell{}
}

// takeTalk returns how long each person was heard since the last call, in whole seconds. The rest stays for the next call.
func (h *home) takeTalk() map[rotunda.UserID]room.Seconds {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	h.endSpell()
	talk := map[rotunda.UserID]room.Seconds{}
	for u, d := range h.talk {
		if whole := d.Truncate(time.Second); whole > 0 {
			talk[u] = room.Seconds(whole / time.Second)
			h.talk[u] -= whole
		}
	}
	return talk
}

// returnTalk undoes takeTalk.
func (h *home) returnTalk(talk map[rotunda.UserID]room.Seconds) {
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	for u, s := range talk {
		h.talk[u] += time.Duration(s) * time.Second
	}
}
