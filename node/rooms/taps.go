package rooms

import (
	"context"
	"sync"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/internal/wait"
	"rotunda/node/media/audiosocket"
	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/tap"
)

// TapRequest describes the audio that a Tap receives.
type TapRequest struct {
	Room rotunda.RoomID
	// Claims identify the user on whose behalf the tap listens. The user must be admitted like any listener, is listed as a
	// bot, and never receives their own voice. Without a user, the tap belongs to the node itself: it needs only a live
	// room, and does not count as a listener.
	Claims token.Claims
	Pass   string // proves to a locked room that the user was in it; may be empty

	Format  audiosocket.Format
	Receive audiosocket.Receive
	// Sink receives the audio, one chunk at a time. It must not block, because all taps of the room share its goroutine.
	Sink func(*audiosocket.Chunk)
}

// A Tap receives a room's audio as PCM or Opus, mixed or by speaker. It continues across a change of the room's home. It
// ends when it is closed, when the room ends, or when its user loses access.
type Tap struct {
	ending
	server  *server
	user    rotunda.UserID
	receive audiosocket.Receive
	output  tap.Output
	source  tap.Source    // guarded by server.mu
	changed chan struct{} // holds a token after the room's state or sessions have changed; never closed
	socket  *Socket       // the socket that uses the tap; may be nil
}

// ending is the lifetime of a session that has no connection of its own.
type ending struct {
	life context.Context
	end  context.CancelFunc

	mu  sync.Mutex // guards why; innermost
	why string
}

func (e *ending) begin() { e.life, e.end = context.WithCancel(context.Background()) }

// Close ends the session. It may be called more than once.
func (e *ending) Close() { e.end() }

// Done is closed when the session has ended.
func (e *ending) Done() <-chan struct{} { return e.life.Done() }

// AfterDone calls f on its own goroutine when the session has ended.
func (e *ending) AfterDone(f func()) { context.AfterFunc(e.life, f) }

// Because records why the node ends the session. Only the first reason counts.
func (e *ending) Because(why string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.why == "" {
		e.why = why
	}
}

// Why returns the reason for which the node ended the session, as defined in package whip, or "".
func (e *ending) Why() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.why
}

// tapOutput makes a Tap the output of a player. Its audio comes from the room's tapWorker, not through Send.
type tapOutput struct{ *Tap }

func (tapOutput) Tracks() int              { return 1 }
func (tapOutput) Send(int, *egress.Packet) {}

// OpenTap starts to deliver a room's audio to q.Sink. ctx bounds only the call. The caller must close the Tap.
func (rs *Rooms) OpenTap(ctx context.Context, q TapRequest) (*Tap, error) {
	return rs.openTap(ctx, q, nil)
}

func (rs *Rooms) openTap(ctx context.Context, q TapRequest, socket *Socket) (*Tap, error) {
	if q.Room.Valid() != nil {
		return nil, control.ErrUnknownRoom
	}
	r := rs.hold(q.Room)
	disconnect, err := rs.admitTap(ctx, r, q)
	if err != nil {
		rs.release(r)
		return nil, err
	}
	t := &Tap{server: r, user: q.Claims.User, receive: q.Receive, changed: make(chan struct{}, 1), socket: socket}
	t.begin()
	t.output = tap.Output{Format: q.Format, Sink: func(c *audiosocket.Chunk) {
		if t.life.Err() == nil {
			q.Sink(c)
		}
	}}
	p := newPlayer(t.user, q.Claims.Name, tapOutput{t}, r.receivers.floor)
	p.tap = t
	transport := access.Socket
	if p.internal() {
		transport = access.Internal
	}
	if err := r.join(p, requestOf(ctx, transport, q.Claims)); err != nil {
		t.Close()
		disconnect()
		rs.release(r)
		return nil, err
	}
	t.AfterDone(func() {
		r.leave(p)
		disconnect()
		rs.release(r)
	})
	return t, nil
}

// admitTap checks that the tap may be opened, and lists its user as a bot until disconnect is called.
func (rs *Rooms) admitTap(ctx context.Context, r *server, q TapRequest) (disconnect func(), err error) {
	if q.Claims.User == "" {
		return func() {}, r.checkListenable(ctx)
	}
	if err := rs.admit(ctx, r, q.Claims.User, q.Pass, admission{listens: true, guestSince: q.Claims.GuestCreated()}); err != nil {
		return nil, err
	}
	return r.audience.ConnectSocket(ctx, q.Claims.User, q.Claims.Name, q.Receive == audiosocket.ReceiveSpeakers)
}

// internal reports whether the player is a tap of the node itself.
func (p *player) internal() bool { return p.tap != nil && p.user == "" }

// wantsMix reports whether the player receives all speakers together, as every player but some taps does.
func (p *player) wantsMix() bool { return p.tap == nil || p.tap.receive == audiosocket.ReceiveMix }

// hearingIn returns what the player should receive. A tap that receives no mix counts as receiving the stage, because it
// does not need the program.
func (p *player) hearingIn(view desired.Room) desired.Hearing {
	if !p.wantsMix() {
		return desired.Stage
	}
	return view.Hears(p.user)
}

// updateTap selects the source of a player's tap, and notifies the tap that the room may have changed. The caller holds
// r.mu.
func (r *server) updateTap(p *player) {
	t := p.tap
	var from tap.Source
	switch {
	case t.receive == audiosocket.ReceiveSpeakers:
		from = tap.Source{Kind: tap.Speakers, Without: t.user}
	case t.receive != audiosocket.ReceiveMix:
	case p.hears() == desired.Mixed:
		from.Kind = tap.Program
	case r.state.CanSpeak(t.user) || t.source == tap.Source{Kind: tap.Mix, Without: t.user}:
		from = tap.Source{Kind: tap.Mix, Without: t.user}
	default: // during a partition, all listeners share one mix
		from.Kind = tap.Mix
	}
	r.routeTap(t, from)
	wait.Notify(t.changed)
}

// routeTap requires r.mu.
func (r *server) routeTap(t *Tap, from tap.Source) {
	if from != t.source {
		t.source = from
		r.receivers.taps.route(&t.output, from)
	}
}
