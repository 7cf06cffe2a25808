package api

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

// writer is an event stream that accepts other events in addition to the room's own.
type writer interface{ write(b []byte) error }

// together streams a room's events to a client in brief mode, as a member of the room's group. If the connection can be hijacked, it returns
// after the initial events. Otherwise it returns when the client leaves. In both cases, place is freed when the client leaves.
func (a *API) together(ctx context.Context, w http.ResponseWriter, q *http.Request, place *seat, s *room.State, after uint64) error {
	g := a.groups.use(ctx, a, s.ID)
	least := s.Seq
	if after > least { // another node was ahead of this one
		if newest, err := a.cfg.Control.Newest(ctx, s.ID); err == nil {
			least = newest.Seq
		}
	}
	conn := takeOver(w, q)
	if conn == nil {
		w.WriteHeader(http.StatusOK)
		r := &reader{who: place.claims, pipe: answerPipe{w, http.NewResponseController(w)}, leave: place.end}
		defer a.begin(g, r, place)()
		if a.welcome(ctx, g, r, place, after, least) == nil {
			<-ctx.Done()
		}
		return nil
	}
	r := a.keep(g, conn, place) // w and q are no longer needed
	if a.welcome(ctx, g, r, place, after, least) != nil {
		r.leave()
	}
	return nil
}

// begin registers a reader's presence and starts renewing its token. It retains nothing from the request. The returned function undoes both
// and releases the reader, its seat and its group.
func (a *API) begin(g *group, r *reader, place *seat) (over func()) {
	gone := func() {}
	if p := a.cfg.Presence; p != nil && r.who.User != "" { // mark the user present before the first event is sent
		gone = p.Attend(g.id, a.attendee(r.who.User, r.who.Name))
	}
	renewal := a.renew(r, r.who)
	return func() {
		renewal.stop()
		g.remove(r)
		a.farewell(r)
		r.close()
		gone()
		a.seats.free(place)
		a.groups.leave(g)
	}
}

// keep creates a reader for a hijacked connection. The reader's leave function releases everything and closes the connection.
func (a *API) keep(g *group, conn net.Conn, place *seat) *reader {
	_, encrypted := conn.(*tls.Conn)
	r := &reader{who: place.claims, pipe: connPipe{conn}, tries: !encrypted}
	var end func()
	begun := make(chan struct{}) // closed once end is set
	r.leave = sync.OnceFunc(func() {
		go func() {
			<-begun
			end()
		}()
	})
	over := a.begin(g, r, place)
	forget := watch(g.gone, conn, r)
	end = func() {
		forget()
		over()
		_ = conn.Close()
	}
	close(begun)
	if !a.seats.hand(place, r.leave) {
		r.leave()
	}
	return r
}

// watch calls r.leave when the peer disconnects. Call forget before closing the connection.
func watch(gone *hangups, conn net.Conn, r *reader) (forget func()) {
	below := conn
	if c, encrypted := conn.(*tls.Conn); encrypted {
		below = c.NetConn()
	}
	if socket, ok := below.(syscall.Conn); ok && gone != nil {
		if forget, err := gone.watch(socket, r.leave); err == nil {
			return forget
		}
	}
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		r.leave()
	}()
	return func() {}
}

// welcome writes the initial events of a stream and adds r to the group.
func (a *API) welcome(ctx context.Context, g *group, r *reader, place *seat, after, least uint64) error {
	if err := r.write(retry()); err != nil {
		return err
	}
	if a.seats.seatAt(place, r, g.id) {
		if b := a.encodeMove(rand.Int(), g.id); b != nil {
			if err := r.write(b); err != nil {
				return err
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, joinMax)
	defer cancel()
	return g.join(ctx, r, after, least)
}

// joinMax is how long a new reader waits for its group to catch up with the room.
const joinMax = 5 * time.Second

// retry returns an SSE retry field with two seconds of jitter, so that clients do not all reconnect at once when a node stops.
func retry() []byte { return fmt.Appendf(nil, "retry: %d\n\n", 1000+rand.IntN(2000)) }
