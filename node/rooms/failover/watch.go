package failover

import (
	"time"

	"rotunda/internal/backoff"
)

const (
	// speechMax is how long a standby waits for the home's next frame during speech before it takes over. During
	// speech, a frame normally arrives every 20 ms.
	speechMax = 240 * time.Millisecond
	// silenceMax replaces speechMax during silence, when a frame normally arrives every 400 ms. It also applies while a
	// link to the home works: the home is then alive, and the path may have become full, which the home needs a round trip to notice.
	silenceMax = 400*time.Millisecond + speechMax
	// brokenMax is how long a standby waits for the next frame before it takes over, if the cascade reports that no
	// path to the home works. A short stall of the home also causes that report. A home notices only stalls longer than
	// StallMax, so with a lower limit the standby could take over while the home keeps writing, unaware of it.
	brokenMax = StallMax + 60*time.Millisecond
	// firstFrameMax is how long a standby waits for the first frame after it subscribes, before it takes over.
	firstFrameMax = 3 * time.Second
	// checkGapMax limits how much of the time between two calls of Watch.Stopped counts toward the timeout. The calls
	// are normally 25 ms apart. A longer gap means that this process is busy, so the home's frames may have arrived
	// without being read yet. For example, a standby that checks only every StallMax takes half a second, twice the
	// usual time, to declare the home dead.
	checkGapMax = 50 * time.Millisecond
	// StallMax is the longest time for which this process may fail to run without counting as stalled. After a stall,
	// its timeouts may have expired wrongly and its queued frames are stale.
	StallMax = 100 * time.Millisecond
)

// Watch detects that a subscribed program has stopped. It is not safe for concurrent use. Call Begin first.
type Watch struct {
	arrived  time.Time // when the last frame arrived, or the watch began
	last     time.Time // when the timeout started
	checked  time.Time // when Stopped was last called
	received bool      // a frame has arrived
	speech   bool      // the last frame contained speech
	broken   bool      // no path works
	direct   bool      // a link to the home works
	dropped  bool      // a full link seems to drop the program
}

// Begin resets the watch.
func (w *Watch) Begin(now time.Time) { *w = Watch{arrived: now, last: now, checked: now} }

// Frame records the arrival of a frame. speech is whether the frame contains any speaker.
func (w *Watch) Frame(now time.Time, speech bool) {
	w.arrived, w.last, w.received, w.speech, w.dropped = now, now, true, speech, false
}

// Congested restarts the timeout, because a full link may be dropping the program.
func (w *Watch) Congested(now time.Time) {
	w.last, w.received, w.speech, w.dropped = now, true, false, now.Sub(w.arrived) > speechMax
}

// Path records whether a working path exists.
func (w *Watch) Path(working bool) { w.broken = !working }

// Direct records whether the program arrives over a working link to the home.
func (w *Watch) Direct(direct bool) { w.direct = direct }

// Stopped reports whether the program has stopped, that is, whether no frame has arrived within the timeout. Call it at
// least every checkGapMax. If two calls are further apart, only checkGapMax of the gap counts toward the timeout,
// because this process was busy and may have unread frames. If they are more than StallMax apart, the timeout restarts.
func (w *Watch) Stopped(now time.Time) bool {
	switch pause := now.Sub(w.checked); {
	case pause > StallMax:
		w.last = now
	case pause > checkGapMax:
		w.last = w.last.Add(min(pause-checkGapMax, now.Sub(w.last)))
	}
	w.checked = now
	limit := silenceMax
	switch {
	case !w.received:
		limit = firstFrameMax
	case w.broken && !w.dropped: // a suspect link may still deliver frames, which a dropped program cannot show
		limit = brokenMax
	case w.speech && !w.direct:
		limit = speechMax
	}
	return now.Sub(w.last) > limit
}

const (
	// If a home stalls twice within stallWindow, it hands the room over to its standby.
	stallWindow = 2 * time.Second
	// tenureMin and tenureMax bound the minimum time that a home keeps a room; see HandoverBackoff.
	tenureMin = 5 * time.Second
	tenureMax = 5 * time.Minute
)

// HandoverBackoff sets how long this node must be a room's home before it may hand the room over because of overload.
// The time doubles with each handover, because moving a room between overloaded nodes only adds load. The zero value is
// ready for use.
type HandoverBackoff struct {
	minTenure    time.Duration
	lastHandover time.Time
}

// MinTenure returns the minimum time that a home which starts now must keep the room.
func (t *HandoverBackoff) MinTenure(now time.Time) time.Duration {
	if t.lastHandover.IsZero() || now.Sub(t.lastHandover) > tenureMax {
		return tenureMin
	}
	return backoff.Policy{Min: tenureMin, Max: tenureMax}.After(t.minTenure)
}

// Record records a handover.
func (t *HandoverBackoff) Record(now time.Time) { t.minTenure, t.lastHandover = t.MinTenure(now), now }

// StallDetector decides when a home stalls so often that it should hand the room to its standby. The standby does not
// take over by itself, because the home still writes frames between stalls. The audio suffers nevertheless: the streams
// that the home receives from other nodes, especially the speakers' streams, may not recover before the next stall. A
// StallDetector is not safe for concurrent use. Call Begin first.
type StallDetector struct {
	began, lastStall time.Time
	minTenure        time.Duration // minimum time that the home keeps the room
}

// Begin records that this node becomes the home now, and must keep the room for at least minTenure.
func (s *StallDetector) Begin(now time.Time, minTenure time.Duration) {
	*s = StallDetector{began: now, minTenure: minTenure}
}

// Stalled records a stall of at least StallMax, and reports whether to hand the room to the standby.
func (s *StallDetector) Stalled(now time.Time) bool {
	again := !s.lastStall.IsZero() && now.Sub(s.lastStall) < stallWindow
	s.lastStall = now
	return again && now.Sub(s.began) >= s.minTenure
}
