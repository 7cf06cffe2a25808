package rooms

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/media/egress"
	"rotunda/node/media/httpstream"
	"rotunda/node/rooms/desired"
)

// output receives a player's packets. It is a WebRTC session, an HTTP stream or a tap.
type output interface {
	Tracks() int
	Send(track int, p *egress.Packet) // never blocks; copies
	Close()
}

// programReceiver is an output that can receive the room's program from the fan-out or the broadcast.
type programReceiver interface{ Hear(program bool) }

// player is one session that receives audio.
type player struct {
	user     rotunda.UserID // empty for an anonymous listener, who receives the program
	name     string         // from the token
	visitor  *room.Visitor  // how they entered a private room; nil in other rooms
	attendee attendee       // of an HTTP stream; zero if its request had no token
	session  output
	tap      *Tap            // nil unless session is a tap
	fanned   programReceiver // nil: receives no program
	removed  time.Time       // when the user was last removed before this session began; zero: never. Set by join

	joined     time.Time // guarded by server.mu
	silentJoin bool      // counted in rotunda_joins_silent_total; guarded by server.mu

	mu      sync.Mutex // guards what follows; no other lock of this package is taken while it is held
	hearing desired.Hearing
	until   time.Time     // deadline for switching from the stage to the program; zero: none
	slots   *egress.Slots // nil: was never on stage
}

func newPlayer(user rotunda.UserID, name string, s output) *player {
	p := &player{user: user, name: name, session: s, hearing: desired.Mixed}
	p.fanned, _ = s.(programReceiver)
	return p
}

// admittedBy records how the request of ctx entered a private room, so that the player ends when that no longer admits it.
func (p *player) admittedBy(ctx context.Context) *player {
	if v := api.VisitorOf(ctx); v != (room.Visitor{}) {
		p.visitor = &v
	}
	return p
}

// setHearing sets what the player receives, and reports whether that changed.
func (p *player) setHearing(h desired.Hearing) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = time.Time{}
	if h == p.hearing {
		return false
	}
	p.hearing = h
	if h == desired.Stage && p.slots == nil {
		p.slots = egress.NewSlots(p.session.Tracks(), 1, 0)
	}
	if p.fanned != nil {
		p.fanned.Hear(h == desired.Mixed)
	}
	return true
}

func (p *player) hears() desired.Hearing {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hearing
}

// lingers reports whether a player who left the stage may keep receiving it while the program has not arrived.
func (p *player) lingers(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.until.IsZero() {
		p.until = now.Add(lingerMax)
	}
	return now.Before(p.until)
}

// voice sends another speaker's frame if the player receives the stage and the speaker has a slot.
func (p *player) voice(now time.Time, v voice, f *rotunda.Frame) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hearing != desired.Stage || v.user == p.user || p.tap != nil {
		return
	}
	track, pkt, drop := p.slots.Frame(now, v.ssrc, v.epoch, f)
	if drop == egress.None {
		p.session.Send(track, &pkt)
	}
}

// voiceGone frees the slot of a speaker who left the stage.
func (p *player) voiceGone(v voice) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.slots != nil {
		p.slots.Remove(v.ssrc)
	}
}

// voice is a speaker whose stream the speakers on this node receive.
type voice struct {
	user  rotunda.UserID
	ssrc  rotunda.SSRC
	epoch rotunda.Epoch
}

// fanOut sends the program to all WebRTC sessions of a room that receive it.
type fanOut interface {
	Program(now time.Time, p *egress.Packet)
}

// audience holds the players on this node that receive one room's audio. The media path reads the lists without a lock;
// joining and leaving replace them.
type audience struct {
	metrics *metrics.Set
	fan     fanOut
	plain   *httpstream.Broadcast     // the program for plain HTTP players
	players atomic.Pointer[[]*player] // copy-on-write
	stage   atomic.Pointer[[]*player] // the players that receive the stage; copy-on-write
	// enforced records what is sent. Set before the first packet.
	enforced *enforcement
	rewind   rewindBuffer
	taps     tapWorker

	mu      sync.Mutex          // guards what follows
	program egress.Program      // makes one packet for all players
	packet  egress.Packet       // the current packet, kept here to avoid an allocation
	epoch   rotunda.Epoch       // of the last frame
	origin  rotunda.NodeID      // the node that sent it
	newer   chan struct{}       // closed and replaced when a higher epoch arrives
	since   time.Time           // when the program started to arrive; zero while it does not
	arrived time.Time           // when the last frame arrived
	onNewer func(rotunda.Epoch) // called with each new epoch; must not block. Set before the first packet
}

func newAudience(m *metrics.Set, fan fanOut, sequence uint16, timestamp uint32) *audience {
	a := &audience{metrics: m, fan: fan, plain: httpstream.New(m), program: *egress.NewProgram(sequence, timestamp), newer: make(chan struct{})}
	for _, list := range []*atomic.Pointer[[]*player]{&a.players, &a.stage} {
		list.Store(&[]*player{})
	}
	return a
}

