package hls

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// roomsMax limits the rooms that an origin serves, because each needs a call to its writer for every segment.
	roomsMax = 64
	// limitShownFor is how long the node has a health problem after it has exceeded roomsMax.
	limitShownFor = 5 * time.Minute
)

var errRoomsMax = fmt.Errorf("%w: it serves HLS for at most %d rooms, and the others have as many listeners", live.ErrOverloaded, roomsMax)

// origin serves a room's segments at this node, and counts the listeners who report here.
type origin struct {
	sources
	life context.Context // ends when another room replaces this one
	stop context.CancelFunc

	mu       sync.Mutex // guards what follows
	used     time.Time
	state    *room.State // at the last request
	audience audience
}

// originOf returns a room's origin, and starts it if necessary.
func (sv *service) originOf(s *room.State) (*origin, error) {
	sv.mu.Lock()
	o, full := sv.origins[s.ID], len(sv.origins) >= roomsMax
	sv.mu.Unlock()
	if o == nil {
		var weaker *origin
		if full {
			weaker = sv.weakerThan(s)
		}
		var added bool
		if o, added = sv.addOrigin(s, weaker); o == nil || added && !sv.host.Tasks.Start(o.run) {
			return nil, errRoomsMax
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.used, o.state = time.Now(), s
	return o, nil
}

// addOrigin returns a room's origin, or nil if there is no place for it. It stops the origin weaker, which may be nil.
func (sv *service) addOrigin(s *room.State, weaker *origin) (_ *origin, added bool) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if o := sv.origins[s.ID]; o != nil {
		return o, false
	}
	if len(sv.origins) >= roomsMax {
		if sv.limited = time.Now(); weaker == nil || sv.origins[weaker.id] != weaker {
			return nil, false
		}
		weaker.stop()
		delete(sv.origins, weaker.id)
	}
	o := &origin{service: sv, id: s.ID, used: time.Now(), state: s}
	o.life, o.stop = context.WithCancel(sv.life)
	sv.origins[s.ID] = o
	return o, true
}

// demand orders the rooms at the limit. A speaker counts first, because anyone can add anonymous listeners to a room.
type demand struct{ speakers, listeners int }

func (d demand) compare(other demand) int {
	return cmp.Or(cmp.Compare(d.speakers, other.speakers), cmp.Compare(d.listeners, other.listeners))
}

func (sv *service) demandOf(s *room.State) demand {
	sum := sv.host.Rooms.Presence(s.ID)
	d := demand{listeners: sum.Listeners + sum.InLine}
	for _, p := range s.Stage() {
		if p.Live {
			d.speakers = 1
		}
	}
	return d
}

// weakerThan returns the origin with the lowest demand if that is lower than a room's, and otherwise nil.
func (sv *service) weakerThan(s *room.State) (weakest *origin) {
	sv.host.Rooms.KeepLoaded(s.ID) // so that its listeners are known at the next request
	lowest := sv.demandOf(s)
	for _, o := range sv.allOrigins() {
		o.mu.Lock()
		state := o.state
		o.mu.Unlock()
		if d := sv.demandOf(state); d.compare(lowest) < 0 {
			weakest, lowest = o, d
		}
	}
	return weakest
}

func (sv *service) allOrigins() []*origin {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	return slices.Collect(maps.Values(sv.origins))
}

// limitProblem returns the node's health problem, or "".
func (sv *service) limitProblem() string {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	if time.Since(sv.limited) > limitShownFor {
		return ""
	}
	return fmt.Sprintf("HLS is requested for more than the limit of %d rooms, so this node refuses those with the fewest listeners", roomsMax)
}

// run keeps the room's writers running and counts its listeners, until the room has been idle or is replaced.
func (o *origin) run(ctx context.Context) {
	defer func() {
		o.service.mu.Lock()
		defer o.service.mu.Unlock()
		if o.origins[o.id] == o {
			delete(o.origins, o.id)
		}
	}()
	defer context.AfterFunc(ctx, o.stop)()
	var running sync.WaitGroup
	defer running.Wait()
	defer o.stop()
	running.Go(func() {
		for o.wakeWriters(o.life); wait.Sleep(o.life, failedFor); {
			o.wakeWriters(o.life)
		}
	})
	o.count(o.life)
}

// wakeWriters keeps the room's writers running, and notes the weight that they give to reports.
func (o *origin) wakeWriters(ctx context.Context) {
	if _, err := o.stateOf(ctx, o.id); err != nil {
		o.begins.Store(0)
		return // the writers would refuse, and be skipped when a locked room opens again
	}
	weight := 1
	for _, st := range o.wake(ctx, o.candidates("")) {
		weight = max(weight, st.Weight)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.audience.weight = weight
}

// reportersOf returns how many of a room's listeners report to this node.
func (sv *service) reportersOf(id rotunda.RoomID) int {
	sv.mu.Lock()
	o := sv.origins[id]
	sv.mu.Unlock()
	if o == nil {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.audience.reporters
}
