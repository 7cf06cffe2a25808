package rooms

import (
	"rotunda/internal/prefetch"
	"rotunda/node/media"
)

// lookAhead tells each speaker's session which objects its packets pass on their way to this node's listeners. The media server prefetches them.
func (r *server) lookAhead() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.mics {
		m.mu.Lock()
		session, pub := m.session, m.pub
		m.mu.Unlock()
		if session == nil || pub == nil {
			continue
		}
		path := append(make([]prefetch.Memory, 0, media.PathMax), prefetch.Of(m))
		path = pub.AppendPath(path)
		if r.home != nil && len(r.listen) > 0 {
			a := r.audience
			path = append(r.home.appendPath(path, m), prefetch.Of(a))
			path = r.fan.AppendPath(append(path, prefetch.Of(a.plain), prefetch.Of(a.enforced)))
			path = a.tape.appendPath(path)
		}
		session.SetPath(path)
	}
}

// appendPath appends what a packet of m touches in the home.
func (h *home) appendPath(path []prefetch.Memory, m *mic) []prefetch.Memory {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.pulls.have {
		if voiceOf(p.Pull).user != m.user {
			continue
		}
		p.voice.mu.Lock()
		path = append(path, prefetch.Closure(h.pulls.tap), prefetch.Closure(h.pulls.sink), prefetch.Of(p.voice), prefetch.Closure(p.voice.seam.Pass), prefetch.Of(h))
		p.voice.mu.Unlock()
		h.mixMu.Lock()
		path = h.mixer.AppendPath(path, p.SSRC)
		pub := h.pub
		h.mixMu.Unlock()
		if pub != nil {
			path = pub.AppendPath(path)
		}
		break
	}
	return path
}
