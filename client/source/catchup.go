package source

import "time"

const (
	// catchUpWindow is the period over which the input's pace and delay are measured.
	catchUpWindow = time.Second
	// delayTarget is the queueing delay that live input may keep.
	delayTarget = 60 * time.Millisecond
	// pauseMin is the shortest length to which a pause is cut. It keeps words apart.
	pauseMin = 100 * time.Millisecond
)

// catchUp removes the delay that live input accumulates when its writer stalls or starts before the session does. It
// drops only silence.
//
// Input is live if it arrives at the speed of real time although the queue has room. A file that is piped in at full
// speed arrives faster until it fills the queue, and a speech synthesizer writes in bursts, so both keep their pauses.
// As in CoDel (RFC 8289), the delay to remove is the smallest one in a window. Input that arrives in large blocks
// therefore keeps the buffer that it needs.
//
// The zero value is ready to use.
type catchUp struct {
	start   time.Time     // arrival time of the window's first packet
	audio   time.Duration // length of the window's packets
	least   time.Duration // smallest delay in the window
	blocked bool          // the queue was full during the window

	excess time.Duration // delay that remains to be removed
	pause  time.Duration // length of the current pause
}

// drop reports whether to leave out the next packet, which would be sent at the time due.
func (c *catchUp) drop(due time.Time, u result) bool {
	c.measure(due, u)
	if len(u.payload) > 0 && u.level <= voiceLevel {
		c.pause = 0
		return false
	}
	c.pause += u.duration
	if c.pause <= pauseMin || c.excess < u.duration {
		return false
	}
	c.excess -= u.duration
	c.least -= u.duration
	return true
}

// measure adds a packet to the current window, and updates the excess delay at the end of a window.
func (c *catchUp) measure(due time.Time, u result) {
	delay := due.Sub(u.arrived)
	c.least = min(c.least, delay)
	if elapsed := u.arrived.Sub(c.start); elapsed >= catchUpWindow || c.audio >= 2*catchUpWindow {
		c.excess = 0
		if !c.blocked && elapsed < 2*catchUpWindow && (c.audio-elapsed).Abs() <= elapsed/10 {
			c.excess = c.least - delayTarget
		}
		c.start, c.audio, c.least, c.blocked = u.arrived, 0, delay, false
	}
	c.audio += u.duration
	c.blocked = c.blocked || u.blocked
}
