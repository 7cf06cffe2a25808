package etcd

import (
	"context"
	"sync"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"go.etcd.io/etcd/server/v3/proxy/grpcproxy/adapter"
	"google.golang.org/grpc"
)

// inProcess returns a client that calls the server's functions. That of etcd comes to a standstill when many watches end at once: the
// client waits until the server takes a request, and the server until the client takes an answer. Here requests wait in a queue, and the
// client goes on.
func inProcess(s *etcdserver.EtcdServer) *clientv3.Client {
	c := v3client.New(s)
	watches := adapter.WatchServerToWatchClient(v3rpc.NewWatchServer(s))
	c.Watcher = discreet{clientv3.NewWatchFromWatchClient(queueing{watches}, c)}
	return c
}

// discreet keeps the client from printing contexts, which would read what others change.
type discreet struct{ clientv3.Watcher }

func (w discreet) Watch(ctx context.Context, key string, options ...clientv3.OpOption) clientv3.WatchChan {
	return w.Watcher.Watch(unprinted{ctx}, key, options...)
}

type unprinted struct{ context.Context }

func (unprinted) String() string { return "context" }

// queueing opens streams of which Send does not wait.
type queueing struct{ etcdserverpb.WatchClient }

func (q queueing) Watch(ctx context.Context, options ...grpc.CallOption) (etcdserverpb.Watch_WatchClient, error) {
	inner, err := q.WatchClient.Watch(ctx, options...)
	if err != nil {
		return nil, err
	}
	s := &requests{Watch_WatchClient: inner, some: make(chan struct{}, 1)}
	go s.forward(ctx)
	return s, nil
}

// requests is one stream. It holds a request or two for each watch at most.
type requests struct {
	etcdserverpb.Watch_WatchClient
	some chan struct{} // capacity 1, a token when waiting may have some; never closed

	mu      sync.Mutex // guards waiting
	waiting []*etcdserverpb.WatchRequest
}

func (s *requests) Send(r *etcdserverpb.WatchRequest) error {
	s.mu.Lock()
	s.waiting = append(s.waiting, r)
	s.mu.Unlock()
	select {
	case s.some <- struct{}{}:
	default: // there is a token
	}
	return nil
}

// forward hands the requests on until the stream ends, which whoever reads it notices.
func (s *requests) forward(ctx context.Context) {
	for {
		s.mu.Lock()
		all := s.waiting
		s.waiting = nil
		s.mu.Unlock()
		for _, r := range all {
			if s.Watch_WatchClient.Send(r) != nil {
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-s.some:
		}
	}
}
