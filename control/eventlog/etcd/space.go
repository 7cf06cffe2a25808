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

// ErrNotControlNode means that this node does not store the log.
var ErrNotControlNode = errors.New("this node does not store the control log: use a node that `rotunda log members` lists, or etcd's own tools for an external etcd")

// Space returns the size of this node's store file and its quota, in bytes. At the quota the log rejects appends. ok is
// false if this node does not store the log.
func (l *Log) Space() (size, quota int64, ok bool) {
	s := l.server()
	if s == nil {
		return 0, 0, false
	}
	return s.Server.Backend().Size(), s.Server.Cfg.QuotaBackendBytes, true
}

// Compact discards the history of overwritten values and defragments this node's store file. This node's member is
// blocked while the live data is copied. A log that had reached its quota accepts appends again once all control nodes
// are below it.
func (l *Log) Compact(ctx context.Context) (before, after int64, err error) {
	before, _, ok := l.Space()
	if !ok {
		return 0, 0, ErrNotControlNode
	}
	client := l.client()
	now, err := client.Get(ctx, prefix+"ping")
	if err == nil {
		_, err = client.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical())
	}
	if err != nil && rpctypes.Error(err) != rpctypes.ErrCompacted {
		return 0, 0, fmt.Errorf("%w: compact: %w", eventlog.ErrUnavailable, err)
	}
	if err := l.server().Server.Backend().Defrag(); err != nil { // the client's Defragment works only over a socket
		return 0, 0, fmt.Errorf("%w: defragment: %w", eventlog.ErrUnavailable, err)
	}
	after, quota, _ := l.Space()
	if after < quota {
		err = l.clearSpaceAlarm(ctx)
	}
	return before, after, err
}

// clearSpaceAlarm clears this member's NOSPACE alarm.
func (l *Log) clearSpaceAlarm(ctx context.Context) error {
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
