package control

import (
	"context"
	"errors"

	"rotunda"
)

// errPurgeLater means that a room's log cannot be compacted yet.
var errPurgeLater = errors.New("the room has undelivered webhooks, or events of a newer version")

// Purge compacts a live room's log now, so that text which is no longer in the room's state or its moderation record leaves the
// store and later backups. The log keeps two snapshots and the entries between them, so advance must append an event.
// The caller tries again after an error.
func (c *Control) Purge(ctx context.Context, id rotunda.RoomID, advance func() error) error {
	ctx, cancel := context.WithTimeout(ctx, compactTimeout)
	defer cancel()
	f, err := c.followers.acquire(ctx, id)
	if err != nil {
		return err
	}
	defer c.followers.release(f)
	snapshot := func(delivered bool) error {
		if err := c.followers.advance(ctx, f); err != nil {
			return err
		}
		f.mu.Lock()
		o := f.opened
		f.mu.Unlock()
		if o.odd || o.peer != "" || delivered && c.deliveryPending(ctx, id, o.tail.At.Seq) {
			return errPurgeLater
		}
		s, err := c.snapshotOf(o)
		if err != nil {
			return err
		}
		return c.cfg.Log.PutSnapshot(ctx, id, s)
	}
	if err := snapshot(true); err != nil {
		return err
	}
	if err := advance(); err != nil {
		return err
	}
	if err := snapshot(false); err != nil {
		return err
	}
	kept, err := c.cfg.Log.Snapshots(ctx, id) // another node may have added one
	if err != nil {
		return err
	}
	if len(kept) == 0 || c.deliveryPending(ctx, id, kept[len(kept)-1].At.Seq) {
		return errPurgeLater
	}
	return c.cfg.Log.Prune(ctx, id, c.keeps(id))
}

func (c *Control) deliveryPending(ctx context.Context, id rotunda.RoomID, upTo uint64) bool {
	return c.cfg.DeliveryPending != nil && c.cfg.DeliveryPending(ctx, id, upTo)
}
