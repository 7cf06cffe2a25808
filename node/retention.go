package node

import (
	"path/filepath"
	"time"

	"rotunda/control/expiry"
)

// openExpiry returns the clock by which this node deletes expired data.
func (n *Node) openExpiry() *expiry.Clock {
	wall := func() time.Time {
		now := time.Now()
		return n.env.Wall().Add(n.mesh.Correct(now).Sub(now))
	}
	return expiry.Open(expiry.Config{
		Wall: wall, Retention: n.cfg.Retention(), File: filepath.Join(n.cfg.Data, "clock.json"), Disk: n.env.Files, Logger: n.logger,
	})
}

// leapProblem describes a leap of this node's clock, or returns "".
func (n *Node) leapProblem() string {
	if s := n.services.Load(); s != nil {
		return s.expiry.Problem()
	}
	return ""
}
