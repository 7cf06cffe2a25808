package rooms

import "rotunda/node/media/prefetch"

// lookAhead tells each microphone which objects its packets pass on their way to this node's listeners. Among hundreds of rooms none of them
// stays in a cache from one packet to the next. The microphone prefetches all at once, so the processor does not wait for each in turn.
// An outdated list costs time and nothing else.
func (r *server) lookAhead() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.mics {
		path := make([]prefetch.Memory, 0, pathMax)
		if r.home != nil && len(r.listen) > 0 {
			a := r.audience
			path = r.home.appendPath(append(path, prefetch.Of(m.gate), prefetch.Of(m.publication())), m)
			path = append(path, prefetch.Of(r.listen[0].sub), prefetch.Of(&r.audience), prefetch.Of(a), prefetch.Of(a.program))
			path = append(r.fan.AppendPath(path), prefetch.Of(a.plain), prefetch.Of(a.enforced))
		}
		m.mu.Lock()
		clear(m.path[copy(m.path[:], path):])
		m.mu.Unlock()
	}
}

// pathMax bounds the objects that a microphone prefetches.
const pathMax = 24

// appendPath appends what a packet of m touches in the home.
func (h *home) appendPath(path []prefetch.Memory, m *mic) []prefetch.Memory {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mixMu.Lock()
	defer h.mixMu.Unlock()
	for _, p := range h.pulls.have {
		if voiceOf(p.Pull).user == m.user {
			path = append(path, prefetch.Of(p.sub), prefetch.Of(p.voice), prefetch.Of(h))
			return append(h.mixer.AppendPath(path, p.SSRC), prefetch.Of(h.pub))
		}
	}
	return path
}
