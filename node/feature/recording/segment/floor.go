package segment

import (
	"time"

	"rotunda"
)

const (
	// AttributionWindow is how long other speakers must talk before interpreters are assumed to have finished with a
	// speaker. Silence does not count, because a consecutive interpreter speaks while the floor is silent.
	AttributionWindow = 15 * time.Second
	// wordGapMax is the longest gap between two loud packets that counts as continuous speech.
	wordGapMax = 300 * time.Millisecond
	// wordPackets is how many loud packets make a word. Fewer are a click.
	wordPackets = 4
	// lostPacketsMin is how many consecutive lost packets may have contained a word.
	lostPacketsMin = 25
)

// Floor tracks who has spoken on a room's floor, to attribute the interpreters' audio to those speakers. It measures
// speech time, which advances only while a speaker talks. The zero value is a floor on which nobody has spoken.
type Floor struct {
	speakers   map[rotunda.SSRC]*floorSpeaker
	consenting map[rotunda.SSRC]bool
	withdrawn  map[rotunda.SSRC]time.Time

	now          time.Duration // speech time
	lastSpeech   time.Time     // when now last advanced
	blockedUntil time.Duration // until this speech time, interpreters may be repeating words that must not be stored
}

type floorSpeaker struct {
	until    time.Duration // interpretation is attributed to the speaker until this speech time
	epoch    rotunda.Epoch
	seq      rotunda.Seq // highest in epoch; 0 before the first packet
	noise    float64     // estimated level of the background, in -dBov
	loud     int         // loud packets since the last pause
	lastLoud time.Time
}

func (f *Floor) speaker(ssrc rotunda.SSRC) *floorSpeaker {
	if f.speakers == nil {
		f.speakers = map[rotunda.SSRC]*floorSpeaker{}
	}
	if f.speakers[ssrc] == nil {
		f.speakers[ssrc] = &floorSpeaker{}
	}
	return f.speakers[ssrc]
}

// Assume treats a speaker as having just spoken.
func (f *Floor) Assume(ssrc rotunda.SSRC) { f.speaker(ssrc).until = f.now + AttributionWindow }

// AssumeUnknown treats an unknown speaker as having just spoken, so that nothing is stored for AttributionWindow.
func (f *Floor) AssumeUnknown() { f.blockedUntil = f.now + AttributionWindow }

// SetConsent sets who consents now, and each speaker's latest withdrawal. Speech before a withdrawal stays blocked even
// if the speaker consents again. The caller must not modify the maps afterwards.
func (f *Floor) SetConsent(consenting map[rotunda.SSRC]bool, withdrawn map[rotunda.SSRC]time.Time) {
	for ssrc, s := range f.speakers {
		if withdrawn[ssrc].After(f.withdrawn[ssrc]) {
			f.blockedUntil = max(f.blockedUntil, s.until)
		}
	}
	f.consenting, f.withdrawn = consenting, withdrawn
}

// Observe processes a floor speaker's packet that arrived at now. It must also be called for speakers who do not consent.
func (f *Floor) Observe(now time.Time, track Track, seq rotunda.Seq, level uint8) {
	s := f.speaker(track.SSRC)
	if s.epoch != track.Epoch {
		s.epoch, s.seq = track.Epoch, 0
	}
	lost := s.seq != 0 && seq > s.seq+lostPacketsMin
	s.seq = max(s.seq, seq)
	speaks := s.speaks(now, level)
	if gap := now.Sub(f.lastSpeech); speaks && gap > 0 {
		if f.lastSpeech = now; gap <= wordGapMax {
			f.now += gap
		}
	}
	if speaks || lost {
		if s.until = f.now + AttributionWindow; !f.consenting[track.SSRC] {
			f.blockedUntil = s.until
		}
	}
}

// speaks reports whether a packet with the given level is part of a word, rather than silence, steady noise or a click.
func (s *floorSpeaker) speaks(now time.Time, level uint8) bool {
	const (
		// As in the mixer, levels beyond audible are silence, and levels louder than noiseLoudest are never noise.
		audible, noiseLoudest = 55, 40
		aboveNoise            = 6   // dB by which soft speech exceeds the background
		noiseRise             = .05 // dB per packet by which the estimate follows a background that gets louder
	)
	s.noise = min(max(s.noise-noiseRise, float64(level)), audible+2*aboveNoise)
	if level > audible || level >= noiseLoudest && float64(level) > s.noise-aboveNoise {
		return false
	}
	if now.Sub(s.lastLoud) > wordGapMax {
		s.loud = 0
	}
	s.loud, s.lastLoud = s.loud+1, now
	return s.loud >= wordPackets
}

// Attribute returns the label for an interpreter's current packet. It reports false if the packet must not be stored:
// the interpreter or a recent speaker does not consent, or there are more recent speakers than a label can name.
func (f *Floor) Attribute(interpreter rotunda.SSRC, language string) (Label, bool) {
	if !f.consenting[interpreter] || f.now < f.blockedUntil {
		return "", false
	}
	var recent []rotunda.SSRC
	for ssrc, s := range f.speakers {
		if f.now >= s.until {
			continue
		}
		if !f.consenting[ssrc] {
			return "", false
		}
		recent = append(recent, ssrc)
	}
	return NewLabel(language, recent)
}
