package mix

import (
	"slices"

	"rotunda"
)

// stampSources is how many of the loudest sources a stamp may name. Frames for release 0.6.0 cannot name more.
const stampSources = 5

// stampHeld returns the stamp of the held frame, whose sources are listed. It prefers an interpreter to the loudest voice.
func (m *Mixer) stampHeld(listed []*speaker) rotunda.Stamp {
	if len(listed) == 0 {
		return rotunda.Stamp{}
	}
	i := max(0, slices.IndexFunc(listed[:min(m.held.Sources.Len(), stampSources)], func(s *speaker) bool { return s.interpreter && s.heard }))
	s := listed[i]
	return rotunda.StampOf(i, s.last().origin+(m.cursor-1-s.offset-s.last().index)*slotTime.Microseconds())
}
