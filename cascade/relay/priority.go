package relay

import (
	"slices"

	"rotunda/cascade/wire"
)

// A subscriber ranks each of its pulls, so that a full link can drop second paths first, and then the smallest rooms. The sender
// reports the rank below which it drops frames. If that hits a first path, the second path becomes needed, and so outranks other second paths.

// Rank returns the rank of Outs()[i].
func (s *Stream) Rank(i int) wire.Rank { return s.subs[i].rank }

// RankOf returns the rank of a subscription.
func (c *Core) RankOf(o Out) wire.Rank {
	s, ok := c.downs[o]
	if !ok {
		return wire.RankMax
	}
	return s.subs[slices.Index(s.outs, o)].rank
}

// SetCutoff records that the peer at port p drops the frames of pulls whose rank is below cutoff.
func (c *Core) SetCutoff(p Port, cutoff wire.Rank) {
	if _, ok := c.ports[p]; ok && cutoff > 0 {
		c.cutoffs[p] = cutoff
	} else {
		delete(c.cutoffs, p)
	}
}

// shed reports whether a full link drops the frames of a pull, here or further up.
func (c *Core) shed(u *upstream) bool { return u.shed || u.rank != 0 && u.rank < c.cutoffs[u.in.Port] }

// Starved reports whether a full link drops a path that this node needs for the stream.
func (c *Core) Starved(s *Stream) bool {
	return slices.ContainsFunc(s.ups, func(u *upstream) bool { return c.healthy(u) && c.shed(u) && !u.rank.Spare() })
}

// Congested reports whether a working path that this node needs for the stream is dropped, or begins with a congested link.
func (c *Core) Congested(s *Stream) bool {
	return c.Starved(s) || slices.ContainsFunc(s.ups, func(u *upstream) bool { return c.healthy(u) && c.cutoffs[u.in.Port] > 0 && !u.rank.Spare() })
}

// Direct reports whether the stream has arrived over a link to its origin, and that link is not suspect.
func (c *Core) Direct(s *Stream) bool {
	return slices.ContainsFunc(s.ups, func(u *upstream) bool { return len(u.path) == 1 && u.heard && u.in.Port != 0 && !c.suspect[u.in.Port] })
}

// Prioritize sends the ranks that have changed, and notifies the subscribers whose frames are dropped further up. rankOf returns the
// rank of a stream's room as far as this node knows its audience, as a spare one if this node can do without the stream. Call
// Prioritize regularly, and soon after a path or a cutoff has changed.
func (c *Core) Prioritize(rankOf func(*Stream) wire.Rank) []Action {
	for _, s := range c.streams {
		if len(s.ups) == 0 {
			continue
		}
		own := rankOf(s)
		rank := own.AsSpare(false)
		for _, b := range s.subs {
			if b.rank != wire.RankMax {
				rank = max(rank, b.rank.AsSpare(false))
			}
		}
		for _, u := range s.ups {
			r := rank.AsSpare(!c.needed(s, u, own.Spare()))
			c.setRank(u, r)
			c.setRank(u.old, r)
		}
		for i := range s.subs {
			if b := &s.subs[i]; b.shed != c.shed(b.by) {
				b.shed = !b.shed
				c.send(s.outs[i].Port, wire.Shed{Alias: s.outs[i].Alias, Dropped: b.shed})
			}
		}
	}
	return c.take()
}

// needed reports whether a pull is the first path of this node or of a subscriber, or replaces one that does not work.
// If spare is set, only subscribers count.
func (c *Core) needed(s *Stream, u *upstream, spare bool) bool {
	if slices.ContainsFunc(s.subs, func(b sub) bool { return b.by == u && !b.rank.Spare() }) {
		return true
	}
	if !s.local || spare {
		return false
	}
	if len(s.own) == 0 || s.own[0] == u {
		return true
	}
	first := s.own[0]
	return !first.heard || !c.healthy(first) || c.shed(first)
}

func (c *Core) setRank(u *upstream, rank wire.Rank) {
	if u != nil && u.in.Port != 0 && u.rank != rank {
		u.rank = rank
		c.send(u.in.Port, wire.Priority{Alias: u.in.Alias, Rank: rank})
	}
}
