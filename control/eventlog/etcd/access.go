package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"rotunda/control/eventlog"
	"rotunda/internal/dependency"
)

// CheckAccess checks that this client may read and write the log, and that etcd has raised no alarm. It changes nothing.
// The error is a *dependency.Fault. It wraps ErrDenied if etcd refuses the client, and eventlog.ErrUnavailable otherwise.
func (l *Log) CheckAccess(ctx context.Context) error {
	// etcd checks the permissions for both branches of a transaction, and this condition is never true.
	never := clientv3.Compare(clientv3.Version(idKey), "<", 0)
	_, err := l.client().Txn(ctx).If(never).Then(
		clientv3.OpGet(prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()), clientv3.OpPut(idKey, ""), clientv3.OpPut(prefix+"check", ""),
	).Commit()
	var alarms []string
	if err == nil {
		alarms, err = l.alarms(ctx)
	}
	denied := func(key, why string) error {
		return &dependency.Fault{Cause: dependency.Credentials, Key: key, Remedy: "check " + key, Err: fmt.Errorf("%w: %s", ErrDenied, why)}
	}
	switch {
	case isOneOf(err, rpctypes.ErrAuthFailed):
		return denied("log.password_file", "wrong user name or password")
	case isOneOf(err, rpctypes.ErrUserEmpty):
		return denied("log.user", "it requires a user name and password")
	case isOneOf(err, rpctypes.ErrPermissionDenied):
		return denied("log.user", "the user needs a role with this permission: etcdctl role grant-permission ROLE --prefix readwrite "+rootPrefix)
	case isOneOf(err, rpctypes.ErrNoSpace):
		alarms = []string{"NOSPACE"}
	case err != nil:
		if why := l.session.Load().failureReason(); why != "" {
			err = errors.New(why)
		}
		return unavailable(err)
	}
	if len(alarms) == 0 {
		return nil
	}
	f := &dependency.Fault{Cause: dependency.Failing, Err: fmt.Errorf("%w: %s", eventlog.ErrUnavailable, describeAlarms(alarms))}
	if strings.Contains(strings.Join(alarms, " "), "NOSPACE") {
		f.Cause = dependency.Full
	}
	return f
}

// unavailable returns the fault of a request that has failed. The dialer keeps only the text of connection errors.
func unavailable(err error) error {
	f := &dependency.Fault{Cause: dependency.Unreachable, Key: "log.endpoints", Err: fmt.Errorf("%w: %v", eventlog.ErrUnavailable, err)}
	switch text := err.Error(); {
	case isOneOf(err, rpctypes.ErrTooManyRequests), status.Code(err) == codes.ResourceExhausted:
		f.Cause, f.Remedy = dependency.RateLimited, "reduce the other load on the etcd at log.endpoints, or give it faster disks"
	case strings.Contains(text, "x509:"):
		f.Cause, f.Key, f.Remedy = dependency.Certificate, "log.ca", "set log.ca to etcd's CA, and check the host names in log.endpoints"
	case strings.Contains(text, "remote error: tls:"):
		f.Cause, f.Key, f.Remedy = dependency.Credentials, "log.cert", "set log.cert and log.key to a client certificate that etcd accepts"
	default:
		f.Remedy = "check log.endpoints, the firewall, and that a majority of etcd's members is running"
	}
	return f
}
