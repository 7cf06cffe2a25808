package rooms

import (
	"time"

	"rotunda"
	"rotunda/node/rooms/desired"
)

const (
	// goLiveDelay is how long a microphone keeps sending on its backstage stream after this node has applied the room's
	// start. It covers the packets in flight, and the time until the speaker's client shows that the room is live.
	goLiveDelay = time.Second
	// backstageLinger is the extra time for which the backstage stream carries delayed audio. After that, such audio is dropped.
	backstageLinger = 5 * time.Second
)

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
