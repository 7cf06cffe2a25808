package hls

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/ranking"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
	"rotunda/internal/wait"
	"rotunda/node/feature/hls/stream"
	"rotunda/node/rooms"
	"rotunda/node/rooms/presence"
)

const (
	// weightSlack is the factor by which a report's weight may exceed the last one that this node has seen in a segment.
	weightSlack = 4
	// placesFor is the lifetime of the count of free places.
	placesFor = 250 * time.Millisecond
	// The mesh is full if it has at most one free place for every fullRatio listeners.
	fullRatio = 100
	// overflowFor is how long reports still count after the mesh was full. That is enough for 60,000 listeners to move to WebRTC.
	overflowFor = 5 * time.Minute
)

// audience is the part of a room's HLS listeners that this node counts.
type audience struct {
	room   *rooms.Room // nil until the room is loaded
	weight int

	pages     stream.Tally // the reports that count
	all       stream.Tally // with the other reports, because the weight must limit those too
	reporters int          // the last result of all
	players   stream.Players

	reactions stream.Tally
	reacted   int             // the reactions of this period; a page reports at most one
	reactors  presence.Sketch // the addresses that have reacted
}

// count publishes the number of listeners, until ctx ends or the room has been idle.
func (o *origin) count(ctx context.Context) {
	var served *rooms.Room
	release, err := o.host.Rooms.Hold(ctx, o.id, func(r *rooms.Room, _ *room.State) { served = r })
	if err != nil {
		return
	}
	defer release()
	var published struct{ pages, players int }
	publish := func(pages, players int) {
		served.SetHLSListeners(pages + players)
		o.host.Metrics.HLSListeners.Add(float64(pages + players - published.pages - published.players))
		o.players.Add(int64(players - published.players))
		published.pages, published.players = pages, players
	}
	defer publish(0, 0)
	o.mu.Lock()
	o.audience.room = served
	o.mu.Unlock()
	tick := time.NewTicker(hlswire.Length)
	defer tick.Stop()
	for a := &o.audience; wait.Receive(ctx, tick.C); {
		o.mu.Lock()
		pages, players, idle := a.pages.Close(), a.players.Close(o.config.Load().Limits.UserStreams), time.Since(o.used) > originIdle
		a.reporters, a.reactions, a.reacted = a.all.Close(), stream.Tally{}, 0
		o.mu.Unlock()
		if idle {
			return
		}
		publish(pages, players)
	}
}

// addPlayer records a request that only players of the playlist send.
func (o *origin) addPlayer(address string, number int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.audience.players.Add(address, number)
	if served := o.audience.room; served != nil {
		served.AddHLSPlayer(address)
	}
}

// addReport counts a report and its reaction, which may be empty. Reports are anonymous, so they count only while the mesh overflows, and those
// of one address only up to a limit. It returns the room's current weight.
func (o *origin) addReport(address string, weight int, emoji string) int {
	limits, overflows := o.config.Load().Limits, o.overflows()
	o.mu.Lock()
	a := &o.audience
	served, current, reactions := a.room, max(a.weight, 1), 0
	weight = min(weight, weightSlack*current)
	a.all.Add(address, weight, limits.AddressStreams)
	if overflows {
		a.pages.Add(address, weight, limits.UserStreams+weightSlack*current)
		if emoji != "" {
			reactions = a.reactions.Add(address, weight, weightSlack*current)
		}
	}
	if reactions > 0 {
		a.reacted, a.reactors = a.reacted+reactions, a.reactors.With(rotunda.UserID(address))
	}
	reactors := max(a.reacted, a.reactors.Count()) // both are lower bounds
	o.mu.Unlock()
	if reactions > 0 && served != nil {
		served.ReactAnonymously(emoji, reactions)
		served.SetAnonymousReactors(reactors)
	}
	return current
}

type (
	reportCall struct {
		Room   string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Weight int    `query:"weight" minimum:"1" default:"1" example:"25" doc:"The number of listeners for whom the report stands, from the newest segment."`
		Emoji  string `query:"emoji" example:"👏" doc:"The listener's reaction in the last two seconds, if any."`
	}
	hlsReportBody struct {
		Enter bool `json:"enter" example:"false" doc:"Whether the listener should ask for a WebRTC session, because places are free."`
	}
)

// report handles a listener's report. It invites about as many listeners to WebRTC in each period as there are free places.
func (sv *service) report(ctx context.Context, in *reportCall) (*api.BodyOf[hlsReportBody], error) {
	if in.Emoji != "" && !slices.Contains(live.Reactions, in.Emoji) {
		return nil, fmt.Errorf("emoji: %w: not one of %v", room.ErrInvalid, live.Reactions)
	}
	s, err := sv.stateOf(ctx, rotunda.RoomID(in.Room))
	if err != nil {
		return nil, err
	}
	o, err := sv.originOf(s)
	if err != nil {
		return nil, err
	}
	if !s.MayReact("") || s.Raided() {
		in.Emoji = ""
	}
	weight := o.addReport(api.AddressOf(ctx), in.Weight, in.Emoji)
	reports := max(1, max(sv.host.Rooms.Presence(s.ID).HLS, sv.reportersOf(s.ID))/weight)
	return &api.BodyOf[hlsReportBody]{Body: hlsReportBody{Enter: rand.IntN(reports) < sv.currentPlaces().free}}, nil
}

// Crowded implements webserver.Overflow.
func (sv *service) Crowded(id rotunda.RoomID) bool {
	return sv.currentPlaces().free <= sv.host.Rooms.Presence(id).HLS && !sv.cdnFails()
}

// overflows reports whether pages have a reason to be at the CDN.
func (sv *service) overflows() bool {
	return sv.config.Load().HTTP.CDNURL != "" && time.Since(sv.currentPlaces().full) < overflowFor
}

// places is the number of free WebRTC places in the mesh at one time.
type places struct {
	free int
	at   time.Time
	full time.Time // when the mesh was last seen to be full
}

func (sv *service) currentPlaces() *places {
	old := sv.places.Load()
	if old != nil && time.Since(old.at) < placesFor {
		return old
	}
	p, members, listeners := &places{at: time.Now()}, sv.host.Mesh.Members(), 0
	for _, v := range ranking.Vacancies(rotunda.Member{}, members, func(l rotunda.Load) uint32 { return l.Free }) {
		p.free += v.Places
	}
	for _, m := range members {
		listeners += int(m.Load.Listeners)
	}
	if p.free*fullRatio <= listeners {
		p.full = p.at
	} else if old != nil {
		p.full = old.full
	}
	sv.places.Store(p)
	return p
}
