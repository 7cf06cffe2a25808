package push

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/budget"
	"rotunda/control/delivery"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// Following lists a user's followed hosts and reminders.
type Following struct {
	Hosts         []rotunda.UserID `json:"hosts" nullable:"false" example:"[\"g_7h2k9m4p\"]" doc:"The hosts that the user follows, sorted by ID."`
	Reminders     []rotunda.RoomID `json:"reminders" nullable:"false" example:"[\"k3v9q7m2x4ab\"]" doc:"The rooms that the user has a reminder for, sorted by ID."`
	Subscriptions int              `json:"subscriptions" example:"1" doc:"The number of browsers that receive the user's notifications."`
}

func (r record) following() Following {
	f := Following{Subscriptions: len(r.Devices), Hosts: slices.AppendSeq([]rotunda.UserID{}, maps.Keys(r.Hosts)), Reminders: slices.AppendSeq([]rotunda.RoomID{}, maps.Keys(r.Reminders))}
	slices.Sort(f.Hosts)
	slices.Sort(f.Reminders)
	return f
}

// Following returns what a user follows.
func (n *Notifier) Following(ctx context.Context, u rotunda.UserID) (Following, error) {
	return n.edit(ctx, u, nil, func(*record) error { return nil })
}

// Follow makes u a follower of host. It also adds the subscription s, unless s is nil.
func (n *Notifier) Follow(ctx context.Context, u, host rotunda.UserID, s *webpush.Subscription) (Following, error) {
	if err := host.Valid(); err != nil {
		return Following{}, fmt.Errorf("%w: %v", room.ErrInvalid, err)
	}
	if host = n.pageOf(host); host == u {
		return Following{}, fmt.Errorf("%w: you cannot follow yourself", room.ErrInvalid)
	}
	var followed bool
	f, err := n.edit(ctx, u, s, func(r *record) error {
		if _, followed = r.Hosts[host]; followed {
			return nil
		}
		if len(r.Hosts) >= HostsMax {
			return fmt.Errorf("%w: you can follow at most %d hosts", ErrLimit, HostsMax)
		}
		r.Hosts[host] = n.stamp(host)
		return nil
	})
	if err == nil && !followed && n.cfg.Followed != nil {
		n.cfg.Followed(host, u)
	}
	return f, err
}

// Unfollow reverses Follow.
func (n *Notifier) Unfollow(ctx context.Context, u, host rotunda.UserID) (Following, error) {
	return n.edit(ctx, u, nil, func(r *record) error { delete(r.Hosts, host); return nil })
}

// Remind adds a reminder for a scheduled room, and the subscription s unless it is nil. v holds the credentials with
// which a private room admitted the user.
func (n *Notifier) Remind(ctx context.Context, c token.Claims, v room.Visitor, state *room.State, s *webpush.Subscription) (Following, error) {
	if state.Phase == room.Ended {
		return Following{}, room.ErrEnded
	}
	if state.Phase == room.Live {
		return Following{}, fmt.Errorf("the room has already started: %w", room.ErrConflict)
	}
	return n.edit(ctx, c.User, s, func(r *record) error {
		if _, exists := r.Reminders[state.ID]; !exists && len(r.Reminders) >= RemindersMax {
			return fmt.Errorf("%w: you can have at most %d reminders", ErrLimit, RemindersMax)
		}
		r.Reminders[state.ID] = newReminder(n.cfg.Now(), state, c, v)
		return nil
	})
}

// RemoveReminder reverses Remind.
func (n *Notifier) RemoveReminder(ctx context.Context, u rotunda.UserID, id rotunda.RoomID) (Following, error) {
	return n.edit(ctx, u, nil, func(r *record) error { delete(r.Reminders, id); return nil })
}

// Subscribe adds a browser's subscription.
func (n *Notifier) Subscribe(ctx context.Context, u rotunda.UserID, s webpush.Subscription) (Following, error) {
	if err := n.admit(s); err != nil {
		return Following{}, err
	}
	return n.edit(ctx, u, &s, func(*record) error { return nil })
}

// Unsubscribe removes the subscription with the given endpoint.
func (n *Notifier) Unsubscribe(ctx context.Context, u rotunda.UserID, endpoint string) (Following, error) {
	return n.edit(ctx, u, nil, func(r *record) error { r.unsubscribe(endpoint); return nil })
}

