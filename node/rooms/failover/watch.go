package failover

import (
	"time"

	"rotunda/internal/backoff"
	"rotunda/internal/stall"
)

const (
	// speechMax is how long a standby waits for the home's next frame during speech before it takes over. During
	// speech, a frame normally arrives every 20 ms. It exceeds StallMax, so that a home notices every stall that can cause a takeover.
	speechMax = 240 * time.Millisecond
	// silenceMax replaces speechMax during silence, when a frame normally arrives every 400 ms. It also applies while a
	// link to the home works: the home is then alive, and the path may have become full, which the home needs a round trip to notice.
	silenceMax = 400*time.Millisecond + speechMax
	// firstFrameMax is how long a standby waits for the first frame after it subscribes, before it takes over.
	firstFrameMax = 3 * time.Second
	// StallMax is the longest time for which this process may fail to run without counting as stalled. After a stall,
	// its timeouts may have expired wrongly and its queued frames are stale.
	StallMax = 100 * time.Millisecond
)

// Watch detects that a subscribed program has stopped. It is not safe for concurrent use. Call Begin first.
type Watch struct {
	meter   stall.Meter
	last    time.Time     // when the last frame arrived, or the watch began
	lost    time.Duration // the meter's reading at that time
	timeout time.Duration // how long the next frame may take
	waited  time.Duration // how much of it had passed at the last check
	direct  bool          // a link to the home works
}

// Begin resets the watch.
func (w *Watch) Begin(now time.Time) {
	*w = Watch{last: now, timeout: firstFrameMax}
	w.tick(now)
}

// tick tolerates one missed check, so that ordinary scheduling delays do not postpone a takeover.
func (w *Watch) tick(now time.Time) { w.meter.Tick(now, 2*CheckEvery) }

// Frame records the arrival of a frame. speech is whether the frame contains any speaker.
func (w *Watch) Frame(now time.Time, speech bool) {
	w.last, w.lost, w.timeout, w.waited = now, w.meter.Lost(now), silenceMax, 0
	if speech {
		w.timeout = speechMax
	}
}

// Direct records whether the program arrives over a working link to the home. Once that link fails, even silence gets only speechMax.
func (w *Watch) Direct(direct bool) {
	if w.direct && !direct {
		w.timeout = min(w.timeout, w.waited+speechMax)
	}
	w.direct = direct
}

// Stopped reports whether no frame has arrived within the timeout. Call it every CheckEvery. Time in which this process
// was stalled does not count, because it may have unread frames.
func (w *Watch) Stopped(now time.Time) bool {
	w.tick(now)
	w.waited = now.Sub(w.last) - (w.meter.Lost(now) - w.lost)
	return w.waited > w.timeout && (!w.direct || w.waited > silenceMax)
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
