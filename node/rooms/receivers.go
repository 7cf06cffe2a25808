package rooms

import (
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/node/rooms/desired"
)

// receivers holds the players on this node that receive one room's audio. The media path reads the
// copy-on-write lists without a lock.
type receivers struct {
	floor      *delivery
	deliveries atomic.Pointer[[]*delivery] // the floor and the requested channels; copy-on-write
	players    playerList
	stage      atomic.Pointer[[]*player] // the players that receive the stage; copy-on-write
	taps       tapWorker
}

func newReceivers(floor *delivery) *receivers {
	a := &receivers{floor: floor, taps: tapWorker{floor: floor}}
	a.deliveries.Store(&[]*delivery{floor})
	a.stage.Store(&[]*player{})
	return a
}

// with and without return a modified list, and do not change what readers of the old one see. with must receive the newest
// list, because it appends in place.
func with[T comparable](list *[]T, p T) *[]T {
	grown := append(*list, p)
	return &grown
}

func without[T comparable](list *[]T, p T) *[]T {
	i := slices.Index(*list, p)
	if i < 0 {
		return list
	}
	rest := slices.Concat((*list)[:i], (*list)[i+1:])
	return &rest
}

// add, remove and set require server.mu. add and remove report whether this node may now need other streams.
func (a *receivers) add(p *player) (changed bool) {
	if all := a.deliveries.Load(); !slices.Contains(*all, p.delivery) { // it was dropped while the session was opened
		a.deliveries.Store(with(all, p.delivery))
	}
	a.players.add(p)
	if p.hears() == desired.Stage {
		changed = !a.hasStagePlayer(p.delivery)
		a.stage.Store(with(a.stage.Load(), p))
	} else {
		p.delivery.listeners++
		changed = p.delivery.listeners == 1
	}
	return changed || p.tap != nil
}

func (a *receivers) remove(p *player) (changed bool) {
	if !a.players.remove(p) {
		return false
	}
	if p.hears() == desired.Stage {
		a.stage.Store(without(a.stage.Load(), p))
		return !a.hasStagePlayer(p.delivery)
	}
	p.delivery.listeners--
	return p.delivery.listeners == 0
}

// hasStagePlayer reports whether a player of d receives the stage as a mix.
func (a *receivers) hasStagePlayer(d *delivery) bool {
	return slices.ContainsFunc(*a.stage.Load(), func(p *player) bool { return p.delivery == d && p.wantsMix() })
}

// delivery returns the delivery of a language, or nil if no session has requested it. "" selects the floor.
func (a *receivers) delivery(language string) *delivery {
	for _, d := range *a.deliveries.Load() {
		if d.language == language {
			return d
		}
	}
	return nil
}

// last returns the highest epoch that any delivery has received, and the node that sent it. The epoch is 0 before the
// first frame.
func (a *receivers) last() (epoch rotunda.Epoch, origin rotunda.NodeID) {
	for _, d := range *a.deliveries.Load() {
		d.mu.Lock()
		if d.epoch > epoch {
			epoch, origin = d.epoch, d.origin
		}
		d.mu.Unlock()
	}
	return epoch, origin
}

// set sets what a player receives.
func (a *receivers) set(p *player, h desired.Hearing) {
	switch {
	case !p.setHearing(h):
	case h == desired.Stage:
		p.delivery.listeners--
		a.stage.Store(with(a.stage.Load(), p))
	default:
		p.delivery.listeners++
		a.stage.Store(without(a.stage.Load(), p))
	}
}

func (a *receivers) users() []rotunda.UserID {
	players := *a.players.load()
	users := make([]rotunda.UserID, 0, len(players))
	for _, p := range players {
		users = append(users, p.user)
	}
	return users
}

// voice receives the frames of another speaker.
func (a *receivers) voice(now time.Time, v voice, f *rotunda.Frame) {
	for _, p := range *a.stage.Load() {
		p.voice(now, v, f)
	}
	if v.language == "" {
		a.taps.voice(now, v, f)
	}
	a.floor.enforced.voice(now, v.ssrc)
}

func (a *receivers) voiceGone(v voice) {
	for _, p := range *a.stage.Load() {
		p.voiceGone(v)
	}
	a.taps.voiceGone(v)
}

// stageSink passes the speakers' own streams to the players who receive them.
type stageSink struct{ receivers *receivers }

func (s stageSink) add(desired.Pull)      {}
func (s stageSink) remove(p desired.Pull) { s.receivers.voiceGone(voiceOf(p)) }

func (s stageSink) frame(now time.Time, p *desired.Pull, f *rotunda.Frame) {
	s.receivers.voice(now, voiceOf(*p), f)
}

func (s stageSink) recordFrame(time.Time, *pulled, *rotunda.Frame) {}
