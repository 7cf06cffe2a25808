package etcd

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// Table implements eventlog.Log. Its keys have the same form as the stream's own, so backups include them.
func (l *Log) Table(stream rotunda.RoomID) eventlog.Table {
	return table{l, tablePrefix(stream)}
}

func tablePrefix(stream rotunda.RoomID) string { return rowPrefix + string(stream) + "/" }

type table struct {
	log    *Log
	prefix string
}

func (t table) Get(ctx context.Context, keys ...string) ([]eventlog.Row, error) {
	if len(keys) > eventlog.RowsMax {
		return nil, fmt.Errorf("read %d rows: %w", len(keys), eventlog.ErrTooLarge)
	}
	spans := make([]span, len(keys))
	for i, key := range keys {
		spans[i].from = t.prefix + key
	}
	found, _, err := t.log.look(ctx, spans...)
	if err != nil {
		return nil, err
	}
	rows := make([]eventlog.Row, len(keys))
	for i, key := range keys {
		rows[i].Key = key
		if len(found[i]) > 0 {
			rows[i].Value, rows[i].Version = found[i][0].value, found[i][0].changed
		}
	}
	return rows, nil
}

func (t table) Scan(ctx context.Context, prefix, after string, limit int) ([]eventlog.Row, error) {
	found, _, err := t.log.look(ctx, span{from: t.prefix + max(prefix, after+"\x00"), below: end(t.prefix + prefix), limit: limit})
	if err != nil {
		return nil, err
	}
	var rows []eventlog.Row
	for _, r := range found[0] {
		rows = append(rows, eventlog.Row{Key: strings.TrimPrefix(r.key, t.prefix), Value: r.value, Version: r.changed})
	}
	return rows, nil
}

func (t table) Update(ctx context.Context, u eventlog.Update) error {
	if err := u.Check(); err != nil {
		return err
	}
	if err := t.log.reachable(ctx); err != nil {
		return err
	}
	var same []clientv3.Cmp
	for _, r := range u.If {
		same = append(same, clientv3.Compare(clientv3.ModRevision(t.prefix+r.Key), "=", r.Version))
	}
	var ops []clientv3.Op
	for _, r := range u.Put {
		ops = append(ops, clientv3.OpPut(t.prefix+r.Key, string(r.Value)))
	}
	for _, key := range u.Delete {
		ops = append(ops, clientv3.OpDelete(t.prefix+key))
	}
	resp, err := t.log.client().Txn(clientv3.WithRequireLeader(ctx)).If(same...).Then(ops...).Commit()
	if err != nil {
		return appendError(err)
	}
	if !resp.Succeeded {
		return eventlog.ErrConflict
	}
	return nil
}

func (t table) Watch(ctx context.Context, prefix string, fn func([]eventlog.RowChange)) error {
	for {
		t.watchOnce(ctx, prefix, fn)
		if err := t.log.pause(ctx, retryWait); err != nil {
			return closedAsUnavailable(err)
		}
	}
}

// watchOnce calls fn with nil, and then with the changes until the watch fails or is due for a resync.
func (t table) watchOnce(ctx context.Context, prefix string, fn func([]eventlog.RowChange)) {
	found, revision, err := t.log.look(ctx, span{from: idKey})
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	var checking sync.WaitGroup
	defer checking.Wait()
	defer cancel()
	checking.Go(func() { // in a log that has replaced this one, the watch would wait for a revision in the far future
		defer cancel()
		pinged := t.log.ID()
		for t.log.pause(ctx, time.Second) == nil {
			if id := t.log.ID(); id != pinged && (len(found[0]) == 0 || id != string(found[0][0].value)) {
				return
			}
		}
	})
	fn(nil)
	_ = t.log.watch(ctx, watching{t.prefix + prefix, revision + 1, resyncEvery}, func(events []*clientv3.Event) error { // every error leads to a resync
		var changes []eventlog.RowChange
		for _, ev := range events {
			changes = append(changes, eventlog.RowChange{Key: strings.TrimPrefix(string(ev.Kv.Key), t.prefix), Deleted: ev.Type == clientv3.EventTypeDelete})
		}
		if len(changes) > 0 {
			fn(changes)
		}
		return nil
	})
}
