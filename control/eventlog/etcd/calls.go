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

// calls tracks other nodes' in-flight RPCs to the embedded etcd. The store must stay open until they finish, because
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

// take is a grpc.UnaryServerInterceptor.
func (c *calls) take(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.closed, cancel)()
	if c.closed.Err() != nil {
		return nil, rpctypes.ErrGRPCStopped
	}
	if c.full.Load() && writes(request) {
		return nil, rpctypes.ErrGRPCNoSpace
	}
	answer, err := handle(ctx, request)
	if status, ok := answer.(*etcdserverpb.StatusResponse); ok && c.full.Load() {
		status.Errors = append(status.Errors, "the disk of "+c.name+" is full") // acts as an alarm; etcd would raise its own too late
	}
	if err != nil && c.closed.Err() != nil {
		return nil, rpctypes.ErrGRPCStopped
	}
	return answer, err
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
