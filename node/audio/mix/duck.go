package mix

import (
	"time"

	"rotunda"
)

// In an interpretation channel, the mixer ducks (attenuates) the other speakers while an interpreter speaks.
const (
	// duckGain is the gain of a ducked speaker: -16 dB.
	duckGain = .16
	// duckHold is how long ducking continues after the interpreter's last word. It bridges the pauses between sentences.
	duckHold = 1500 * time.Millisecond
	// duckRelease is how long the other speakers then take to return to full volume.
	duckRelease = 500 * time.Millisecond
)

// AddInterpreter is like Add, for a speaker whose voice ducks all speakers that were added with Add.
func (m *Mixer) AddInterpreter(ssrc rotunda.SSRC) bool { return m.addSpeaker(ssrc, true) }

// trackInterpreter extends the ducking if s is an interpreter who has just spoken.
func (m *Mixer) trackInterpreter(s *speaker) {
	if s.interpreter && s.voice.After(m.interpreted) {
		m.interpreted = s.voice
	}
}

// ducks reports whether any attenuation applies at the given time.
func (m *Mixer) ducks(now time.Time) bool {
	return !m.interpreted.IsZero() && now.Sub(m.interpreted) < duckHold+duckRelease
}

// gainOf returns the gain of an audible speaker in the current window.
func (m *Mixer) gainOf(s *speaker) float32 {
	if s.interpreter || !m.ducks(m.clock) {
		return 1
	}
	released := float32(max(0, m.clock.Sub(m.interpreted)-duckHold)) / float32(duckRelease)
	return duckGain + (1-duckGain)*released
}

// mayForward reports whether ducking allows the mixer to start forwarding s. A forwarded packet cannot be attenuated.
// The interpreter is not forwarded either, because the next overlap is usually moments away. Only an overloaded mixer
// forwards the interpreter, and it then omits the other speakers.
func (m *Mixer) mayForward(now time.Time, s *speaker) bool {
	return !m.ducks(now) || m.overloaded && s.interpreter
}
