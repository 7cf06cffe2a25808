package etcd

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda/control/eventlog"
)

// pingRest is how long a member that has a leader takes the leader's last word for good: for each read of that kind the leader asks
// all members, which was most of what an idle cluster did.
const pingRest = 5 * time.Second

// idKey has the log's id, which the first node that looks for it writes. It is outside prefix, so that backups do not have it: what
// is restored from one is another log.
const idKey = "/rotunda/id"

// Ping implements eventlog.Log: a read that needs the leader's word, and that no member has raised an alarm. An etcd whose
// disk has failed it answers no read of that kind any more; one that is full, or has found that members differ, raises an
// alarm and refuses appends until somebody has looked. Nothing is written for it but the log's id, once: etcd's own list of
// alarms would be, and synced by every member, each time that any node asks.
func (l *Log) Ping(ctx context.Context) (id string, err error) {
	if full := l.trouble.Load(); full != nil && l.server() != nil {
		return "", fmt.Errorf("%w: %s", eventlog.ErrUnavailable, *full)
	}
	asked := time.Now()
	own := l.server()
	rests := own != nil && own.Server.Leader() != 0 && asked.UnixNano()-l.pinged.Load() < int64(pingRest)
	alarms, err := ask(ctx, l, func(ctx context.Context) ([]string, error) {
		alarms, err := l.alarms(ctx)
		if err != nil || len(alarms) > 0 || rests {
			return alarms, err
		}
		if err := l.identify(ctx); err != nil {
			return nil, err
		}
		l.pinged.Store(asked.UnixNano())
		return nil, nil
	})
	if err != nil {
		return "", err
	}
	if len(alarms) > 0 {
		return "", fmt.Errorf("%w: %s", eventlog.ErrUnavailable, worded(alarms))
	}
	return l.ID(), nil
}

// worded says what an operator can do about alarms of etcd.
func worded(alarms []string) string {
	all := strings.Join(alarms, ", ")
	if strings.Contains(all, etcdserverpb.AlarmType_NOSPACE.String()) {
		return "its file has reached its limit (NOSPACE): `rotunda log compact` makes space"
	}
	return "alarm raised: " + all
}

// ID is the log's id as Ping saw it last; empty: not yet.
func (l *Log) ID() string {
	if id := l.id.Load(); id != nil {
		return *id
	}
	return ""
}

// identify reads the log's id. A log that has none gets one.
func (l *Log) identify(ctx context.Context) error {
	for {
		resp, err := l.client().Get(ctx, idKey)
		if err != nil {
			return err
		}
		if len(resp.Kvs) > 0 {
			id := string(resp.Kvs[0].Value)
			l.id.Store(&id)
			return nil
		}
		isFree := clientv3.Compare(clientv3.CreateRevision(idKey), "=", 0)
		if _, err := l.client().Txn(ctx).If(isFree).Then(clientv3.OpPut(idKey, rand.Text())).Commit(); err != nil {
			return err
		}
	}
}

// Trouble is what keeps this node from keeping the log, or from writing to it; empty: nothing does.
func (l *Log) Trouble() string {
	if full := l.trouble.Load(); full != nil {
		return *full
	}
	return ""
}

// alarms are those that one member, this one where this node is one, knows of.
func (l *Log) alarms(ctx context.Context) (raised []string, err error) {
	if s := l.server(); s != nil {
		for _, a := range s.Server.Alarms() {
			raised = append(raised, a.String())
		}
		return raised, nil
	}
	// By the connection that is there: the client's own Status makes one for each question.
	status, err := etcdserverpb.NewMaintenanceClient(l.client().ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{})
	if err != nil {
		return nil, err
	}
	return status.Errors, nil
}
