package rooms

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/media/audiosocket"
	"rotunda/node/media/whip"
)

// socketCloseWait is how long a stopping node waits for a socket to deliver its close reason.
const socketCloseWait = time.Second

// SocketLimits are the limits that apply to audio sockets, in addition to Config.Players.
type SocketLimits struct {
	Transcoded int // sockets that need a codec
	Speakers   int // microphones of any kind
	Address    int // sockets of the guests at one address
}

// SocketRequest is an authenticated request for an audio socket.
type SocketRequest struct {
	Room     rotunda.RoomID
	Claims   token.Claims
	Pass     string // proves to a locked room that the user was in it; may be empty
	Replaces string // the name of the session that the client reconnects from; may be empty
	Address  string // the client's address, as limits count it
	Options  audiosocket.Options
	URLs     []string // the same socket on other nodes
}

// transcoded reports whether a socket with these options needs a codec. A speaker's mix is made on this node, even if it
// is delivered as Opus.
func transcoded(o audiosocket.Options) bool {
	return o.Receive != audiosocket.ReceiveNone && o.Format.Encoding != audiosocket.Opus ||
		o.Speak && (o.Send.Encoding != audiosocket.Opus || o.Receive == audiosocket.ReceiveMix)
}

// A Socket connects an audio socket to a room. It receives through a Tap, and has a microphone session while its user is
// on stage.
type Socket struct {
	rooms   *Rooms
	request SocketRequest
	actor   room.Actor
	session *audiosocket.Session
	tap     *Tap
	speaker socketSpeaker
	quotas  []quota // that the socket counts against
}

// socketSet is the open sockets of a node.
type socketSet struct {
	mu         sync.Mutex // guards what follows; innermost
	open       map[*Socket]struct{}
	reserved   int              // sockets that are open or being opened
	transcoded int              // those of them that need a codec
	byQuota    map[quotaKey]int // the reserved sockets that count against each quota
}

// OpenSocket admits a user to a room. The caller must then call Serve.
func (rs *Rooms) OpenSocket(ctx context.Context, q SocketRequest) (*Socket, error) {
	if q.Room.Valid() != nil {
		return nil, control.ErrUnknownRoom
	}
	actor, err := access.Actor(q.Claims, q.Room)
	if err != nil {
		return nil, err
	}
	if q.Options.Speak {
		if err := checkMicRole(q.Claims); err != nil {
			return nil, err
		}
	}
	s := &Socket{rooms: rs, request: q, actor: actor}
	r := rs.hold(q.Room)
	defer rs.release(r)
	players := rs.cfg.Players()
	if rs.FreePlayers() == 0 { // only then does the room decide
		if state, err := r.current(ctx); err == nil {
			players = rs.playersLimit(state, access.Holder{Claims: q.Claims})
		}
	}
	if err := rs.reserveSocket(s, players); err != nil {
		return nil, err
	}
	if err = rs.applyGrant(ctx, r, actor); err == nil {
		err = s.prepareMic(ctx, r)
	}
	if err == nil {
		cfg := audiosocket.Config{Options: q.Options, Room: q.Room, User: q.Claims.User, URLs: q.URLs, Publish: s.speaker.packet}
		if q.Options.Speak {
			cfg.Name = s.speaker.publish.Device.String()
		}
		s.session = audiosocket.New(cfg)
		s.tap, err = rs.openTap(ctx, TapRequest{
			Room: q.Room, Claims: q.Claims, Pass: q.Pass, Format: q.Options.Format, Receive: q.Options.Receive, Sink: s.session.Audio,
		}, s)
	}
	if err != nil {
		rs.releaseSocket(s)
		return nil, err
	}
	rs.sockets.mu.Lock()
	defer rs.sockets.mu.Unlock()
	rs.sockets.open[s] = struct{}{}
	return s, nil
}

// reserveSocket counts a socket against the limits, or returns the limit that it would exceed.
// players is the limit on HTTP streams and audio sockets for its user.
func (rs *Rooms) reserveSocket(s *Socket, players int) error {
	limits := rs.cfg.SocketLimits()
	set, needsCodec := &rs.sockets, transcoded(s.request.Options)
	set.mu.Lock()
	defer set.mu.Unlock()
	switch {
	case set.reserved+int(rs.sessions.players.Load()) >= players:
		return fmt.Errorf("%w: limits.players allows %d HTTP streams and audio sockets", live.ErrSocketLimit, players)
	case needsCodec && set.transcoded >= limits.Transcoded:
		return fmt.Errorf("%w: limits.transcoded_sockets allows %d that need a codec; use another node, or listen with encoding=opus", live.ErrSocketLimit,
			limits.Transcoded)
	case s.request.Options.Speak && int(rs.sessions.speakers.Load()) >= limits.Speakers:
		return fmt.Errorf("%w: limits.speakers allows %d microphones", live.ErrSocketLimit, limits.Speakers)
	}
	quotas := socketQuotas(s.request, limits)
	for _, q := range quotas {
		if set.byQuota[q.key] >= q.limit {
			return fmt.Errorf("%w: the limit is %d %s", live.ErrSocketQuota, q.limit, q.key.kind)
		}
	}
	s.quotas = quotas
	for _, q := range quotas {
		set.byQuota[q.key]++
	}
	set.reserved++
	if needsCodec {
		set.transcoded++
	}
	return nil
}

