package etcd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda/control/eventlog"
)

// At its quota, etcd accepts only deletions, but erasing a room needs writes. A log that is filling up therefore sets some
// space aside in keys that hold nothing. Like idKey, they are not part of backups.
const (
	reservePrefix = "/rotunda/reserve/"
	// The reserve is reserveKeys keys, of which each takes 1/64 of the quota and at most reserveKeyMax bytes. It must
	// exceed what etcd accepts beyond its quota, which is the writes of a tenth of a second.
	reserveKeys, reserveKeyMax = 16, 1 << 20
	// It is written while the log's file is between reserveFrom and reserveUntil percent of the quota.
	reserveFrom, reserveUntil = 50, 90
	// reserveEvery is how often a node checks that it exists.
	reserveEvery = 10 * time.Minute
)

// keepReserve writes the reserve if it is due. A failure only delays that until the next check.
func (l *Log) keepReserve(ctx context.Context) {
	space, checked := l.Space(), l.reserveChecked.Load()
	if space.Size*100 <= space.Quota*reserveFrom || space.Size*100 >= space.Quota*reserveUntil || checked != nil && time.Since(*checked) < reserveEvery {
		return
	}
	if !l.reserveChecked.CompareAndSwap(checked, new(time.Now())) {
		return
	}
	found, err := l.client().Get(ctx, reservePrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || found.Count >= reserveKeys {
		return
	}
	// One key for each call keeps the caller's probe short.
	_, _ = l.client().Put(ctx, fmt.Sprint(reservePrefix, found.Count), strings.Repeat(" ", int(min(space.Quota/64, reserveKeyMax))))
	l.reserveChecked.Store(nil)
}

// ReleaseReserve deletes the reserve if the log has reached its quota, and reports whether it has. The space is available
// after the next Compact.
func (l *Log) ReleaseReserve(ctx context.Context) (full bool, err error) {
	alarms, err := ask(ctx, l, l.alarms)
	if err != nil || !slices.ContainsFunc(alarms, func(a string) bool { return strings.Contains(a, etcdserverpb.AlarmType_NOSPACE.String()) }) {
		return false, err
	}
	if _, err := l.client().Delete(ctx, reservePrefix, clientv3.WithPrefix()); err != nil {
		return true, fmt.Errorf("%w: release the reserve: %w", eventlog.ErrUnavailable, err)
	}
	return true, nil
}
