package mix

import "rotunda/node/audio/pcm"

const (
	// voicesMax is how many voices are mixed at once. It is what somebody on stage hears when all talk: four others, and themself.
	voicesMax = 5
	// louderBy is how many dB somebody must be above the softest of them to take that one's place. Who pauses loses it to anybody.
	louderBy = 12
)

// place reports whether there is a place in the mix for a speaker whose packet has that level: a free one, or that of somebody much softer,
// which is then theirs. Interpreters are always mixed, and do not count towards the limit.
func (m *Mixer) place(s *speaker, level uint8) bool {
	taken := 0
	var softest *speaker
	for _, o := range m.speakers {
		if !o.active || o.interpreter {
			continue
		}
		if taken++; softest == nil || o.loud < softest.loud {
			softest = o
		}
	}
	if taken < voicesMax || s.interpreter {
		return true
	}
	if float64(pcm.Silence-min(level, pcm.Silence)) < softest.loud+louderBy {
		return false
	}
	softest.active, softest.aside = false, true
	s.active = true // from this packet on, or the other would find the place free
	return true
}
