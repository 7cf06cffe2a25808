package ingest

import (
	"time"

	"rotunda"
)

const (
	frame = rotunda.FrameTicks

	// LateMax is the longest delay after which audio still gets the time at which it was spoken.
	LateMax = 15 * time.Second
	// leadMax is how far a sender's audio may run ahead of the clock. It covers a session that begins with a stall, and bounds a flood.
	leadMax = 5 * time.Second
	// stallMin is the delay from which a packet counts as stalled. Smaller delays are jitter.
	stallMin = 250 * time.Millisecond
	// wobbleMax is the largest timestamp error, in ticks, that is not a gap. An error below -backMax is a step back.
	wobbleMax, backMax = frame * 3 / 4, 3 * frame
	// driftMax is how far the timestamps may deviate from the clock before a pause is lengthened or shortened.
	driftMax = 3 * rotunda.FrameDuration
	// slewRatio limits how fast the time of speech follows the arrivals: by 1/slewRatio of the audio's duration, or 5,000 ppm.
	slewRatio = 200
	// A delay is permanent if its minima in two consecutive windows of floorWindow differ by less than floorTolerance.
	floorWindow, floorTolerance = 2 * time.Second, 100 * time.Millisecond
)

// timeline maps a sender's timestamps to positions in a stream without overlaps, and positions to the time of speech.
// A frame's time of speech is the time at which it would have arrived with the least delay. All times count from the first packet.
type timeline struct {
	expected uint32        // the sender's timestamp that corresponds to end
	end      int64         // position after the newest packet, in ticks
	shift    int64         // whole frames that were inserted or removed, in ticks
	drift    time.Duration // time of speech minus the time that a shifted position implies
	late     time.Duration // delay of the newest packet; negative if the audio is ahead of the clock
	quiet    bool          // the previous frame was quiet, and was kept

	windowEnd       time.Duration // zero unless the packets are stalled
	floor, previous time.Duration // the least delay in this window and in the one before
}

// placement holds a packet's position in ticks since the first packet, its length, the timestamp that follows it, and its delay.
type placement struct {
	position, ticks int64
	expected        uint32
	late            time.Duration
}

// start anchors the timeline at the first packet.
func (t *timeline) start(timestamp uint32, ticks int64) {
	*t = timeline{expected: timestamp, shift: min(0, frame-ticks) / frame * frame}
}

// spoken returns the time of speech of the frame at a position.
func (t *timeline) spoken(position int64) time.Duration {
	return rotunda.DurationOf(position+t.shift) + t.drift
}

// place returns the place of the next packet without changing the timeline. lost is the number of packets missing before it, or
// -1 if its timestamp is unrelated to the earlier ones.
func (t *timeline) place(now time.Duration, timestamp uint32, ticks int64, lost int) placement {
	at := placement{position: t.end, ticks: ticks, expected: t.expected + uint32(ticks), late: now - t.spoken(t.end+max(0, ticks-frame))}
	gap := int64(int32(timestamp - t.expected))
	if lost == 0 && gap >= -backMax && gap <= wobbleMax {
		return at
	}
	switch early := rotunda.DurationOf(gap) - at.late; {
	case lost < 0 || gap < 0 || early > stallMin-min(0, t.late): // the timestamp has jumped
		gap = 0
	case early > driftMax && lost == 0: // the audio is ahead of the clock, so the pause is shortened
		gap = max(0, rotunda.TicksIn(at.late))
	}
	if unit := min(frame, ticks); lost > 0 || gap < frame/2 {
		gap = (gap + unit/2) / unit * unit
	} else { // speech after a pause starts a frame
		gap = (t.end+gap+frame/2)/frame*frame - t.end
	}
	at.position += gap
	at.late -= rotunda.DurationOf(gap)
	at.expected = timestamp + uint32(ticks)
	return at
}

// advance adds a placed packet, and adjusts the time of speech to its arrival.
func (t *timeline) advance(now time.Duration, at placement) {
	elapsed := rotunda.DurationOf(at.position + at.ticks - t.end)
	t.end, t.expected, t.late = at.position+at.ticks, at.expected, at.late
	if t.late >= stallMin {
		t.trackStall(now)
		return
	}
	step := max(-elapsed/slewRatio, min(t.late, elapsed/slewRatio))
	if t.late < 0 && t.drift > -driftMax { // the first packets had more delay than this one
		step = max(t.late, -elapsed/2, -driftMax)
	}
	t.drift, t.late, t.windowEnd = t.drift+step, t.late-step, 0
}

// trackStall accepts a delay that has become permanent.
func (t *timeline) trackStall(now time.Duration) {
	switch {
	case t.late > LateMax:
		t.pause(t.late)
	case t.windowEnd == 0:
		t.windowEnd, t.floor, t.previous = now+floorWindow, t.late, 0
	case now < t.windowEnd:
		t.floor = min(t.floor, t.late)
	case (t.floor-t.previous).Abs() < floorTolerance && t.late > t.floor-floorTolerance:
		t.pause(min(t.floor, t.late))
	default:
		t.windowEnd, t.floor, t.previous = now+floorWindow, t.late, t.floor
	}
}

// pause inserts a pause that the sender's timestamps do not show.
func (t *timeline) pause(d time.Duration) {
	t.shift += int64(d/rotunda.FrameDuration) * frame
	t.drift += d % rotunda.FrameDuration
	t.late, t.windowEnd = max(0, t.late-d), 0
}

// correct removes clock drift from the timestamps where that is inaudible. It is called before each frame, and reports whether the
// frame is kept. It removes at most every second frame of a pause, and never the first.
func (t *timeline) correct(quiet bool) (keep bool) {
	inPause := quiet && t.quiet
	t.quiet = quiet
	switch {
	case !inPause:
	case t.drift > driftMax:
		t.shift, t.drift = t.shift+frame, t.drift-rotunda.FrameDuration
	case t.late < -driftMax:
		t.shift, t.late, t.quiet = t.shift-frame, t.late+rotunda.FrameDuration, false
		return false
	case t.drift < -2*driftMax:
		t.shift, t.drift, t.quiet = t.shift-frame, t.drift+rotunda.FrameDuration, false
		return false
	}
	return true
}
