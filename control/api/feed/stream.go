package feed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
)

const (
	// keepaliveEvery is how often a stream says that it lives; proxies cut what is silent for a minute.
	keepaliveEvery = 15 * time.Second
	// writeMax is how long a reader may take to accept what is written to it. Who takes longer is cut.
	writeMax = 2 * time.Second
	// catchUpMax is how many changes a reader who resumes gets one by one; who has missed more gets a snapshot.
	catchUpMax = sharedMax
)

// errBehind ends the stream of a reader that does not keep up.
var errBehind = errors.New("reader is too far behind")

// ServeRoom answers a request with the room's events until the reader leaves or is too slow, or the node closes its streams.
// after is the last sequence number that the client has seen, or 0. In brief mode, it may return while the stream continues.
func (a *Server) ServeRoom(w http.ResponseWriter, r *http.Request, c Client, s *room.State, after uint64, brief bool) error {
	ctx, end := context.WithCancel(r.Context())
	place, err := a.openSeat(c, s, access.Feed, end)
	if err != nil {
		end()
		return err
	}
	place.hidden, after = hidden(c.Claims, s), a.resumeAfter(ctx, s, after)
	streamHeaders(w.Header())
	if brief && r.Method != http.MethodHead {
		defer end()
		return a.streamGrouped(ctx, w, r, place, s, after)
	}
	defer a.seats.free(place)
	defer end()
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		return nil
	}
	a.streamAlone(ctx, w, place, s.ID, after)
	return nil
}

// streamHeaders sets the headers of an event stream. They keep reverse proxies from buffering it.
func streamHeaders(h http.Header) {
	h.Set("Content-Type", "text/event-stream")
	h.Set("Content-Encoding", "identity") // a compressing proxy, such as Caddy with encode, leaves encoded responses alone
	h.Set("X-Accel-Buffering", "no")      // nginx
}

// streamAlone is ServeRoom for who is told everything. There is no queue: a reader asks control for what comes next when it has
// taken what came before.
func (a *Server) streamAlone(ctx context.Context, w http.ResponseWriter, place *seat, id rotunda.RoomID, after uint64) {
	who, end := place.claims, place.end
	f := a.feeds.use(id)
	defer a.feeds.leave(id, f)
	if a.cfg.Presence != nil && who.User != "" && !place.hidden { // before the reader hears anything: from then on they are there
		defer a.cfg.Presence.Attend(id, a.cfg.Attendee(who))()
	}
	o := newOutlet(w, end)
	defer o.close()
	if after != 0 { // who resumes may have nothing to wait for
		o.begin()
	}
	if o.write(retry()) != nil {
		return
	}
	if a.seats.seatAt(place, o, id) {
		if b := a.encodeMove(rand.Int(), id); b != nil && o.write(b) != nil {
			return
		}
	}
	if p := a.cfg.Presence; p != nil {
		var aside sync.WaitGroup
		defer aside.Wait()
		defer end() // before the wait
		aside.Go(func() {
			select {
			case <-o.begun:
			case <-ctx.Done():
				return
			}
			_ = p.Follow(ctx, id, func(summary json.RawMessage) error { return o.write(encodeAside("presence", summary)) })
		})
	}
	a.follow(ctx, o, f, id, after, place)
}

// follow writes the room's events until the reader leaves, is cut, removed or banned. How it ends is nobody's error: who may
// resumes where they like.
func (a *Server) follow(ctx context.Context, o *outlet, f *feed, id rotunda.RoomID, after uint64, place *seat) {
	defer a.renew(o, id, place.claims)()
	stay := ""
	_ = a.cfg.Control.Follow(ctx, id, after, func(c control.Change) error {
		b, last, err := a.news(f, c, place, &stay)
		if errors.Is(err, errBehind) {
			return err
		}
		if err != nil {
			a.cfg.Logger.Error("failed to send an event stream", "room", id, "error", err)
			return err
		}
		if err := o.write(b); err != nil {
			return err
		}
		o.begin()
		if last {
			return room.ErrBanned
		}
		return nil
	})
	a.farewell(o)
}

// farewell tells a reader whose stream ends that the node stops, where it does.
func (a *Server) farewell(to writer) {
	select {
	case <-a.cfg.Stopping:
		_ = to.write([]byte("event: leaving\ndata: {}\n\n")) // who is gone need not know
	default:
	}
}

// news is what a reader is told of c: why something was done to them, the change itself, and what lets them into the locked
// room again, unless stay is that already. It may be empty. last: it is the last that they hear of the room, unless they may
// come back. errBehind: others are too far ahead.
func (a *Server) news(f *feed, c control.Change, place *seat, stay *string) (b []byte, last bool, err error) {
	who := place.claims
	b, behind, err := f.message(c, access.ReaderOf(who, c.State))
	if err != nil {
		return nil, false, err
	}
	if behind {
		return nil, false, errBehind
	}
	why, err := encodeReasons(c.OfflineEvents, who.User)
	if err != nil {
		return nil, false, err
	}
	if why != nil {
		b = slices.Concat(why, b)
	}
	if pass := a.stays(c.State, who.User); pass != "" && pass != *stay {
		*stay = pass
		b = slices.Concat(b, encodeStay(pass))
	}
	return b, place.lease.Lost(c) != nil, nil
}

// stays is what lets u into a locked room again at another node; "" for who was not in when it was locked.
func (a *Server) stays(s *room.State, u rotunda.UserID) string {
	if !s.Locked() || u == "" || a.cfg.Presence == nil {
		return ""
	}
	if since := a.cfg.Presence.Since(s.ID, u); since.IsZero() || since.After(s.LockedAt) {
		return ""
	}
	return s.Pass(u)
}

// outlet is the writing side of one stream. After silence it writes a comment by itself; after close it writes nothing more.
type outlet struct {
	pipe pipe
	end  func() // called when a write fails

	begun chan struct{} // closed when the reader knows the room: who is there comes after
	begin func()        // closes it

	mu        sync.Mutex // guards writing and what follows
	keepalive *time.Timer
	closed    bool
}

func newOutlet(w http.ResponseWriter, end func()) *outlet {
	o := &outlet{pipe: responsePipe{w, http.NewResponseController(w)}, end: end, begun: make(chan struct{})}
	o.begin = sync.OnceFunc(func() { close(o.begun) })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.keepalive = time.AfterFunc(keepaliveEvery, func() {
		_ = o.write([]byte(": keepalive\n\n")) // a write that fails ends the stream
	})
	return o
}

// write sends b at once, or fails after writeMax and then for ever.
func (o *outlet) write(b []byte) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return errBehind
	}
	if _, err := o.pipe.write(b, writeMax); err != nil {
		o.closed = true
		o.end()
		return err
	}
	o.keepalive.Reset(keepaliveEvery)
	return nil
}

// close waits for a write that is going on and lets no other begin.
func (o *outlet) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	o.keepalive.Stop()
}

// hidden reports whether the holder of c follows the room only to manage it, and is therefore not shown in it.
func hidden(c token.Claims, s *room.State) bool {
	return c.Manages(s.ID) && !s.Role(c.User).OnStage()
}

// renew sends the client a new token before each expiry, until stop is called.
func (a *Server) renew(to writer, id rotunda.RoomID, who token.Claims) (stop func()) {
	return a.cfg.Renew(id, who, func(raw string) error {
		return to.write(fmt.Appendf(nil, "event: token\ndata: {\"token\":%q}\n\n", raw))
	})
}
