package mix

import (
	"slices"

	"rotunda"
)

// stampHeld returns the stamp of the held frame, whose sources are listed. It prefers an interpreter to the loudest voice.
func (m *Mixer) stampHeld(listed []*speaker) rotunda.Stamp {
	if len(listed) == 0 {
		return rotunda.Stamp{}
	}
	i := max(0, slices.IndexFunc(listed[:m.held.Sources.Len()], func(s *speaker) bool { return s.interpreter && s.heard }))
	s := listed[i]
	return rotunda.StampOf(i, s.last().origin+(m.cursor-1-s.offset-s.last().index)*slotTime.Microseconds())
}
