package feed

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"rotunda/control/room"
)

// streamGrouped streams a room's events to a client in brief mode, as a member of the room's group. If the connection
// can be hijacked, it returns after the initial events. Otherwise it returns when the client leaves. In both cases, the
// client's stream slot is freed when the client leaves.
func (a *Server) streamGrouped(ctx context.Context, w http.ResponseWriter, q *http.Request, slot *seat, s *room.State, after uint64) error {
	g := a.groups.acquire(ctx, a, s.ID)
	least := s.Seq
	if after > least { // the client was connected to a node that is ahead of this one
		if newest, err := a.cfg.Control.Sync(ctx, s.ID); err == nil {
			least = newest.Seq
		}
	}
	conn := hijack(w, q)
	if conn == nil {
		w.WriteHeader(http.StatusOK)
		r := &reader{seat: slot, writer: newWriter(newResponsePipe(w), false, slot.end)}
		defer a.startReader(g, r, slot)()
		if a.sendInitialEvents(ctx, g, r, slot, after, least) == nil {
			<-ctx.Done()
		}
		return nil
	}
	r := a.newHijackedReader(g, conn, slot) // w and q are no longer needed
	if a.sendInitialEvents(ctx, g, r, slot, after, least) != nil {
		r.leave()
	}
	return nil
}

// startReader marks a reader's user as present and starts renewing its token. It retains nothing from the request. The
// returned function undoes both, and releases the reader, its stream slot and its group.
func (a *Server) startReader(g *group, r *reader, slot *seat) (cleanup func()) {
	gone := a.attend(slot, g.id)
	stopRenewal := a.renew(r.writer, g.id, r.claims)
	return func() {
		stopRenewal()
		g.remove(r)
		a.farewell(r.writer)
		r.close()
		gone()
		a.seats.free(slot)
		a.groups.release(g)
	}
}

// newHijackedReader creates a reader for a hijacked connection. The reader's leave function releases everything and closes the connection.
func (a *Server) newHijackedReader(g *group, conn net.Conn, slot *seat) *reader {
	_, encrypted := conn.(*tls.Conn)
	r := &reader{seat: slot, writer: newWriter(connPipe{conn}, !encrypted, nil)}
	var end func()
	begun := make(chan struct{}) // closed once end is set
	r.leave = sync.OnceFunc(func() {
		go func() {
			<-begun
			end()
		}()
	})
	cleanup := a.startReader(g, r, slot)
	forget := watch(g.disconnects, conn, r)
	end = func() {
		forget()
		cleanup()
		_ = conn.Close()
	}
	close(begun)
	if !a.seats.hand(slot, r.leave) {
		r.leave()
	}
	return r
}

// watch arranges for r.release to be called when the peer disconnects. The caller must call the returned function
// forget before it closes the connection.
func watch(gone func() *disconnectWatcher, conn net.Conn, r *reader) (forget func()) {
	below := conn
	if c, encrypted := conn.(*tls.Conn); encrypted {
		below = c.NetConn()
	}
	if socket, ok := below.(syscall.Conn); ok && gone() != nil {
		if forget, err := gone().watch(socket, r.leave); err == nil {
			return forget
		}
	}
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		r.leave()
	}()
	return func() {}
}

// sendInitialEvents writes the initial events of a stream and adds r to the group.
func (a *Server) sendInitialEvents(ctx context.Context, g *group, r *reader, slot *seat, after, least uint64) error {
	if err := a.greet(r.writer, slot, g.id); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	return g.join(ctx, r, after, least)
}

// joinTimeout is how long a new reader waits for its group to catch up with the room.
const joinTimeout = 5 * time.Second

// retry returns an SSE retry field with two seconds of jitter, so that clients do not all reconnect at once when a node stops.
func retry() []byte { return fmt.Appendf(nil, "retry: %d\n\n", 1000+rand.IntN(2000)) }
