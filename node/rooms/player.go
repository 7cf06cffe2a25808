package rooms

import (
	"sync"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/internal/wait"
	"rotunda/node/media/egress"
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
	address  string         // of the client; it distinguishes anonymous listeners
	waits    bool           // see admission
	bot      bool           // the session is an audio socket, or its token has the claim "bot"; set by join
	lease    *access.Lease  // set by join
	bearer   bearer         // of an HTTP stream; zero if its request had no token
	session  output
	delivery *delivery       // the program that the session receives unless it receives the stage; never changes
	tap      *Tap            // nil unless session is a tap
	fanned   programReceiver // nil: receives no program

	joined     time.Time // guarded by server.mu
	silentJoin bool      // counted in rotunda_joins_silent_total, or exempt from it; guarded by server.mu

	mu      sync.Mutex // guards what follows; no other lock of this package is taken while it is held
	hearing desired.Hearing
	until   time.Time     // deadline for switching from the stage to the program; zero: none
	slots   *egress.Slots // nil: was never on stage
}

func newPlayer(user rotunda.UserID, name string, s output, d *delivery) *player {
	p := &player{user: user, name: name, session: s, delivery: d, hearing: desired.Mixed}
	p.fanned, _ = s.(programReceiver)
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

// applyHearing selects the audio that a held session receives once it starts.
func (p *player) applyHearing() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fanned.Hear(p.hearing == desired.Mixed)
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
	if p.hearing != desired.Stage || v.user == p.user || p.tap != nil || !desired.Carries(p.delivery.language, v.language) {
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
	user     rotunda.UserID
	ssrc     rotunda.SSRC
	epoch    rotunda.Epoch
	language string // of an interpreter; empty: the floor
}

// connected reports whether a player can receive audio. An HTTP stream always can.
func (p *player) connected() bool {
	s, ok := p.session.(interface{ Connected() <-chan struct{} })
	if !ok {
		return true
	}
	return wait.Closed(s.Connected())
}
