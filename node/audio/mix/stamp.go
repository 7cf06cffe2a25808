package mix

import (
	"slices"
	"time"

	"rotunda"
)

// A program frame with sources has a stamp, which says when one of them spoke its audio. That time is the same at every home, so
// a listener's node can align two homes' programs. The stamp is the last three decimal digits of the frame's Origin, which
// it lowers by less than a millisecond: the time in units of StampUnit, times stampSources, plus an index into Sources.
const (
	StampUnit   = 5 * time.Millisecond // the resolution of a stamp's time
	StampPeriod = time.Second          // a stamp's time wraps after this

	stampSources = 5
	stampValues  = int64(StampPeriod/StampUnit) * stampSources
)

// ReadStamp returns the speaker and the time in a frame's stamp, or speaker 0 if it has none. Earlier releases do not stamp
// their frames, so the caller must check that the times advance with the timestamps.
func ReadStamp(f *rotunda.Frame) (speaker rotunda.SSRC, spoken time.Duration) {
	stamp := uint64(f.Origin) % uint64(stampValues)
	if i := int(stamp % stampSources); i < f.Sources.Len() {
		speaker = f.Sources.At(i)
	}
	return speaker, time.Duration(stamp/stampSources) * StampUnit
}

// newStamp returns the stamp for an index into Sources and the Origin of that speaker's frame.
func newStamp(source int, origin int64) int64 {
	return (origin/StampUnit.Microseconds()*stampSources + int64(source)) % stampValues
}

// stampHeld returns the stamp of the held frame, whose sources are listed. It prefers an interpreter to the loudest voice.
func (m *Mixer) stampHeld(listed []*speaker) int64 {
	if len(listed) == 0 {
		return 0
	}
	i := max(0, slices.IndexFunc(listed[:min(m.held.Sources.Len(), stampSources)], func(s *speaker) bool { return s.interpreter && s.heard }))
	s := listed[i]
	return newStamp(i, s.last().origin+(m.cursor-1-s.offset-s.last().index)*slotTime.Microseconds())
}
