package rooms

import (
	"slices"
	"time"

	"rotunda"
)

// reportLoudness reports this node's speakers who are too loud to the room's presence, and advises those who use an audio socket.
func (r *server) reportLoudness(now time.Time) {
	var loud, blasting []rotunda.SSRC
	var sockets []*socketMicSession
	r.mu.Lock()
	for u, m := range r.mics {
		isLoud, isBlast := m.loudness(now)
		if !isLoud || !r.state.CanSpeak(u) || !r.state.HasCeiling(u) {
			continue
		}
		if loud = append(loud, r.state.SSRC(u)); isBlast {
			blasting = append(blasting, r.state.SSRC(u))
		}
		if s, ok := m.session.(*socketMicSession); ok {
			sockets = append(sockets, s)
		}
	}
	r.mu.Unlock()
	slices.Sort(loud)
	slices.Sort(blasting)
	r.audience.SetLoud(loud, blasting)
	for _, s := range sockets {
		s.reportLoud()
	}
}

// loudness reports whether the speaker needs advice about the volume, and whether the speaker has recently sent a blast.
func (m *mic) loudness(now time.Time) (loud, blast bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.monitor.Loud(now), m.monitor.Blast(now)
}
