package ceiling

import (
	"time"

	"rotunda"
)

// Durations in frames.
const (
	steadyFrames  = 6 * second  // a laugh raises the short-term loudness for less than this
	forgetFrames  = 30 * second // a speaker who stays below the ceiling for this long is no longer too loud
	blastFrames   = second / 2  // a blast is detected after this many loud frames
	blastWindow   = 40          // among this many, so that short gaps do not hide it
	persistFrames = 10 * second // or after this long, if it has long pauses or is weak
)

// reportFor is how long a speaker is reported after being too loud.
const reportFor = 3 * time.Second

var (
	// speechPower is the short-term loudness of the louder passages of levelled speech.
	speechPower = powerOf(-18)
	// Even a raised voice does not exceed blastFloor in blastFrames, average blastMean for a moment, or stay above persistPower for persistFrames.
	blastFloor, blastMean, persistPower = powerOf(-6.5), powerOf(-1), powerOf(-12)
)

// trend follows the loudness that a speaker sends, and distinguishes a loud moment from a volume that is set too high.
type trend struct {
	history
	short  float64 // the short-term power
	above  int64   // the frames in which short exceeded speechPower, less the others; 0 to steadyFrames
	recent int64   // counts down from forgetFrames after the speaker has exceeded the ceiling
	steady bool    // the speaker is steadily too loud
}

// add adds a frame that is n frames after the previous one.
func (t *trend) add(n int64, power float64) {
	t.advance(n)
	t.set(power)
	if t.short, t.recent = t.mean(shortTerm), max(0, t.recent-n); t.short > speechPower && n < shortTerm {
		t.above = min(steadyFrames, t.above+n)
	} else {
		t.above = max(0, t.above-n)
	}
	if t.mean(momentary) > 2*speechPower && power > t.allowance(limits) { // soft speech after a shout does not count
		t.recent = forgetFrames
	}
	t.steady = t.recent > 0 && (t.above == steadyFrames || t.steady && t.above > 0)
}

// A Monitor decides whether a speaker's loudness needs attention. The zero value is ready to use.
type Monitor struct {
	trend                 *trend
	timestamp             uint32 // of the newest frame
	persists              int64  // consecutive frames with a short-term power above persistPower
	loudUntil, blastUntil time.Time
}

// Add adds a frame, with the power that Meter.Measure has returned for it, and sets f.Recent.
func (m *Monitor) Add(now time.Time, f *rotunda.Frame, power float64) {
	if m.trend == nil {
		m.trend, m.timestamp = new(trend), f.Timestamp-frameSamples
	}
	t, n := m.trend, framesBetween(m.timestamp, f.Timestamp)
	if f.Recent = 0; (t.short > speechPower || t.mean(momentary) > 2*speechPower) && n < shortTerm {
		f.Recent = loudnessOf(t.short)
	}
	if n <= 0 && n > -historyFrames {
		return
	}
	m.timestamp = f.Timestamp
	if t.add(max(n, -n), power); t.short > persistPower && n < shortTerm {
		m.persists += max(1, n)
	} else {
		m.persists = 0
	}
	if t.countAbove(blastFloor, blastWindow) >= blastFrames || t.mean(momentary) > blastMean || m.persists >= persistFrames {
		m.blastUntil = now.Add(reportFor)
	}
	if t.steady {
		m.loudUntil = now.Add(reportFor)
	}
}

// Blast reports whether the speaker has sent audio far louder than a voice in the last 3 s. The host should be alerted.
func (m *Monitor) Blast(now time.Time) bool { return now.Before(m.blastUntil) }

// Loud reports whether the speaker should be advised to lower the volume.
func (m *Monitor) Loud(now time.Time) bool { return now.Before(m.loudUntil) || m.Blast(now) }
