package api

import (
	"context"
	"net/http"
	"sync"
	"time"

	"rotunda/control/access"
	"rotunda/control/room"
)

// HolderOf returns the credentials of the request that ctx belongs to.
func HolderOf(ctx context.Context) access.Holder {
	c, _ := OptionalClaims(ctx)
	return access.Holder{Claims: c, Visitor: access.VisitorOf(ctx)}
}

// Download returns a Stream that registers the caller's access to a room and then runs serve. If the caller loses access,
// or rule returns an error for a later state, the response is aborted and the request's context ends.
func (a *Router) Download(s *room.State, t access.Transport, rule func(*room.State) error, serve Stream) Stream {
	return func(w http.ResponseWriter, r *http.Request) error {
		lease, err := a.cfg.Access.Open(s, access.Request{Holder: HolderOf(r.Context()), Transport: t, Rule: rule})
		if err != nil {
			return err
		}
		defer lease.Close()
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		out := &leasedWriter{ResponseWriter: w}
		lease.Bind(func(loss access.Loss) {
			out.abort(loss.Err)
			cancel(loss.Err)
		})
		if err := serve(out, r.WithContext(ctx)); err != nil {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return err
		}
		return out.refusal()
	}
}

// leasedWriter is a response that can be aborted from another goroutine.
type leasedWriter struct {
	http.ResponseWriter

	mu      sync.Mutex // guards what follows
	started bool       // the response's header was written
	lost    error      // why the response was aborted
}

// abort fails the current write and all later ones.
func (w *leasedWriter) abort(why error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lost = why; w.started {
		_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Unix(1, 0)) // without a connection, no write blocks
	}
}

// refusal returns why the response was aborted, if that happened before it started.
func (w *leasedWriter) refusal() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.started || w.lost == nil {
		return nil
	}
	for _, name := range []string{"Content-Length", "Content-Range", "Content-Disposition", "ETag"} {
		w.Header().Del(name)
	}
	return w.lost
}

// start records that the response begins, unless it was aborted.
func (w *leasedWriter) start() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.started = w.started || w.lost == nil
	return w.lost
}

func (w *leasedWriter) WriteHeader(status int) {
	if w.start() == nil {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *leasedWriter) Write(b []byte) (int, error) {
	if err := w.start(); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(b)
}

// SetWriteDeadline is for http.ResponseController. It does not extend the deadline of an aborted response.
func (w *leasedWriter) SetWriteDeadline(at time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lost != nil {
		return w.lost
	}
	return http.NewResponseController(w.ResponseWriter).SetWriteDeadline(at)
}

// FlushError is for http.ResponseController.
func (w *leasedWriter) FlushError() error {
	if err := w.start(); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}
