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

// calls are those that other nodes have under way at this node's etcd, which may not close its store before they are over: one that
// reads from it then ends the process.
type calls struct {
	mu     sync.RWMutex    // held for reading by each call
	closed context.Context // ends all of them, and takes no more
	close  context.CancelFunc

	name string      // of this node
	full atomic.Bool // its disk is: nothing is written for others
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
		status.Errors = append(status.Errors, "the disk of "+c.name+" is full") // as an alarm, which etcd itself would raise too late
	}
	if err != nil && c.closed.Err() != nil {
		return nil, rpctypes.ErrGRPCStopped
	}
	return answer, err
}

// end cuts short what is under way, and returns when nothing is any more.
func (c *calls) end() {
	c.close()
	c.mu.Lock()
	defer c.mu.Unlock()
}

// writes reports whether a request changes what the log holds.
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
