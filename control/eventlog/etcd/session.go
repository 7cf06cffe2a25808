package etcd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"google.golang.org/grpc/connectivity"

	"rotunda/control/eventlog"
)

// session is the etcd behind a Log: either the embedded server or a client of remote ones. A Log may switch between the
// two; see tend.
type session struct {
	client *clientv3.Client
	server *embed.Etcd            // nil: remote
	calls  *calls                 // in-flight calls from other nodes; nil if remote
	dialer *dialer                // nil: embedded
	last   atomic.Pointer[string] // the embedded etcd's fatal error; nil if there was none
}

func newLog(s *session, logger *slog.Logger) *Log {
	l := &Log{logger: logger, closed: make(chan struct{})}
	l.reader = reader{l}
	l.at.Store(s)
	return l
}

func (l *Log) client() *clientv3.Client { return l.at.Load().client }
func (l *Log) server() *embed.Etcd      { return l.at.Load().server }

// why returns the reason why the session gets no responses, or "" if it is unknown.
func (s *session) why() string {
	switch {
	case s.dialer != nil:
		return s.dialer.why()
	case s.server.Server.Leader() == 0:
		return fmt.Sprintf("most of the %d control nodes are away", len(s.server.Server.Cluster().Members()))
	}
	return ""
}

// expelled reports whether the embedded etcd has stopped because the others refuse it as removed. It may never have applied that removal.
func (s *session) expelled() bool {
	select {
	case <-s.server.Server.StoppingNotify():
		return s.last.Load() == nil
	default:
		return false
	}
}

// served reports whether the embedded etcd has been ready since its start.
func (s *session) served() bool {
	select {
	case <-s.server.Server.ReadyNotify():
		return true
	default:
		return false
	}
}

// close ends the session. It waits up to closeMax for an embedded etcd to stop.
func (s *session) close(logger *slog.Logger) error {
	err := s.client.Close()
	if errors.Is(err, context.Canceled) {
		err = nil // the client's normal result on Close
	}
	if s.server == nil {
		return err
	}
	done := make(chan struct{})
	go func() {
		s.handOver(logger)
		s.calls.end()
		s.server.Server.HardStop() // skip etcd's leadership transfer, which takes seconds when all members stop at once
		s.server.Close()
		close(done)
	}()
	select {
	case <-done:
		return err
	case <-time.After(closeMax):
		return fmt.Errorf("embedded etcd has not stopped after %v", closeMax)
	}
}

// handOver transfers leadership to another member if this one is the leader, so that a graceful shutdown causes no
// outage.
func (s *session) handOver(logger *slog.Logger) {
	own := s.server.Server
	for _, m := range own.Cluster().Members() {
		if own.Leader() != own.MemberID() {
			return
		}
		if m.ID == own.MemberID() || m.IsLearner {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), handOverMax)
		err := own.MoveLeader(ctx, uint64(own.MemberID()), uint64(m.ID))
		cancel()
		if err != nil {
			logger.Warn("control log: leadership not handed over", "to", m.Name, "error", err)
		}
	}
}

// reachable returns an error unless a request can be sent to a server that would forward it to a leader. The caller
// then skips the request and knows that it was not applied.
func (l *Log) reachable(ctx context.Context) error {
	select {
	case <-l.closed:
		return fmt.Errorf("%w: %w", eventlog.ErrUnavailable, errClosed)
	default:
	}
	s := l.at.Load()
	if s.server != nil {
		if full := l.trouble.Load(); full != nil {
			return fmt.Errorf("%w: %s", eventlog.ErrUnavailable, *full)
		}
		if s.server.Server.Leader() == 0 {
			return fmt.Errorf("%w: %s", eventlog.ErrUnavailable, s.why())
		}
		return nil
	}
	conn := s.client.ActiveConnection()
	for {
		state := conn.GetState()
		if state == connectivity.Ready {
			return nil
		}
		conn.Connect()
		if state == connectivity.Shutdown || !conn.WaitForStateChange(ctx, state) {
			return fmt.Errorf("%w: no connection: %s", eventlog.ErrUnavailable, s.dialer.why())
		}
	}
}
