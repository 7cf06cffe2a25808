package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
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

// seats counts the open streams, per address, per person and in all, and can end them.
type seats struct {
	mu         sync.Mutex // guards what follows
	perAddress int
	perUser    int
	total      int
	byName     map[string]int         // by address
	byUser     map[rotunda.UserID]int // of those with a token
	open       map[*seat]struct{}
	closed     bool
	moving     bool // who comes is told to go on elsewhere
}

type seat struct {
	name   string
	claims token.Claims  // zero: of a reader without a token
	lease  *access.Lease // closed by free; may be nil
	hidden bool          // the reader is not shown in the room; set before the stream begins
	end    func()        // guarded by seats.mu once the stream has begun; returns at once
	ended  bool          // guarded by seats.mu
	stream stream        // guarded by seats.mu; zero until it has begun
}

// stream is by what a reader of a room's events is written to.
type stream struct {
	to   writer
	room rotunda.RoomID
}

// take finds a place for a stream from an address. end will be called at most when the node closes its streams.
func (s *seats) take(name string, claims token.Claims, lease *access.Lease, end func()) (*seat, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byName[name] >= s.perAddress || claims.User != "" && s.byUser[claims.User] >= s.perUser {
		return nil, errStreams
	}
	if s.closed || len(s.open) >= s.total {
		return nil, ErrOverloaded
	}
	t := &seat{name: name, claims: claims, lease: lease, end: end}
	s.open[t] = struct{}{}
	s.byName[name]++
	if claims.User != "" {
		s.byUser[claims.User]++
	}
	return t, nil
}

// allow replaces how many there may be; nobody's stream ends.
func (s *seats) allow(perAddress, perUser, total int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.perAddress, s.perUser, s.total = perAddress, perUser, total
}

func (s *seats) free(t *seat) {
	if t.lease != nil {
		t.lease.Close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, t)
	if s.byName[t.name]--; s.byName[t.name] == 0 {
		delete(s.byName, t.name)
	}
	if u := t.claims.User; u != "" {
		if s.byUser[u]--; s.byUser[u] == 0 {
			delete(s.byUser, u)
		}
	}
}

// end ends one stream.
func (s *seats) end(t *seat) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.ended = true
	t.end()
}

func (s *seats) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for t := range s.open {
		t.ended = true
		t.end() // nothing is called back
	}
}

// hand has end called from now on, where a seat's stream is to end; false: it was to end already.
func (s *seats) hand(t *seat, end func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.end = end
	return !t.ended
}

// stream answers a request with the room's events until the reader leaves or is too slow, or the node closes its streams.
func (a *API) stream(w http.ResponseWriter, r *http.Request, in *eventsCall, who token.Claims) error {
	after, err := LastEventID(r)
	if err != nil {
		return err
	}
	s, err := a.cfg.Control.Get(r.Context(), rotunda.RoomID(in.Room))
	if err == nil {
		err = a.MayFollow(s, who)
	}
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(r.Context())
	place, err := a.openSeat(r, s, access.Feed, end)
	if err != nil {
		end()
		return err
	}
	place.hidden, after = hidden(who, s), a.resumeAfter(ctx, s, after)
	streamHeaders(w.Header())
	if in.Brief && r.Method != http.MethodHead {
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

// streamAlone is stream for who is told everything. There is no queue: a reader asks control for what comes next when it has
// taken what came before.
func (a *API) streamAlone(ctx context.Context, w http.ResponseWriter, place *seat, id rotunda.RoomID, after uint64) {
	who, end := place.claims, place.end
	f := a.feeds.use(id)
	defer a.feeds.leave(id, f)
	if a.cfg.Presence != nil && who.User != "" && !place.hidden { // before the reader hears anything: from then on they are there
		defer a.cfg.Presence.Attend(id, a.attendee(who))()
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

// MayFollow refuses who is banned from the room, or has a token for another.
func (a *Router) MayFollow(s *room.State, who token.Claims) error {
	if !s.Erased.At.IsZero() {
		return ErrErased
	}
	if who.User == "" || who.Manages(s.ID) {
		return nil
	}
	if err := who.For(s.ID); err != nil {
		return err
	}
	if removal, _ := s.Removed(who.User); removal.Ban || a.cfg.Control.Barred(s.Owner(), who.User) {
		return &room.BanError{Reason: removal.Reason}
	}
	return nil
}

// MayListen is like MayFollow, but also refuses the users whom a lock or a raid keeps out. pass is from the event "stay", and may be empty.
func (a *Router) MayListen(s *room.State, who token.Claims, pass string) error {
	if err := a.MayFollow(s, who); err != nil {
		return err
	}
	if !s.Locked() && !s.Raided() || who.Administers(s.ID) || who.Caption || s.Passes(who.User, pass) {
		return nil
	}
	return a.admitted(s, who)
}

// admitted returns an error if a ban, the room's end, a lock or a raid keeps a user out.
func (a *Router) admitted(s *room.State, who token.Claims) error {
	var since time.Time
	if a.cfg.Presence != nil {
		since = a.cfg.Presence.Since(s.ID, who.User)
	}
	if err := s.Admitted(who.User, since); err != nil {
		return err
	}
	return s.CheckRaid(who.User, who.GuestCreated(), since)
}

// follow writes the room's events until the reader leaves, is cut, removed or banned. How it ends is nobody's error: who may
// resumes where they like.
func (a *API) follow(ctx context.Context, o *outlet, f *feed, id rotunda.RoomID, after uint64, place *seat) {
	defer a.renew(o, id, place.claims).stop()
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
func (a *API) farewell(to writer) {
	select {
	case <-a.cfg.Stopping:
		_ = to.write([]byte("event: leaving\ndata: {}\n\n")) // who is gone need not know
	default:
	}
}

// news is what a reader is told of c: why something was done to them, the change itself, and what lets them into the locked
// room again, unless stay is that already. It may be empty. last: it is the last that they hear of the room, unless they may
// come back. errBehind: others are too far ahead.
func (a *API) news(f *feed, c control.Change, place *seat, stay *string) (b []byte, last bool, err error) {
	who := place.claims
	b, behind, err := f.message(c, ReaderOf(who, c.State))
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
func (a *API) stays(s *room.State, u rotunda.UserID) string {
	if !s.Locked() || u == "" || a.cfg.Presence == nil {
		return ""
	}
	if since := a.cfg.Presence.Since(s.ID, u); since.IsZero() || since.After(s.LockedAt) {
		return ""
	}
	return s.Pass(u)
}

// LastEventID is the sequence number that the reader has seen last; 0: none.
func LastEventID(r *http.Request) (uint64, error) {
	s := r.Header.Get("Last-Event-ID")
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("Last-Event-ID: %w", errCursor)
	}
	return n, nil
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
