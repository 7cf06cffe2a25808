package media

import (
	"time"

	"rotunda/node/media/rtp"
)

// pulseAfter is the silence after which a session gets a sign of life. In silent rooms packets are 400 ms apart, and a room
// without a home sends none. Clients that follow package vigil doubt a node after 300 ms, so one pulse may get lost.
const pulseAfter = 140 * time.Millisecond

// pulseEarly is how much earlier it may be, so that those of many rooms go together: each by itself costs a timer, a look at all of them and a system call.
const pulseEarly = 20 * time.Millisecond

// pulses are the sessions that a shard owes signs of life. The shard makes them itself between its jobs, so a node whose media
// stand still sends none. Only the shard's goroutine uses it.
type pulses struct {
	seats    []owed[*seats]   // listeners of rooms' programs; empty ones are removed when met
	sessions []owed[*Session] // other sessions; ended ones are removed when met
	timer    *time.Timer
	armed    bool
}

// owed says who may need a pulse, and from when. Until then the shard does not touch their memory.
type owed[T any] struct {
	to  T
	due time.Time
}

// visit calls pulse for the entries that are due. pulse returns when its argument last got something, and whether it stays in the list. visit
// returns the list, and the earliest time that is due, at most next.
func visit[T any](list []owed[T], now, next time.Time, pulse func(T) (sentAt time.Time, stays bool)) ([]owed[T], time.Time) {
	kept, soon := list[:0], now.Add(pulseEarly)
	for _, o := range list {
		if !o.due.After(soon) {
			sentAt, stays := pulse(o.to)
			if !stays {
				continue
			}
			o.due = sentAt.Add(pulseAfter)
		}
		kept, next = append(kept, o), sooner(next, o.due)
	}
	clear(list[len(kept):])
	return kept, next
}

func newPulses() pulses {
	timer := time.NewTimer(time.Hour)
	timer.Stop()
	return pulses{timer: timer}
}

// among adds the listeners of a room's program.
func (p *pulses) among(st *seats) {
	if !st.pulsed {
		st.pulsed = true
		p.seats = append(p.seats, owed[*seats]{to: st})
	}
}

// apart adds a session that does not hear a program.
func (p *pulses) apart(n *Session) {
	if !n.pulsed {
		n.pulsed = true
		p.sessions = append(p.sessions, owed[*Session]{to: n})
	}
}

// pulse sends a sign of life to sessions that got nothing for about pulseAfter, and sets the timer for the next ones.
func (sh *shard) pulse(now time.Time) {
	p := &sh.pulses
	next := now.Add(pulseAfter)
	p.seats, next = visit(p.seats, now, next, func(st *seats) (time.Time, bool) {
		st.pulsed = st.any()
		if st.pulsed && now.Sub(st.sentAt) >= pulseAfter-pulseEarly {
			st.sentAt = now
			for _, list := range st.lists {
				for _, n := range list {
					sh.pulseOf(now, n)
				}
			}
		}
		return st.sentAt, st.pulsed
	})
	p.sessions, next = visit(p.sessions, now, next, func(n *Session) (time.Time, bool) {
		n.pulsed = n.sender != nil && !n.hears && !n.ended.Load()
		if n.pulsed && now.Sub(n.sentAt) >= pulseAfter-pulseEarly {
			n.sentAt = now
			sh.pulseOf(now, n)
		}
		return n.sentAt, n.pulsed
	})
	sh.flush()
	if len(p.seats)+len(p.sessions) > 0 {
		p.armed = true
		p.timer.Reset(next.Sub(now))
	}
}

func (sh *shard) pulseOf(now time.Time, n *Session) {
	to := n.to.Load()
	if to == nil || n.sender == nil || n.ended.Load() || n.paused(now, sh.server.patience()) {
		return
	}
	packet := sh.plain[:0]
	if n.mic == nil {
		packet = rtp.AppendPulse(packet, n.tracks[0].ssrc)
	} else {
		n.mu.Lock()
		packet = n.mic.tell(packet, now, n.tracks[0].ssrc)
		n.mu.Unlock()
	}
	sh.put(to, n.sender.RTCP(sh.report[:0], packet))
}

func sooner(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