// with and without return a modified copy of a list.
func with(list *[]*player, p *player) *[]*player {
	grown := append(slices.Clip(*list), p)
	return &grown
}

func without(list *[]*player, p *player) *[]*player {
	i := slices.Index(*list, p)
	if i < 0 {
		return list
	}
	rest := slices.Concat((*list)[:i], (*list)[i+1:])
	return &rest
}

// add, remove and set require server.mu. add and remove report whether this node may now need other streams.
func (a *audience) add(p *player) (first bool) {
	first = len(*a.players.Load()) == len(*a.stage.Load())
	a.players.Store(with(a.players.Load(), p))
	if p.hears() == desired.Stage {
		first = !slices.ContainsFunc(*a.stage.Load(), (*player).wantsMix)
		a.stage.Store(with(a.stage.Load(), p))
	}
	return first || p.tap != nil
}

func (a *audience) remove(p *player) (last bool) {
	a.players.Store(without(a.players.Load(), p))
	a.stage.Store(without(a.stage.Load(), p))
	if p.hears() == desired.Stage {
		return !slices.ContainsFunc(*a.stage.Load(), (*player).wantsMix)
	}
	return len(*a.players.Load()) == len(*a.stage.Load())
}

// set sets what a player receives.
func (a *audience) set(p *player, h desired.Hearing) {
	switch {
	case !p.setHearing(h):
	case h == desired.Stage:
		a.stage.Store(with(a.stage.Load(), p))
	default:
		a.stage.Store(without(a.stage.Load(), p))
	}
}

func (a *audience) users() []rotunda.UserID {
	var users []rotunda.UserID
	for _, p := range *a.players.Load() {
		users = append(users, p.user)
	}
	return users
}

// last returns the epoch being received and the node that sends it. The epoch is 0 before the first frame.
func (a *audience) last() (rotunda.Epoch, rotunda.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.epoch, a.origin
}

// frame receives the program's frames.
func (a *audience) frame(epoch rotunda.Epoch, origin rotunda.NodeID, f *rotunda.Frame) {
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	var drop egress.Drop
	a.packet, drop = a.program.Frame(now, epoch, f)
	if drop != egress.None {
		return
	}
	if a.arrived = now; a.since.IsZero() {
		a.since = now
	}
	if epoch != a.epoch {
		a.epoch, a.origin = epoch, origin
		close(a.newer)
		a.newer = make(chan struct{})
		a.onNewer(epoch)
	}
	a.metrics.FrameAge.Observe(float64(now.UnixMicro()-f.Origin) / 1e6)
	if gap := a.program.Gap(); gap > 0 {
		a.metrics.ProgramGap.Observe(gap.Seconds())
	}
	a.fan.Program(now, &a.packet)
	a.rewind.push(now, &a.packet)
	a.plain.Program(now, &a.packet)
	a.taps.program(now, &a.packet)
	a.enforced.mixed(now, &f.Sources)
}

// pause pauses the program after its last listener leaves.
func (a *audience) pause() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.program.Pause()
	a.since = time.Time{}
}

const (
	// fadeIn is how long the program must arrive before all speakers in it have full volume. They fade in when the
	// first subscriber arrives.
	fadeIn = 200 * time.Millisecond
	// lingerMax is the longest time that a user who left the stage keeps receiving it while waiting for the program.
	lingerMax = 2 * time.Second
)

// programReady reports whether players can switch from the stage to the program.
func (a *audience) programReady(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.since.IsZero() && now.Sub(a.since) >= fadeIn
}

// awaitProgram waits until the program is ready, at most for lingerMax.
func (a *audience) awaitProgram(ctx context.Context) {
	look, over := time.NewTicker(rotunda.FrameDuration), time.NewTimer(lingerMax)
	defer look.Stop()
	defer over.Stop()
	for !a.programReady(time.Now()) {
		select {
		case <-look.C:
		case <-over.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// awaitEpoch waits until the program arrives with this epoch or a later one, or until atMost has passed.
func (a *audience) awaitEpoch(ctx context.Context, epoch rotunda.Epoch, atMost time.Duration) {
	over := time.NewTimer(atMost)
	defer over.Stop()
	for {
		a.mu.Lock()
		is, newer := a.epoch, a.newer
		a.mu.Unlock()
		if is >= epoch {
			return
		}
		select {
		case <-newer:
		case <-over.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// voice receives the frames of another speaker.
func (a *audience) voice(now time.Time, v voice, f *rotunda.Frame) {
	for _, p := range *a.stage.Load() {
		p.voice(now, v, f)
	}
	a.taps.voice(now, v, f)
	a.enforced.voice(now, v.ssrc)
}

func (a *audience) voiceGone(v voice) {
	for _, p := range *a.stage.Load() {
		p.voiceGone(v)
	}
	a.taps.voiceGone(v)
}
