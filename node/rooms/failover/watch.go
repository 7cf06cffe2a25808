package failover

import "time"

const (
	// speechMax is the timeout of the program during speech, when a frame arrives every 20 ms.
	speechMax = 240 * time.Millisecond
	// silenceMax is the timeout during silence, when a frame arrives every 400 ms.
	silenceMax = 400*time.Millisecond + speechMax
	// brokenMax is the timeout when the cascade reports no working path to the home. The cascade also infers that from
	// silence, so it exceeds StallMax: a home that stalls for that long is not dead.
	brokenMax = StallMax + 60*time.Millisecond
	// firstFrameMax is the timeout for the first frame after a standby subscribes.
	firstFrameMax = 3 * time.Second
	// checkGapMax is how much of the time between two checks counts against the home, because a process that checks
	// late also reads late. Checks are 25 ms apart. A standby that checks only every StallMax needs twice as long, half
	// a second, to declare the home dead.
	checkGapMax = 50 * time.Millisecond
	// StallMax is the pause after which this process counts as stalled and distrusts its own timers and queues.
	StallMax = 100 * time.Millisecond
)

// Watch detects that a subscribed program has stopped. It is not safe for concurrent use. Call Begin first.
type Watch struct {
	last    time.Time // when the last frame arrived, or the watch began
	checked time.Time // when Stopped was last called
	heard   bool      // a frame has arrived
	speech  bool      // the last frame contained speech
	broken  bool      // no path works
}

// Begin resets the watch.
func (w *Watch) Begin(now time.Time) { *w = Watch{last: now, checked: now} }

// Frame records the arrival of a frame. speech is whether it names a source.
func (w *Watch) Frame(now time.Time, speech bool) { w.last, w.heard, w.speech = now, true, speech }

// Path records whether a working path exists.
func (w *Watch) Path(working bool) { w.broken = !working }

// Stopped reports whether the program has stopped. Call it at least every checkGapMax. Only that much of a longer pause
// counts against the home, because this process was busy and may have unread frames. After a pause above StallMax, the
// timeout restarts.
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
	case !w.heard:
		limit = firstFrameMax
	case w.broken:
		limit = brokenMax
	case w.speech:
		limit = speechMax
	}
	return now.Sub(w.last) > limit
}

const (
	// stallWindow is the period in which two stalls make a home hand the room over.
	stallWindow = 2 * time.Second
	// termMin and termMax bound the minimum time that a home keeps a room; see HandoverBackoff.
	termMin = 5 * time.Second
	termMax = 5 * time.Minute
)

// HandoverBackoff sets how long this node must be a room's home before it may hand the room over because of overload.
// The time doubles with each handover, because moving a room between overloaded nodes only adds load. The zero value
// has made no handover.
type HandoverBackoff struct {
	least time.Duration
	gave  time.Time
}

// Least returns the minimum time for a home that starts now.
func (t *HandoverBackoff) Least(now time.Time) time.Duration {
	if t.gave.IsZero() || now.Sub(t.gave) > termMax {
		return termMin
	}
	return min(2*t.least, termMax)
}

// Record records a handover.
func (t *HandoverBackoff) Record(now time.Time) { t.least, t.gave = t.Least(now), now }

// StallDetector decides when a home is too overloaded to keep a room. Such a home still writes between stalls, so its
// standby does not take over, but remote input, especially the speakers' streams, may not recover before the next
// stall. It is not safe for concurrent use. Call Begin first.
type StallDetector struct {
	began, lastStall time.Time
	least            time.Duration // minimum time that the home keeps the room
}

// Begin records that this node becomes home now, and must keep the room for least.
func (s *StallDetector) Begin(now time.Time, least time.Duration) {
	*s = StallDetector{began: now, least: least}
}

// Stalled records a stall of at least StallMax, and reports whether to hand the room to the standby.
func (s *StallDetector) Stalled(now time.Time) bool {
	again := !s.lastStall.IsZero() && now.Sub(s.lastStall) < stallWindow
	s.lastStall = now
	return again && now.Sub(s.began) >= s.least
}
