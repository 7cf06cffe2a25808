package rooms

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/media/egress"
	"rotunda/node/rooms/desired"
	"rotunda/node/rooms/failover"
)

func (rs *Rooms) newDelivery(r *server, language string) *delivery {
	d := &delivery{
		language: language, metrics: rs.cfg.Metrics, fan: rs.cfg.Media.Room(),
		enforced: &r.enforced, rewind: rewindBuffer{budget: &rs.rings}, onNewer: r.epochChanged,
		program: *egress.NewProgram(uint16(rand.Uint32()), rand.Uint32()), newer: make(chan struct{}),
	}
	d.addOutput(d.fan) // first, because WebRTC listeners have the lowest latency
	d.addOutput(&d.rewind)
	return d
}

// deliveryFor returns the delivery for a new session that requests a language, or an error that wraps
// room.ErrNoChannel.
func (rs *Rooms) deliveryFor(ctx context.Context, r *server, requested string) (*delivery, error) {
	if requested == "" {
		return r.receivers.floor, nil
	}
	var language string
	if _, err := r.decide(ctx, func(state *room.State) (err error) {
		language, err = state.Channel(requested)
		return err
	}); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	d := r.receivers.delivery(language)
	if d == nil {
		d = rs.newDelivery(r, language)
		r.receivers.deliveries.Store(with(r.receivers.deliveries.Load(), d))
	}
	return d, nil
}

// subscribePrograms subscribes to the programs that local listeners need, and releases the state of removed channels
// that have no sessions. The parameter floor lists the streams of the original audio. The caller holds r.mu.
func (r *server) subscribePrograms(view desired.Room, floor []desired.Pull, lingering []*player) {
	a := r.receivers
	for _, d := range *a.deliveries.Load() {
		if d.listeners > 0 || d.kept() || slices.ContainsFunc(lingering, func(p *player) bool { return p.delivery == d }) {
			r.subscribeProgram(d, view.InLanguage(floor, d.language))
			continue
		}
		r.subscribeProgram(d, nil)
		if d != a.floor && !slices.Contains(view.Languages, d.language) && !a.hasStagePlayer(d) {
			d.rewind.expire(time.Now(), true)
			a.deliveries.Store(without(a.deliveries.Load(), d))
		}
	}
}

// subscribeProgram subscribes to the programs in want, for local listeners, and unsubscribes from the others. It keeps
// an old subscription open until the new program arrives, for at most failover.LingerMax, because listeners would hear
// a gap between the two but do not hear an overlap.
func (r *server) subscribeProgram(d *delivery, want []desired.Pull) {
	var have, old []*pulled
	for _, w := range want {
		if i := slices.IndexFunc(d.programs, func(p *pulled) bool { return p.Pull == w }); i >= 0 {
			have = append(have, d.programs[i])
			continue
		}
		d.expect(w.Stream.Track)
		sub, err := r.cfg.Mesh.Subscribe(w.Stream, w.Origin, func(f *rotunda.Frame) { d.frame(&w, f) }, r.options...)
		if err != nil {
			r.cfg.Logger.Error("cannot subscribe to the program", "room", r.id, "origin", w.Origin, "error", err)
			continue
		}
		have = append(have, &pulled{Pull: w, sub: sub})
	}
	for _, p := range d.programs {
		if !slices.Contains(have, p) {
			old = append(old, p)
		}
	}
	d.programs = have
	unsubscribe := func() {
		for _, p := range old {
			p.sub.Close()
		}
	}
	if len(old) == 0 || len(want) == 0 || !r.cfg.Tasks.Start(func(ctx context.Context) {
		d.awaitStream(ctx, want[0].Stream, failover.LingerMax)
		unsubscribe()
	}) {
		unsubscribe()
	}
	if len(want) == 0 {
		d.pause()
	}
}

// lingering returns the players who have left the stage but must keep receiving the speakers' streams directly, because
// the program has not reached this node yet. If there are any, it arranges for reconcile to run again when the program
// arrives, or after lingerMax.
func (r *server) lingering(view desired.Room) (players []*player) {
	now := time.Now()
	for _, p := range *r.receivers.stage.Load() {
		d := p.delivery
		if !view.Live || p.hearingIn(view) != desired.Mixed || d.programReady(now) || !p.lingers(now) {
			continue
		}
		players = append(players, p)
		d.awaited = d.awaited || r.cfg.Tasks.Start(func(ctx context.Context) {
			d.awaitProgram(ctx)
			r.mu.Lock()
			defer r.mu.Unlock()
			d.awaited = false
			if ctx.Err() == nil {
				r.reconcile()
			}
		})
	}
	return players
}
