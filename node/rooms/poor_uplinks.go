package rooms

import "rotunda"

// poorUplinks returns this node's speakers whose connection is poor. The caller holds r.mu.
func (r *server) poorUplinks() (speakers []rotunda.SSRC) {
	for u, m := range r.mics {
		if m.session == nil || !m.session.PoorUplink() {
			continue
		}
		if p, ok := r.state.Participant(u); ok {
			speakers = append(speakers, p.SSRC)
		}
	}
	return speakers
}
