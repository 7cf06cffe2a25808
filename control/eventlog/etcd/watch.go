package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

var (
	errCut   = errors.New("the watch was interrupted")
	errCheck = errors.New("resync is due")
)

// Watch implements eventlog.Log.
func (l *Log) Watch(ctx context.Context, fn func(reset bool, heads []eventlog.Head) error) error {
	known := map[rotunda.RoomID]eventlog.Position{}
	for whole := true; ; {
		revision, err := l.list(ctx, whole, known, fn)
		if err == nil {
			err = l.watch(ctx, watching{summaryPrefix, revision + 1, resyncEvery}, func(events []*clientv3.Event) error {
				var heads []eventlog.Head
				for _, ev := range events {
					if ev.Type == clientv3.EventTypeDelete {
						room := rotunda.RoomID(strings.TrimPrefix(string(ev.Kv.Key), summaryPrefix))
						delete(known, room)
						heads = append(heads, eventlog.Head{Room: room, Retired: true})
						continue
					}
					heads = l.note(heads, known, ev.Kv)
				}
				return call(fn, false, heads)
			})
		}
		var mine own
		switch {
		case errors.As(err, &mine):
			return mine.error
		case ctx.Err() != nil:
			return ctx.Err()
		}
		whole = !errors.Is(err, errCheck) // a periodic check reports only changes
		if err := l.pause(ctx, retryWait); err != nil {
			return closedAsUnavailable(err)
		}
	}
}

// list reads all heads and returns an etcd revision that none of them is older than. If whole is set, it passes all
// heads to fn with reset; otherwise it passes only those that differ from known.
func (l *Log) list(ctx context.Context, whole bool, known map[rotunda.RoomID]eventlog.Position, fn func(bool, []eventlog.Head) error) (revision int64, err error) {
	if whole {
		clear(known)
	}
	var heads []eventlog.Head
	gone := maps.Clone(known) // the rooms that were retired between two watches
	revision, err = l.scan(ctx, summaryPrefix, func(page []*mvccpb.KeyValue) error {
		for _, kv := range page {
			delete(gone, rotunda.RoomID(strings.TrimPrefix(string(kv.Key), summaryPrefix)))
			heads = l.note(heads, known, kv)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	for room := range gone {
		delete(known, room)
		heads = append(heads, eventlog.Head{Room: room, Retired: true})
	}
	return revision, call(fn, whole, heads)
}

func call(fn func(bool, []eventlog.Head) error, reset bool, heads []eventlog.Head) error {
	if !reset && len(heads) == 0 {
		return nil
	}
	if err := fn(reset, heads); err != nil {
		return own{err}
	}
	return nil
}

// note appends the head in kv to heads, unless known already has that position or a later one.
func (l *Log) note(heads []eventlog.Head, known map[rotunda.RoomID]eventlog.Position, kv *mvccpb.KeyValue) []eventlog.Head {
	room := rotunda.RoomID(strings.TrimPrefix(string(kv.Key), summaryPrefix))
	at, summary, err := cutPosition(kv.Value)
	if err == nil {
		err = room.Valid()
	}
	if err != nil {
		l.logger.Warn("cannot parse a room summary in the control log", "key", fmt.Sprintf("%.100q", kv.Key), "error", err)
		return heads
	}
	if before := known[room]; before == at || before.Seq > at.Seq {
		return heads
	}
	known[room] = at
	return append(heads, eventlog.Head{Room: room, Position: at, Summary: summary})
}
