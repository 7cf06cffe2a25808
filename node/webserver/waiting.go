package webserver

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api/ranking"
	"rotunda/control/room"
	"rotunda/metrics"
	"rotunda/node/media/waitlist"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
)

// A pool is a kind of place. Each has its own limit and its own line.
type pool int

const (
	webRTCPlaces pool = iota // limits.listeners
	playerPlaces             // limits.players
	pools
)

// free returns the places of the pool that a node reports as free.
func (p pool) free(l rotunda.Load) uint32 {
	if p == playerPlaces {
		return l.FreePlayers
	}
	return l.Free
}

// vacanciesFor is the lifetime of the cached vacancies. Without the cache, each refusal would copy all members.
const vacanciesFor = 250 * time.Millisecond

// cdnRetry is the time after which a listener who cannot use the CDN asks for a position in line.
const cdnRetry = time.Second

// Lines holds the listeners who wait for a place on this node. It is safe for concurrent use.
type Lines struct {
	metrics *metrics.Set

	mu        sync.Mutex // guards what follows
	lists     [pools]waitlist.List
	self      rotunda.Member
	vacancies [pools][]ranking.Vacancy
	readAt    time.Time
}

// NewLines returns empty lines.
func NewLines(m *metrics.Set) *Lines { return &Lines{metrics: m} }

// applicant is a listener who asks for a place.
type applicant struct {
	who  waitlist.Listener
	pool pool
	turn waitlist.Turn // set by Lines.ask

	pinned   bool // must not be referred
	sentOn   bool // has just been referred here, and must wait before the next referral
	optional bool // takes no position, because it has audio already or does not need it yet

	cdn string // the base URL of the CDN that the listener can use instead of waiting; may be empty
}

// listenerOf identifies a listener by their user, or by their address if they have no token.
func listenerOf(id rotunda.RoomID, user rotunda.UserID, address string) waitlist.Listener {
	if user != "" {
		address = ""
	}
	return waitlist.Listener{Room: id, User: user, Address: address}
}

func (l *Lines) ask(a *applicant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a.turn = l.lists[a.pool].Ask(time.Now(), a.who)
}

// admit ends the wait of a listener who has got a place here.
func (l *Lines) admit(a *applicant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lists[a.pool].Admit(a.turn)
}

// release ends the wait of a listener who is sent away because this node no longer serves their room.
func (l *Lines) release(a *applicant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lists[a.pool].Refer(a.turn)
}

// meshView returns this node and all members.
type meshView func() (self rotunda.Member, members []rotunda.Member)

// refuse decides about a listener who has got no place here. It returns other nodes if it is the listener's turn for their free
// places, and otherwise a position. It returns neither for an optional request. eligible says which nodes may serve the listener.
func (l *Lines) refuse(a *applicant, view meshView, eligible func(rotunda.Member) bool) ([]ranking.EdgeEntry, *whip.Waiting) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, list := time.Now(), &l.lists[a.pool]
	if now.Sub(l.readAt) >= vacanciesFor {
		self, members := view()
		for p := range pools {
			l.vacancies[p] = ranking.Vacancies(self, members, p.free)
		}
		l.self, l.readAt = self, now
	}
	all := l.vacancies[a.pool]
	usable := slices.DeleteFunc(slices.Clone(all), func(v ranking.Vacancy) bool { return a.pinned || !eligible(v.Member) })
	if !a.sentOn || a.turn.InLine() {
		if nodes := ranking.Refer(l.self, usable, a.turn.MovableAhead, rand.IntN); nodes != nil {
			list.Refer(a.turn)
			return nodes, nil
		}
	}
	if a.optional {
		return nil, nil
	}
	if a.cdn != "" {
		list.Refer(a.turn) // they may have waited while the CDN was unavailable
		return nil, &whip.Waiting{CDN: a.cdn, Retry: cdnRetry}
	}
	position, retry := list.Wait(now, a.turn, a.pinned || len(usable) == 0 && len(all) > 0)
	l.publish(now)
	return nil, &whip.Waiting{Position: position, Retry: retry, Repeated: a.turn.InLine()}
}

// Observe frees the positions of a room's listeners when it ends. See rooms.Rooms.Observe.
func (l *Lines) Observe(_ *rooms.Room, s *room.State) {
	if s.Phase != room.Ended {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range pools {
		l.lists[p].RoomEnded(s.ID)
	}
}

// publish updates the gauge, and returns the lengths of the lines. The caller holds l.mu.
func (l *Lines) publish(now time.Time) (webRTC, players int) {
	webRTC, players = l.lists[webRTCPlaces].Len(now), l.lists[playerPlaces].Len(now)
	l.metrics.ListenersWaiting.Set(float64(webRTC + players))
	return webRTC, players
}

// LineReport describes the listeners who wait at a node.
type LineReport struct {
	WebRTC, Players int // the lengths of the two lines
	ByRoom          map[rotunda.RoomID]waitlist.Waits
}

// Report updates the metrics, and returns what has happened since the last call. Call it about once a second.
func (l *Lines) Report(now time.Time) LineReport {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := LineReport{ByRoom: map[rotunda.RoomID]waitlist.Waits{}}
	for p := range pools {
		for _, ended := range l.lists[p].Report(now, r.ByRoom) {
			l.metrics.Waits.With(string(ended.Outcome)).Inc()
			l.metrics.WaitTime.Observe(ended.Waited.Seconds())
		}
	}
	r.WebRTC, r.Players = l.publish(now)
	return r
}
