package failover

import "time"

const (
	// speechMax is how long to wait for the next frame during speech, when one arrives every 20 ms.
	speechMax = 240 * time.Millisecond
	// silenceMax is how long to wait for the next frame during silence, when one arrives every 400 ms.
	silenceMax = 400*time.Millisecond + speechMax
	// brokenMax is how long to wait for the next frame when the cascade reports no working path to the home. A short
	// stall of the home also causes such a report, so brokenMax exceeds StallMax.
	brokenMax = StallMax + 60*time.Millisecond
	// firstFrameMax is the timeout for the first frame after a standby subscribes.
	firstFrameMax = 3 * time.Second
	// checkGapMax is the most time between two checks that counts toward the timeout, because a process that checks
	// late also reads frames late. Checks are normally 25 ms apart. A standby that checks only every StallMax needs
	// twice as long, half a second, to declare the home dead.
	checkGapMax = 50 * time.Millisecond
	// StallMax is the pause after which this process counts as stalled and distrusts its own timers and queues.
	StallMax = 100 * time.Millisecond
)

// Watch detects that a subscribed program has stopped. It is not safe for concurrent use. Call Begin first.
type Watch struct {
	last     time.Time // when the last frame arrived, or the watch began
	checked  time.Time // when Stopped was last called
	received bool      // a frame has arrived
	speech   bool      // the last frame contained speech
	broken   bool      // no path works
}

// Begin resets the watch.
func (w *Watch) Begin(now time.Time) { *w = Watch{last: now, checked: now} }

// Frame records the arrival of a frame. speech is whether the frame contains any speaker.
func (w *Watch) Frame(now time.Time, speech bool) { w.last, w.received, w.speech = now, true, speech }

// Path records whether a working path exists.
func (w *Watch) Path(working bool) { w.broken = !working }

// Stopped reports whether the program has stopped. Call it at least every checkGapMax. Only checkGapMax of a longer
// pause counts toward the timeout, because this process was busy and may have unread frames. After a pause longer than
// StallMax, the timeout restarts.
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
	return min(2*t.minTenure, tenureMax)
}

// Record records a handover.
func (t *HandoverBackoff) Record(now time.Time) { t.minTenure, t.lastHandover = t.MinTenure(now), now }

// StallDetector decides when a home is too overloaded to keep a room. Such a home still writes between stalls, so its
// standby does not take over. But the streams from other nodes, especially those of the speakers, may not recover
// before the next stall. A StallDetector is not safe for concurrent use. Call Begin first.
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
