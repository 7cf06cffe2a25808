package rooms

import (
	"context"
	"fmt"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/media"
	"rotunda/node/media/httpstream"
)

// bearer is the user whose token came with the request for an HTTP stream.
type bearer struct {
	user rotunda.UserID
	name string
}

// Listenable returns nil if this node can serve the room to a listener, and otherwise an error that says why not.
func (rs *Rooms) Listenable(ctx context.Context, id rotunda.RoomID, language string) error {
	if err := id.Valid(); err != nil {
		return control.ErrUnknownRoom
	}
	r := rs.hold(id)
	defer rs.release(r)
	if err := r.checkListenable(ctx); err != nil {
		return err
	}
	_, err := rs.deliveryFor(ctx, r, language)
	return err
}

// checkListenable returns an error if the room cannot be loaded, is not live, or is cut off by a partition.
func (r *server) checkListenable(ctx context.Context) error {
	if _, err := r.decide(ctx, func(state *room.State) error {
		if state.Phase != room.Live {
			return room.ErrNotLive
		}
		return nil
	}); err != nil {
		return err
	}
	return r.checkPartition("")
}

// StreamOptions selects an HTTP stream of a room.
type StreamOptions struct {
	Language string // the interpretation channel; empty: the floor
	Address  string // of the client
	Unpadded bool
	// OutOfTurn says that other listeners have waited longer for the free places.
	OutOfTurn bool
	// Replaces says that the caller ends another stream as soon as this one is open, so it needs no free place.
	Replaces bool
}

// Listen opens a room's program as an HTTP stream. The holder in q appears in the list of listeners and the attendance, and
// the stream ends when they lose access. For every other purpose, it is anonymous.
func (rs *Rooms) Listen(ctx context.Context, id rotunda.RoomID, o StreamOptions, q access.Request) (*httpstream.Stream, error) {
	if err := id.Valid(); err != nil {
		return nil, control.ErrUnknownRoom
	}
	r := rs.hold(id)
	s, err := rs.joinStream(ctx, r, o, q)
	if err != nil {
		rs.release(r)
		return nil, err
	}
	return s, nil
}

// ErrNoPlayerPlace means that the node has no place for an HTTP stream, or that other listeners have waited longer for it.
var ErrNoPlayerPlace = fmt.Errorf("no place for another player: %w", live.ErrOverloaded)

// FreePlayers returns how many more HTTP streams and audio sockets the node would admit now.
func (rs *Rooms) FreePlayers() int {
	if rs.cfg.Media.MemoryFull() {
		return 0
	}
	sockets, _ := rs.sockets.counts()
	return max(0, rs.cfg.Players()-int(rs.sessions.players.Load())-sockets)
}

// playersLimit returns the limit on HTTP streams and audio sockets that applies to h. They are limited because each keeps a connection open.
func (rs *Rooms) playersLimit(state *room.State, h access.Holder) int {
	if h.RunsShow(state) {
		return rs.cfg.Players() + media.ShowReserve
	}
	return rs.cfg.Players()
}

// reservePlayer counts an HTTP stream against the limit. Unless it fails, the caller must decrement rs.sessions.players at the end.
func (rs *Rooms) reservePlayer(state *room.State, h access.Holder, o StreamOptions) error {
	if o.Replaces {
		rs.sessions.players.Add(1)
		return nil
	}
	if o.OutOfTurn && !h.RunsShow(state) {
		return ErrNoPlayerPlace
	}
	sockets, _ := rs.sockets.counts()
	if int(rs.sessions.players.Add(1))+sockets > rs.playersLimit(state, h) {
		rs.sessions.players.Add(-1)
		return ErrNoPlayerPlace
	}
	return nil
}

// joinStream adds an HTTP stream player to the room's audience until its stream ends.
func (rs *Rooms) joinStream(ctx context.Context, r *server, o StreamOptions, q access.Request) (*httpstream.Stream, error) {
	if err := r.checkListenable(ctx); err != nil {
		return nil, err
	}
	d, err := rs.deliveryFor(ctx, r, o.Language)
	if err != nil {
		return nil, err
	}
	state, err := r.current(ctx)
	if err != nil {
		return nil, err
	}
	if err := rs.reservePlayer(state, q.Holder, o); err != nil {
		return nil, err
	}
	s := r.broadcast(d, o.Unpadded).Player()
	s.Since = r.audioHorizon(state, live.Reader{Holder: q.Holder})
	p := newPlayer("", "", s, d)
	p.address = o.Address
	if !q.Visitor.Inspecting {
		p.bearer = bearer{q.Claims.User, q.Claims.Name}
	}
	q.Transport = access.Stream
	if err := r.join(p, q); err != nil {
		rs.sessions.players.Add(-1)
		return nil, err
	}
	removeBot := r.audience.AddIfBot(p.bot && p.bearer != bearer{}, q.Claims.User, q.Claims.Name)
	if !rs.cfg.Tasks.Start(func(context.Context) {
		<-s.Done()
		rs.sessions.players.Add(-1)
		removeBot()
		r.leave(p)
		rs.release(r)
	}) {
		s.Close()
	}
	return s, nil
}

// broadcast returns the padded or unpadded HTTP broadcast of a program. The first call creates it and registers it as an output.
func (r *server) broadcast(d *delivery, unpadded bool) *httpstream.Broadcast {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b := d.broadcasts[unpadded]; b != nil {
		return b
	}
	create := httpstream.New
	if unpadded {
		create = httpstream.NewUnpadded
	}
	b := create(r.cfg.Metrics)
	b.Watchdog = r.cfg.Watchdog
	if d.broadcasts == nil {
		d.broadcasts = map[bool]*httpstream.Broadcast{}
	}
	d.broadcasts[unpadded] = b
	d.addOutput(b)
	return b
}
