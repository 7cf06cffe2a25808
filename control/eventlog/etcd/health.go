package etcd

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"rotunda/control/eventlog"
)

// pingCacheTTL is how long Ping reuses the result of its last linearizable read while the member has a leader. Each
// such read makes the leader contact all members, which would be most of an idle cluster's work.
const pingCacheTTL = 5 * time.Second

// idKey is the key of the log's ID, which is written by the first node that finds it missing. The key is outside the
// backed-up prefix, so a restored log gets a new ID.
const idKey = "/rotunda/id"

// Ping implements eventlog.Log. It checks that a linearizable read succeeds and that no member has raised an alarm.
// After a disk failure etcd no longer answers such reads. If it is full or its members have diverged, it raises an
// alarm and rejects appends until an operator intervenes. Ping writes only the log's ID, once. It avoids etcd's
// AlarmList, which every member would write and sync on each call.
func (l *Log) Ping(ctx context.Context) (id string, err error) {
	if full := l.storageErr.Load(); full != nil && l.server() != nil {
		return "", fmt.Errorf("%w: %s", eventlog.ErrUnavailable, *full)
	}
	asked := time.Now()
	own, pinged := l.server(), l.pinged.Load()
	cached := own != nil && own.Server.Leader() != 0 && pinged != nil && asked.Sub(*pinged) < pingCacheTTL
	defer func(ctx context.Context) {
		if err == nil {
			l.keepReserve(ctx)
		}
	}(ctx)
	checks, ctx := errgroup.WithContext(ctx) // one after the other, they could exceed the caller's timeout on a distant node
	checks.Go(func() error {
		alarms, err := ask(ctx, l, l.alarms)
		if len(alarms) > 0 {
			return fmt.Errorf("%w: %s", eventlog.ErrUnavailable, describeAlarms(alarms))
		}
		return err
	})
	if !cached {
		checks.Go(func() error {
			_, err := ask(ctx, l, func(ctx context.Context) (struct{}, error) { return struct{}{}, l.ensureID(ctx) })
			if err == nil {
				l.pinged.Store(&asked)
			}
			return err
		})
	}
	if err := checks.Wait(); err != nil {
		return "", err
	}
	return l.ID(), nil
}

// describeAlarms formats etcd's alarms, with advice for the operator.
func describeAlarms(alarms []string) string {
	all := strings.Join(alarms, ", ")
	if strings.Contains(all, etcdserverpb.AlarmType_NOSPACE.String()) {
		return "the database has reached its quota (NOSPACE): run `rotunda log compact` to free space, and `rotunda log erase` if that is not enough"
	}
	return "alarm raised: " + all
}

// ID returns the log's ID as last read by Ping, or "" if it has not been read yet.
func (l *Log) ID() string {
	if id := l.id.Load(); id != nil {
		return *id
	}
	return ""
}

// ensureID reads the log's ID, creating one if there is none.
func (l *Log) ensureID(ctx context.Context) error {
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

// StorageProblem returns the reason why this node cannot store or write the log, or "" if there is none.
func (l *Log) StorageProblem() string {
	if full := l.storageErr.Load(); full != nil {
		return *full
	}
	return ""
}

// alarms returns the etcd alarms known to the embedded member or, for a remote log, to the member it is connected to.
func (l *Log) alarms(ctx context.Context) (raised []string, err error) {
	s := l.session.Load()
	if s.server != nil {
		for _, a := range s.server.Server.Alarms() {
			raised = append(raised, a.String())
		}
		return raised, nil
	}
	// Reuse the existing connection. The client's Status method would open a new one for each call.
	status, err := etcdserverpb.NewMaintenanceClient(s.client.ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{})
	if isOneOf(err, rpctypes.ErrPermissionDenied) {
		return nil, nil // some versions show alarms only to the root role; an alarm then shows when an append fails
	}
	if err != nil {
		return nil, err
	}
	l.remoteSpace.Store(new(spaceOf(status, l.config.Load().ExternalQuota)))
	return status.Errors, nil
}
