package webhook

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"rotunda/control"
	"rotunda/node/feature/webhook/queue"
)

// messageID returns the webhook-id of a change with the given body. It is the same for every attempt and on every node.
//
// A restore from a backup makes a room's sequence numbers repeat, so the ID ends with a hash of the event's identity.
// Events before uniqueFrom have no hash. An earlier release may have sent them without one, and a replay must repeat their IDs.
// A node of 0.9.0 that takes the shard over applies the same rule.
func messageID(c control.Change, body []byte, uniqueFrom, now time.Time) string {
	id, at := fmt.Sprintf("%s_%d", c.State.ID, c.State.Seq), c.Event.At
	identity := fmt.Appendf(nil, "%s %d", c.Event.ID, at.UnixMilli()) // an idempotency key repeats the event's ID, but not its time
	if c.Event.Body == nil {                                          // a snapshot has neither an ID nor a time
		id, at, identity = id+"_state", now, body
	}
	if uniqueFrom.IsZero() || at.Before(uniqueFrom) {
		return id
	}
	sum := sha256.Sum256(identity)
	return fmt.Sprintf("%s_%x", id, sum[:6])
}

// uniqueFrom returns the shard's stored UniqueFrom.
func (p *sender) uniqueFrom() (at time.Time) {
	p.hooks.store.View(func(s *queue.State) { at = s.Shards[p.id].UniqueFrom })
	return at
}

// updateUniqueFrom stores a new UniqueFrom for the shard if one is due. log is the ID of the current control log.
func (p *sender) updateUniqueFrom(ctx context.Context, log string) error {
	h := p.hooks
	var shard queue.Shard
	h.store.View(func(s *queue.State) { shard = s.Shards[p.id] })
	if shard.NextUniqueFrom(h.cfg.Now(), log).Equal(shard.UniqueFrom) {
		return nil
	}
	err := h.store.Write(ctx, func(s *queue.State, now time.Time) (queue.Entry, error) {
		shard := s.Shards[p.id]
		if shard.Sender != h.cfg.Node {
			return queue.Entry{}, errTakenOver
		}
		claim := queue.Shard{Sender: h.cfg.Node, UniqueFrom: shard.NextUniqueFrom(now, log)}
		if claim.UniqueFrom.Equal(shard.UniqueFrom) {
			return queue.Entry{}, errNoChange
		}
		return queue.Entry{Type: queue.EntryClaimed, Shard: p.id, Update: &claim}, nil
	})
	if errors.Is(err, errNoChange) {
		return nil
	}
	return err
}
