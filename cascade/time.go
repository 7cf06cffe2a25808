package cascade

import "time"

// Now returns the mesh's time of day: the median of the members' clocks. While this node's clock agrees with it, Now is
// time.Now.
func (m *Mesh) Now() time.Time { return m.Correct(time.Now()) }

// Correct converts a reading of time.Now to the mesh's time of day. It does not block or allocate. If m is nil, it returns now.
func (m *Mesh) Correct(now time.Time) time.Time {
	if m == nil {
		return now
	}
	return m.gossip.Correct(now)
}

// ClockSkew returns how far this node's clock is ahead of the other members' clocks. It is negative if the clock is behind.
func (m *Mesh) ClockSkew() time.Duration { return m.gossip.ClockSkew() }

// ClockInDoubt reports whether this node's clock seems to be far off, and Now does not correct it yet.
func (m *Mesh) ClockInDoubt() bool { return m.gossip.ClockInDoubt() }

// Local converts the mesh's time of day to this node's clock, so that it can be compared with readings of time.Now. The zero time stays zero.
func (m *Mesh) Local(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	now := time.Now()
	return now.Add(t.Round(0).Sub(m.Correct(now)))
}
