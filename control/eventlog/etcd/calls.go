package etcd

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// calls tracks the in-flight RPCs to the embedded etcd. The store must stay open until they finish, because
// reading a closed store crashes the process.
type calls struct {
	mu     sync.RWMutex    // held for reading by each call
	closed context.Context // when done, cancels all calls and rejects new ones
	close  context.CancelFunc

	name string      // this node's name
	full atomic.Bool // the disk is full, so writes from other nodes are rejected
}

func newCalls(name string) *calls {
	c := &calls{name: name}
	c.closed, c.close = context.WithCancel(context.Background())
	return c
}

// track runs a call, unless etcd is stopping.
func track[T any](ctx context.Context, c *calls, call func(context.Context) (T, error)) (none T, _ error) {
	if !c.mu.TryRLock() { // only end takes the write lock
		return none, rpctypes.ErrGRPCStopped
	}
	defer c.mu.RUnlock()
	if c.closed.Err() != nil {
		return none, rpctypes.ErrGRPCStopped
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.closed, cancel)()
	answer, err := call(ctx)
	if err != nil && c.closed.Err() != nil {
		return none, rpctypes.ErrGRPCStopped
	}
	return answer, err
}

// take is a grpc.UnaryServerInterceptor.
func (c *calls) take(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if c.full.Load() && writes(request) {
		return nil, rpctypes.ErrGRPCNoSpace
	}
	answer, err := track(ctx, c, func(ctx context.Context) (any, error) { return handle(ctx, request) })
	if status, ok := answer.(*etcdserverpb.StatusResponse); ok && err == nil && c.full.Load() {
		status.Errors = append(status.Errors, "the disk of "+c.name+" is full") // acts as an alarm; etcd would raise its own too late
	}
	return answer, err
}

// stream is a grpc.StreamServerInterceptor that ends watches when etcd stops, so that their clients resume them elsewhere. etcd would keep
// them open and silent for seven seconds.
func (c *calls) stream(server any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) (err error) {
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	defer context.AfterFunc(c.closed, cancel)()
	if c.closed.Err() == nil {
		err = handle(server, contextStream{s, ctx})
	}
	if c.closed.Err() != nil {
		return rpctypes.ErrGRPCStopped
	}
	return err
}

// contextStream is a stream with another context.
type contextStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s contextStream) Context() context.Context { return s.ctx }

// trackedKV tracks this node's own calls that read the store.
type trackedKV struct {
	etcdserverpb.KVServer
	calls *calls
}

func (k trackedKV) Range(ctx context.Context, r *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	return track(ctx, k.calls, func(ctx context.Context) (*etcdserverpb.RangeResponse, error) { return k.KVServer.Range(ctx, r) })
}

func (k trackedKV) Txn(ctx context.Context, r *etcdserverpb.TxnRequest) (*etcdserverpb.TxnResponse, error) {
	return track(ctx, k.calls, func(ctx context.Context) (*etcdserverpb.TxnResponse, error) { return k.KVServer.Txn(ctx, r) })
}

// end cancels the in-flight calls and waits for them to return.
func (c *calls) end() {
	c.close()
	c.mu.Lock()
	defer c.mu.Unlock()
}

// writes reports whether a request modifies the log.
func writes(request any) bool {
	switch r := request.(type) {
	case *etcdserverpb.PutRequest, *etcdserverpb.DeleteRangeRequest:
		return true
	case *etcdserverpb.TxnRequest:
		for _, op := range slices.Concat(r.Success, r.Failure) {
			if op.GetRequestRange() == nil {
				return true
			}
		}
	}
	return false
}
