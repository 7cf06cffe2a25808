package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda/control/eventlog"
)

// ErrNoKeeper: the node that was asked does not keep the log.
var ErrNoKeeper = errors.New("this node does not keep the control log: ask those that `rotunda log members` lists; an etcd of your own has its own tools")

// Space is how large the file of this node's log is, and how large it may grow, in bytes; at that size the log takes no more appends. ok is
// false where this node keeps no log.
func (l *Log) Space() (size, most int64, ok bool) {
	s := l.server()
	if s == nil {
		return 0, 0, false
	}
	return s.Server.Backend().Size(), s.Server.Cfg.QuotaBackendBytes, true
}

// Compact drops what the log has of values that were overwritten, and gives the disk back what this node's file does not use any more. That
// stops this node's part of the log for as long as copying the rest takes. A log that had grown to its limit takes appends again once all
// control nodes are below it.
func (l *Log) Compact(ctx context.Context) (before, after int64, err error) {
	before, _, ok := l.Space()
	if !ok {
		return 0, 0, ErrNoKeeper
	}
	client := l.client()
	now, err := client.Get(ctx, prefix+"ping")
	if err == nil {
		_, err = client.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical())
	}
	if err != nil && rpctypes.Error(err) != rpctypes.ErrCompacted {
		return 0, 0, fmt.Errorf("%w: compact: %w", eventlog.ErrUnavailable, err)
	}
	if err := l.server().Server.Backend().Defrag(); err != nil { // etcd's own call needs what only its sockets have
		return 0, 0, fmt.Errorf("%w: give space back: %w", eventlog.ErrUnavailable, err)
	}
	after, most, _ := l.Space()
	if after < most {
		err = l.spaceAgain(ctx)
	}
	return before, after, err
}

// spaceAgain takes back the alarm that this member's file is at its limit.
func (l *Log) spaceAgain(ctx context.Context) error {
	raised, err := l.client().AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("alarms: %w", err)
	}
	for _, a := range raised.Alarms {
		if a.Alarm != etcdserverpb.AlarmType_NOSPACE || a.MemberID != uint64(l.server().Server.MemberID()) {
			continue
		}
		if _, err := l.client().AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
			return fmt.Errorf("alarms: %w", err)
		}
	}
	return nil
}
