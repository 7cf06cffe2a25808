package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// Order implements eventlog.Log. The revision is etcd's own.
func (l *Log) Order(ctx context.Context, after uint64, fn func(upTo uint64, heads []eventlog.Head) error) error {
	for first := true; ; first = false {
		upTo, heads, err := l.since(ctx, after)
		if err != nil {
			return err
		}
		if first || upTo > after {
			if err := fn(upTo, heads); err != nil {
				return err
			}
		}
		after = upTo
		err = l.watch(ctx, watching{headPrefix, int64(after) + 1, resyncEvery}, func(events []*clientv3.Event) error {
			for _, ev := range events { // each event is a separate append
				var heads []eventlog.Head
				if ev.Type == clientv3.EventTypePut {
					heads = l.appendHead(heads, ev.Kv.Key, ev.Kv.Value)
				}
				if err := fn(uint64(ev.Kv.ModRevision), heads); err != nil {
					return own{err}
				}
				after = uint64(ev.Kv.ModRevision)
			}
			return nil
		})
		if mine, ok := errors.AsType[own](err); ok {
			return mine.error
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := l.pause(ctx, retryWait); err != nil {
			return closedAsUnavailable(err)
		}
	}
}

// since returns the current revision and the stream heads that were written after the revision after.
func (l *Log) since(ctx context.Context, after uint64) (upTo uint64, heads []eventlog.Head, err error) {
	options := []clientv3.OpOption{clientv3.WithRange(end(headPrefix))}
	if after == eventlog.Newest {
		options = append(options, clientv3.WithCountOnly())
	} else {
		options = append(options, clientv3.WithMinModRev(int64(after)+1))
	}
	resp, err := ask(ctx, l, func(ctx context.Context) (*clientv3.GetResponse, error) {
		return l.client().Get(ctx, headPrefix, options...)
	})
	if err != nil {
		return 0, nil, err
	}
	if upTo = uint64(resp.Header.Revision); after != eventlog.Newest && upTo < after {
		return 0, nil, fmt.Errorf("the log is at revision %d, before %d: %w", upTo, after, eventlog.ErrBroken)
	}
	for _, kv := range resp.Kvs {
		heads = l.appendHead(heads, kv.Key, kv.Value)
	}
	return upTo, heads, nil
}

// appendHead decodes a head from its key and value and appends it to heads.
func (l *Log) appendHead(heads []eventlog.Head, key, value []byte) []eventlog.Head {
	at, _, err := cutPosition(value)
	if err != nil { // Verify also detects a corrupt head, and reports it in more detail
		l.logger.Warn("cannot parse a stream head in the control log", "key", fmt.Sprintf("%.100q", key), "error", err)
		return heads
	}
	return append(heads, eventlog.Head{Room: rotunda.RoomID(strings.TrimPrefix(string(key), headPrefix)), Position: at})
}

// At implements eventlog.Log.
func (l *Log) At(ctx context.Context, room rotunda.RoomID, revision uint64) (seq uint64, sure bool, err error) {
	if err := room.Valid(); err != nil {
		return 0, true, nil // an invalid ID names no room, so its stream is empty
	}
	later := clientv3.OpGet(entryPrefix(room), clientv3.WithPrefix(), clientv3.WithMinModRev(int64(revision)+1), clientv3.WithKeysOnly(),
		clientv3.WithSort(clientv3.SortByKey, clientv3.SortAscend), clientv3.WithLimit(1))
	resp, err := ask(ctx, l, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return l.client().Txn(ctx).Then(clientv3.OpGet(headKey(room)), clientv3.OpGet(baseKey(room)), later).Commit()
	})
	if err != nil {
		return 0, false, err
	}
	var found [3][]row
	for i, answer := range resp.Responses {
		for _, kv := range answer.GetResponseRange().Kvs {
			found[i] = append(found[i], row{key: string(kv.Key), value: kv.Value, changed: kv.ModRevision})
		}
	}
	head, base, err := ends(room, found[0], found[1])
	switch {
	case err != nil:
		return 0, false, err
	case head.Seq == 0 || uint64(found[0][0].changed) <= revision:
		return head.Seq, true, nil
	case len(found[2]) == 0: // the entries that follow the revision have been compacted, so the length is uncertain
		return base.Seq, false, nil
	}
	first, err := entrySeq(room, found[2][0].key)
	if err != nil {
		return 0, false, broken(room, "%v", err)
	}
	return first - 1, first-1 > base.Seq || base.Seq == 0, nil
}
