package mix

import (
	"time"

	"rotunda"
	"rotunda/node/audio/jitter"
	"rotunda/node/audio/pcm"
)

// Most overlaps are short: an interjection, or the end of one turn and the start of the next. The mixer returns to
// forwarding soon after the second voice of a short overlap has stopped. After a long one it waits longer, so that it does
// not switch back and forth between the words of two speakers.
const (
	// shortOverlap is the length of a short overlap, in frames: 1.5 s.
	shortOverlap = 75
	// fastOverlap is how many frames of an overlap are encoded in the fast mode: 5 s. After that the mix has in-band error
	// correction.
	fastOverlap = 250
	// soloAfterShort is how long the other voices must have been silent before a short overlap ends.
	soloAfterShort = 160 * time.Millisecond
	// floorAfter is how much longer than the others a speaker must have talked to have the floor after a short overlap.
	floorAfter = 100 * time.Millisecond
	// soloAfterLong is how long a speaker must have been the only active one before a long overlap ends.
	soloAfterLong = time.Second
	// pauseLevel is the level, in -dBov, from which a packet counts as a pause.
	pauseLevel = 50
	// dipDepth is how many dB below the speaker's recent peak a packet counts as a gap between two words.
	dipDepth = 15
	// leadMax is the lead (see measureLead), in frames, above which no overlap counts as short.
	leadMax = 2
)

// beginOverlap prepares for the voice of s, which has just joined that of the solo speaker. An overlap that follows another
// within soloAfterLong counts as long.
func (m *Mixer) beginOverlap(now time.Time, s *speaker) {
	m.fastLeft = fastOverlap
	if now.Sub(m.crowd) >= soloAfterLong {
		m.shortLeft = shortOverlap
	}
	s.jit.DiscardOverdue(now, rotunda.FrameDuration) // the silence that has piled up would delay the voice
}

// maySwitchToSolo reports whether the mixer may stop mixing and start to forward the speaker s. The argument it is the
// next packet in that speaker's jitter buffer, which would be forwarded first.
func (m *Mixer) maySwitchToSolo(s *speaker, it jitter.Item) bool {
	// A speaker who has the floor masks the background noise of the others. In a common pause, that noise stays in the mix.
	short := s.active && !s.playing.paused && m.shortLeft > 0 && m.solo.lead <= leadMax
	for _, o := range m.speakers {
		switch {
		case o == s:
		case m.clock.Sub(o.spoke) < o.jit.Target()+soloAfterShort: // their voice may still be in the jitter buffer
			return false
		case short && (m.clock.Sub(o.voice) < soloAfterShort || s.voice.Sub(o.voice) < floorAfter):
			return false
		case !short && (o.active || m.behind(o)):
			return false
		}
	}
	if !s.active { // the speaker is just starting to talk
		return it.Level <= m.threshold(s) || s == m.last && it.Level < skipLevel
	}
	return (s.betweenWords(s.playing) || stereo(it.Payload)) && (short || m.crowd.IsZero() || m.clock.Sub(m.crowd) >= soloAfterLong)
}

// betweenWords reports whether the speaker's last two packets are both quiet. The switch to forwarding needs two, because it
// skips the end of the first one, which the limiter and the encoder still hold.
func (s *speaker) betweenWords(packets packetStats) bool {
	louder := min(packets.level, packets.previous, pcm.Silence)
	return louder >= pauseLevel || float64(pcm.Silence-louder) <= s.loud-dipDepth
}

// The switch to forwarding emits the whole jitter buffer at once, so the program's timestamps get ahead of the clock. That
// lead would grow with every overlap, and delay players that cannot speed up. measureLead records it, and skipsGap works it
// off by shortening the gaps between words.

// measureLead records by how many frames the program is ahead of the clock. It tolerates one frame.
func (p *solo) measureLead(now time.Time) {
	p.lead = int(int32(p.newestTS-p.ticksAt(now)))/window - 1
}

// skipsGap reports whether it has left the solo speaker's packet out of the program. It skips at most every second packet of
// a gap, and never the first.
func (p *solo) skipsGap(s *speaker, f *rotunda.Frame) bool {
	inOrder := f.Seq == p.newestSeq+1 && f.Seq > p.firstSeq
	if p.lead <= 0 || !inOrder || s.arriving.paused || stereo(f.Payload) || !s.betweenWords(s.arriving) {
		return false
	}
	p.lead--
	p.seqOffset--
	p.tsOffset -= window
	p.newestSeq, p.firstSeq = f.Seq, f.Seq+1
	return true
}

// stereo reports whether an Opus packet has two channels (RFC 6716 §3.1).
func stereo(packet []byte) bool { return len(packet) > 0 && packet[0]&4 != 0 }
