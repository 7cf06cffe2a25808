package rooms

import (
	"time"

	"rotunda"
	"rotunda/node/media/ingest"
	"rotunda/node/rooms/desired"
)

const (
	// goLiveDelay is how long a microphone keeps sending on its backstage stream after this node has applied the room's
	// start. It covers the packets in flight, and the time until the speaker's client shows that the room is live.
	goLiveDelay = time.Second
	// goLiveLateMax is how much longer packets stay backstage if their timestamps show that they were captured earlier.
	// It is limited because a sender's timestamps may not follow the clock.
	goLiveLateMax = 5 * time.Second
)

// goLive decides whether the packets of a microphone that was backstage belong to its backstage stream or its live stream.
type goLive struct {
	at        time.Time // packets that arrive earlier are backstage
	timestamp uint32    // the sender's RTP timestamp at that time
	timed     bool      // whether timestamp is known
}

// newGoLive returns the switch for a room that went live at now. arrival and timestamp describe the session's most
// recent packet; arrival is zero if there was none.
func newGoLive(now, arrival time.Time, timestamp uint32) goLive {
	g := goLive{at: now.Add(goLiveDelay), timed: !arrival.IsZero()}
	if g.timed {
		g.timestamp = timestamp + uint32(rotunda.TicksIn(g.at.Sub(arrival)))
	}
	return g
}

// backstage reports whether p may have been captured before the speaker knew that the room is live.
func (g goLive) backstage(p ingest.Packet) bool {
	return p.Arrival.Before(g.at) || g.timed && !g.over(p.Arrival) && int32(p.Timestamp-g.timestamp) < 0
}

// over reports whether all packets from now on are live.
func (g goLive) over(now time.Time) bool { return now.Sub(g.at) >= goLiveLateMax }

// hideBackstageFrom unsubscribes from backstage streams before a user who is not on stage starts to receive the speakers'
// own streams. The caller holds r.mu, and must call reconcile afterwards.
func (r *server) hideBackstageFrom(u rotunda.UserID) {
	if r.hadBackstage && !r.state.CanSpeak(u) && r.stage.replacing() {
		r.hadBackstage = false
		r.stage.set(nil)
	}
}

// dropBackstageStreams unsubscribes from backstage streams before listeners receive the speakers' own streams, which
// happens during a partition. Those subscriptions otherwise stay open for a moment after the room's start, to avoid a
// gap for the speakers. The caller holds r.mu.
func (r *server) dropBackstageStreams(view desired.Room) {
	switch {
	case len(view.Backstage) > 0:
		r.hadBackstage = true
	case r.hadBackstage && view.Unmixed:
		r.hadBackstage = false
		r.stage.set(nil)
	}
}
