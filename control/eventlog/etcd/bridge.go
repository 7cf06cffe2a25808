package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.uber.org/zap/zapcore"
)

// bridge is a zapcore.Core that forwards warnings and errors to slog, each message at most once per repeatAfter.
type bridge struct {
	logger *slog.Logger
	fields []zapcore.Field
	told   *told
}

// repeatAfter is how long repeats of a message are suppressed. Without its peers, etcd repeats warnings twice a second.
const repeatAfter = time.Minute

// told records when each message was last logged. Its size is bounded by the number of messages in etcd's source.
type told struct {
	mu sync.Mutex // guards at
	at map[string]time.Time
}

// again reports whether the message was logged within repeatAfter. If not, it records the time.
func (t *told) again(message string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if last, ok := t.at[message]; ok && now.Sub(last) < repeatAfter {
		return true
	}
	t.at[message] = now
	return false
}

// ordinary lists etcd warnings about intended or transient conditions. For example, a new store has no version at
// etcd's first check, which repeats every five seconds.
var ordinary = []string{
	"Failed to detect schema version",
	"failed to update storage version",
	"Running http and grpc server on single port. This is not recommended for production.",
	"simple token is not cryptographically signed",
	"closed TCP streaming connection with remote peer", // this node is stopping; its peers log the lost connection
	// The caller of a membership change receives the error and retries. Joining nodes retry until it is their turn.
	"Validation on configuration change failed",
	"rejecting promote learner: learner is not ready",
	"failed to promote a member",
	"rejecting member add request; local member has not been connected to majority peers, reconfigure breaks active quorum",
	"rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active quorum",
}

// ofClosed reports whether f is the error of a locally closed socket. etcd logs these as failures during a normal
// shutdown.
func ofClosed(f zapcore.Field) bool {
	err, _ := f.Interface.(error)
	return errors.Is(err, net.ErrClosed) || errors.Is(err, http.ErrServerClosed)
}

// looked reports whether the message was caused by a probe from othersServe, which etcd logs as a rejected connection.
func looked(message string, f zapcore.Field) bool {
	err, _ := f.Interface.(error)
	return strings.HasPrefix(message, "rejected connection on") && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET))
}

func (b *bridge) Enabled(level zapcore.Level) bool { return level >= zapcore.WarnLevel }

func (b *bridge) With(fields []zapcore.Field) zapcore.Core {
	return &bridge{logger: b.logger, fields: append(slices.Clip(b.fields), fields...), told: b.told}
}

func (b *bridge) Check(e zapcore.Entry, c *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !b.Enabled(e.Level) || slices.Contains(ordinary, e.Message) {
		return c
	}
	return c.AddCore(e, b)
}

func (b *bridge) Write(e zapcore.Entry, fields []zapcore.Field) error {
	nothing := func(f zapcore.Field) bool { return ofClosed(f) || looked(e.Message, f) }
	if e.Level < zapcore.DPanicLevel && (slices.ContainsFunc(fields, nothing) || b.told.again(e.Message, e.Time)) {
		return nil
	}
	level := slog.LevelWarn
	if e.Level > zapcore.WarnLevel {
		level = slog.LevelError
	}
	values := zapcore.NewMapObjectEncoder()
	for _, f := range slices.Concat(b.fields, fields) {
		f.AddTo(values)
	}
	// The names and types of etcd's fields collide with ours and with each other, so all but the error share one string.
	logger := b.logger
	var details []string
	for _, key := range slices.Sorted(maps.Keys(values.Fields)) {
		if text := fmt.Sprint(values.Fields[key]); key == "error" {
			logger = logger.With("error", text)
		} else {
			details = append(details, key+"="+text)
		}
	}
	logger.Log(context.Background(), level, e.Message, "detail", strings.Join(details, " "))
	return nil
}

func (b *bridge) Sync() error { return nil }

// endGoroutine is a zap hook that ends the calling goroutine after etcd logs a fatal error. It records the first such
// error.
type endGoroutine struct {
	last  *atomic.Pointer[string] // nil if the error need not be recorded
	alone bool                    // the only member of its cluster
}

// unread is raft's fatal message when it scans for membership changes in entries that etcd has applied and dropped from
// memory before notifying raft. Raft would stop permanently. A sole member has no such changes to wait for, so it
// ignores the error and campaigns anyway.
const unread = "error scanning unapplied entries"

func (g endGoroutine) OnWrite(e *zapcore.CheckedEntry, fields []zapcore.Field) {
	if g.alone && strings.HasPrefix(e.Message, unread) {
		return
	}
	if g.last != nil {
		words := e.Message
		for _, f := range fields {
			if err, ok := f.Interface.(error); ok {
				words += ": " + err.Error()
			}
		}
		g.last.CompareAndSwap(nil, &words)
	}
	runtime.Goexit()
}
