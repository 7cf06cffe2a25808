// Package retry decides when the cascade plans a broken path again, and which relays it avoids meanwhile. The mesh and the
// simulator share these rules. The package is pure: callers pass the time and the random numbers.
package retry

import (
	"time"

	"rotunda"
	"rotunda/cascade/relay"
	"rotunda/cascade/wire"
	"rotunda/internal/backoff"
)

const (
	// PauseMin is the longest pause before the second attempt. The first attempt is immediate, and later pauses double.
	PauseMin = 50 * time.Millisecond
	// PauseMax is the longest pause between attempts.
	PauseMax = 2 * time.Second
	// HoldMax is the longest hold-down, the time for which a failed peer is not used as a relay. After this long
	// without a failure, a peer's hold-down is reset to holdMin.
	HoldMax = time.Minute

	holdMin     = 10 * time.Second
	stableAfter = 5 * time.Second  // a path that works for this long resets the backoff
	avoidFor    = 10 * time.Second // how long a stream avoids a relay that failed to deliver it
)

// Path is the failure history of one stream's path. The zero value has no failures.
type Path struct {
	// Detour is set while the stream prefers its backup path, because the primary path failed between its relay and the
	// origin.
	Detour bool

	failures int // consecutive failures
	failedAt time.Time
	through  map[rotunda.NodeID]int       // for each relay, the consecutive failures between it and the origin
	avoid    map[rotunda.NodeID]time.Time // until when each relay is avoided
}

// RecordFailure records that a path to origin failed, and returns the pause before the next attempt. random is uniform in [0, 1).
func (p *Path) RecordFailure(now time.Time, origin rotunda.NodeID, a relay.Action, random float64) time.Duration {
	if p.Stable(now) {
		p.failures = 0
		clear(p.through)
	}
	p.failedAt = now
	if p.through == nil {
		p.through, p.avoid = map[rotunda.NodeID]int{}, map[rotunda.NodeID]time.Time{}
	}
	switch {
	case a.Node == origin: // a relay that could not reach the origin is avoided only after its second failure
		p.Detour = !p.Detour
		if p.through[a.Via]++; a.Via != origin && (a.Reason != wire.Unreachable || p.through[a.Via] >= 2) {
			p.avoid[a.Via] = now.Add(avoidFor)
		}
	case a.Node != a.Via || a.Reason != wire.Unreachable: // an unreachable next hop is not avoided here, because Hold handles that case
		p.avoid[a.Node] = now.Add(avoidFor)
	}
	p.failures++
	return backoff.Policy{Min: PauseMin, Max: PauseMax}.Delay(p.failures-1, random)
}

// Stable reports whether the path has worked long enough to reset the backoff.
func (p *Path) Stable(now time.Time) bool { return now.Sub(p.failedAt) > stableAfter }

// Avoids reports whether the stream should not use node as a relay.
func (p *Path) Avoids(now time.Time, node rotunda.NodeID) bool { return now.Before(p.avoid[node]) }

// Failure describes a peer at the moment when its link failed.
type Failure struct {
	Previous time.Duration // length of the last hold-down, or 0
	Expired  time.Duration // time since the last hold-down ended; negative while it lasts
	Uptime   time.Duration // how long the link was up, or 0 without a link
}

// Hold returns how long a failed peer is not used as a relay. The time doubles for a peer that keeps failing, so that a
// flapping node does not interrupt streams repeatedly.
func Hold(f Failure) time.Duration {
	switch {
	case f.Previous == 0, f.Uptime > HoldMax, f.Expired > HoldMax:
		return holdMin
	case f.Expired > 0:
		return backoff.Policy{Min: holdMin, Max: HoldMax}.After(f.Previous)
	}
	return f.Previous
}