func (rs *Rooms) releaseSocket(s *Socket) {
	set := &rs.sockets
	set.mu.Lock()
	defer set.mu.Unlock()
	delete(set.open, s)
	for _, q := range s.quotas {
		if set.byQuota[q.key]--; set.byQuota[q.key] == 0 {
			delete(set.byQuota, q.key)
		}
	}
	set.reserved--
	if transcoded(s.request.Options) {
		set.transcoded--
	}
}

// counts returns the number of sockets, and how many of them need a codec.
func (set *socketSet) counts() (all, transcoded int) {
	set.mu.Lock()
	defer set.mu.Unlock()
	return set.reserved, set.transcoded
}

// Sockets returns the open audio sockets.
func (rs *Rooms) Sockets() []*Socket {
	rs.sockets.mu.Lock()
	defer rs.sockets.mu.Unlock()
	return slices.Collect(maps.Keys(rs.sockets.open))
}

// applyGrant gives the user the role that their token grants, as clients do when they connect. If the room refuses, for
// example because the grant was used before, the user keeps their role.
func (rs *Rooms) applyGrant(ctx context.Context, r *server, actor room.Actor) error {
	state, err := r.current(ctx)
	if err != nil || !actor.Grant {
		return err
	}
	actor.Barred = rs.cfg.Control.Directory.Barred(state.Owner(), actor.User)
	if events, _ := state.Decide(r.cfg.Mesh.Now(), actor, room.Claim{}); len(events) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, activateMicTimeout)
	defer cancel()
	state, err = rs.cfg.Control.Do(ctx, r.id, actor, room.Claim{})
	switch {
	case errors.Is(err, control.ErrUnavailable), errors.Is(err, control.ErrUnknownOutcome):
		return fmt.Errorf("cannot apply the token's role: %w", err)
	case err != nil:
		return nil
	}
	r.catchUp(state)
	return nil
}

// ID returns the socket's identifier.
func (s *Socket) ID() string { return s.session.ID() }

// Room returns the socket's room.
func (s *Socket) Room() rotunda.RoomID { return s.request.Room }

// Claims returns the claims of the token that opened the socket.
func (s *Socket) Claims() token.Claims { return s.request.Claims }

// Reconnect asks the client to move to the socket at url.
func (s *Socket) Reconnect(url string) { s.session.Reconnect(url) }

// Serve upgrades the request and runs the socket until it ends.
func (s *Socket) Serve(w http.ResponseWriter, r *http.Request) audiosocket.Reason {
	defer s.rooms.releaseSocket(s)
	defer s.tap.Close()
	served := make(chan struct{})
	defer close(served)
	s.update()
	if !s.rooms.cfg.Tasks.Start(func(ctx context.Context) {
		s.session.Close(s.follow(ctx))
		s.tap.Close()
		s.speaker.close()
		select {
		case <-served:
		case <-time.After(socketCloseWait):
		}
	}) {
		s.speaker.close()
		s.session.Close(audiosocket.Draining)
	}
	return s.session.Serve(r.Context(), w, r)
}

// follow keeps the session up to date with the room. It returns why the session must end.
func (s *Socket) follow(ctx context.Context) audiosocket.Reason {
	for !s.speaker.replaced {
		select {
		case <-ctx.Done():
			return audiosocket.Draining
		case <-s.session.Done():
			return audiosocket.Disconnected
		case <-s.tap.Done():
			if ctx.Err() != nil {
				return audiosocket.Draining
			}
			return cmp.Or(audiosocket.Reason(s.tap.Why()), audiosocket.Unavailable)
		case <-s.tap.changed:
		case <-s.speaker.done():
		case <-s.speaker.retry:
			s.speaker.retry = nil
		}
		s.update()
	}
	return whip.Replaced
}

// update opens a microphone if the user may have one, and sends the room's state to the session.
func (s *Socket) update() {
	r := s.tap.server
	r.mu.Lock()
	state := r.state
	s.speaker.observe()
	r.mu.Unlock()
	user := s.request.Claims.User
	if s.request.Options.Speak && s.tap.life.Err() == nil {
		s.maintainMic(state)
	}
	speakers := []audiosocket.Speaker{}
	for _, p := range state.Stage() {
		if p.User != user && (state.Interprets(p.User) == "" || state.Backstage()) {
			profile, _ := s.rooms.cfg.Profile(p.User)
			speakers = append(speakers, audiosocket.Speaker{User: p.User, Name: cmp.Or(profile.Name, p.Name), Muted: p.Muted, Bot: state.IsBot(p.User)})
		}
	}
	s.session.SetSpeakers(speakers)
	s.session.SetState(audiosocket.State{Role: state.Role(user), Mic: s.micState(state)})
}