// edit makes a change that the user requested. It also adds the subscription s, unless that is nil or its service is not allowed.
func (n *Notifier) edit(ctx context.Context, u rotunda.UserID, s *webpush.Subscription, change func(*record) error) (Following, error) {
	if s != nil && n.admit(*s) != nil {
		s = nil
	}
	r, err := n.update(ctx, u, func(r *record) error {
		now := n.cfg.Now()
		if r.Since == 0 {
			r.Since = n.stamp(u)
		}
		if now.Sub(time.UnixMilli(r.Seen)) > touchEvery {
			r.Seen = now.UnixMilli()
		}
		r.subscribe(now, s)
		return change(r)
	})
	return r.following(), err
}

// update applies change to the valid part of a user's record and saves the result if it differs from the stored record.
// It calls change again after a conflict.
func (n *Notifier) update(ctx context.Context, u rotunda.UserID, change func(*record) error) (record, error) {
	ctx, cancel := context.WithTimeout(ctx, tableTimeout)
	defer cancel()
	bucket := bucketOf(u)
	n.writing[bucket].Lock() // the holder's timeout bounds the wait
	defer n.writing[bucket].Unlock()
	for {
		rows, err := n.cfg.Table.Get(ctx, recordKey(u), usageKey(bucket))
		if err != nil {
			return record{}, fmt.Errorf("%w: %w", delivery.ErrUnavailable, err)
		}
		r := n.current(rows[0])
		if err := change(&r); err != nil {
			return record{}, err
		}
		switch err := n.save(ctx, rows[0], rows[1], r); {
		case errors.Is(err, eventlog.ErrUnknown):
			return record{}, delivery.ErrUnknownOutcome
		case errors.Is(err, eventlog.ErrUnavailable):
			return record{}, fmt.Errorf("%w: %w", delivery.ErrUnavailable, err)
		case !errors.Is(err, eventlog.ErrConflict):
			return r, err
		}
	}
}

// save replaces the record in the row old with r, and updates the index and the bucket's usage atomically.
func (n *Notifier) save(ctx context.Context, old, usage eventlog.Row, r record) (err error) {
	u, update := userOf(old.Key), eventlog.Update{If: []eventlog.Row{old, usage}}
	var value []byte
	if r.count() == 0 {
		update.Delete = []string{old.Key}
	} else if value, err = json.Marshal(r); err != nil {
		return err
	} else {
		update.Put = []eventlog.Row{{Key: old.Key, Value: value}}
	}
	if bytes.Equal(value, old.Value) {
		return nil
	}
	if old.Version == 0 { // a restore loads the table only together with the key's stream, so that stream must exist
		if _, err := n.signer(ctx); err != nil {
			return err
		}
	}
	before, after := decodeRecord(old).index(u), r.index(u)
	growth := storedSize(u, value, after) - storedSize(u, old.Value, before)
	used, _ := strconv.ParseInt(string(usage.Value), 10, 64) // a missing counter is zero
	if growth > 0 && used+growth > n.cfg.StorageMax/buckets {
		n.cfg.Metrics.Push.Rejected.Inc()
		return fmt.Errorf("%w: this mesh's storage for followers is full", ErrLimit)
	}
	update.Put = append(update.Put, eventlog.Row{Key: usage.Key, Value: strconv.AppendInt(nil, max(0, used+growth), 10)})
	for _, key := range without(after, before) {
		update.Put = append(update.Put, eventlog.Row{Key: key})
	}
	// A user's request removes at most one row. Any others are no longer valid, so they can be deleted in advance.
	for stale := without(before, after); len(stale) > 0; stale = stale[min(len(stale), eventlog.RowsMax):] {
		if len(update.Put)+len(update.Delete)+len(stale) <= eventlog.RowsMax {
			update.Delete = append(update.Delete, stale...)
			break
		}
		if err := n.cfg.Table.Update(ctx, eventlog.Update{If: update.If, Delete: stale[:min(len(stale), eventlog.RowsMax)]}); err != nil {
			return err
		}
	}
	if err := n.cfg.Table.Update(ctx, update); err != nil {
		return err
	}
	budget.Stored(ctx, growth)
	return nil
}

// without returns the keys that are not in the sorted slice other.
func without(keys, other []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { _, found := slices.BinarySearch(other, key); return found })
}

// userData implements feature.Feature.UserData. Unlike Following, it does not count as a visit of the user.
func (n *Notifier) userData(ctx context.Context, u rotunda.UserID, s *room.State, data map[string]any) error {
	if s != nil {
		return nil
	}
	r, err := n.update(ctx, u, func(*record) error { return nil })
	if r.count() > 0 {
		data["following"] = r.following()
	}
	return err
}
