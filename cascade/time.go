package cascade

import "time"

// Now returns the mesh's time of day: the median of the members' clocks. While this node's clock agrees with it, Now is
// time.Now.
func (m *Mesh) Now() time.Time { return m.Correct(time.Now()) }

// Correct converts a reading of time.Now to the mesh's time of day. It does not block or allocate.
func (m *Mesh) Correct(now time.Time) time.Time { return m.gossip.Correct(now) }

// ClockSkew returns how far this node's clock is ahead of the other members' clocks. It is negative if the clock is behind.
func (m *Mesh) ClockSkew() time.Duration { return m.gossip.ClockSkew() }
