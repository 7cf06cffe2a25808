package node

import (
	"context"
	"crypto/ecdh"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/residency"
	"rotunda/internal/wait"
)

// regionKeyRetry is the delay between attempts to write the region's key to the log.
const regionKeyRetry = 2 * time.Second

// openResidency returns the keys with which this node reads and writes rooms that are restricted to regions.
func (n *Node) openResidency(log eventlog.Log) (*residency.Ring, error) {
	var roomKey func(rotunda.RoomID) []byte
	if n.isEdge {
		roomKey = n.uplink.RoomKey
	}
	return residency.New(residency.Config{
		Region: n.cfg.Region, Keys: n.regionKeys.Keys, Proof: n.regionKeys.Proof, Log: log, RoomKey: roomKey,
		Prove: func(proof []byte) (rotunda.Region, *ecdh.PublicKey, error) {
			return n.certs.Identity().ProveRegion(proof, time.Now())
		},
		Present: func(region rotunda.Region) bool {
			return region == n.cfg.Region || slices.ContainsFunc(n.mesh.Cores(), func(m rotunda.Member) bool { return m.Region == region })
		},
	})
}

// publishRegionKey writes the public key of this node's region to the log, so that any node can restrict rooms to it.
func (n *Node) publishRegionKey(ctx context.Context) error {
	for {
		s := n.services.Load()
		err := s.residency.Publish(ctx)
		if s.keyPublished.Store(err == nil); err == nil || ctx.Err() != nil {
			return nil
		}
		n.logger.Warn("cannot write this node's region key to the log yet", "error", err)
		if !wait.Sleep(ctx, regionKeyRetry) {
			return nil
		}
	}
}
