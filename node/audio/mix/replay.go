package mix

import "rotunda"

// Replay makes a program from recorded frames. It has no clock and never waits: the caller chooses each frame's slot.
// A frame's timestamp is its slot times rotunda.FrameTicks. Slots without sound have no frame.
type Replay struct{ m *Mixer }

// NewReplay is like New. The first slot is 0.
func NewReplay(o Options, c Codecs, out rotunda.FrameWriter) Replay { return Replay{New(o, c, out)} }

// Add is like Mixer.Add or Mixer.AddInterpreter.
func (r Replay) Add(ssrc rotunda.SSRC, interpreter bool) { r.m.addSpeaker(ssrc, interpreter) }

// Remove is like Mixer.Remove.
func (r Replay) Remove(ssrc rotunda.SSRC) { r.m.Remove(ssrc) }

// Push adds a speaker's frame for a slot that has not been rendered. Their slots and sequence numbers must increase.
func (r Replay) Push(slot int64, ssrc rotunda.SSRC, f *rotunda.Frame) {
	if s, in := r.m.classify(ssrc, f); s != nil {
		in.index, s.offset = slot, 0
		s.enqueue(in)
	}
}

// RenderUntil renders the slots before a slot. The last of them is emitted together with the next.
func (r Replay) RenderUntil(end int64) {
	for m := r.m; m.cursor < end; {
		sounds := m.held.mixed
		for _, s := range m.speakers {
			for s.head() != nil && (s.head().index < m.cursor || s.head().index == m.cursor && !m.carries(s)) {
				s.pop()
			}
			s.current = s.head()
			sounds = sounds || s.current != nil && s.current.index == m.cursor
		}
		if sounds {
			m.render(m.cursor)
		} else {
			m.flush()
			m.cursor++
		}
	}
}
