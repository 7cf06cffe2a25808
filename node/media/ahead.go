package media

import (
	"slices"
	"unsafe"

	"rotunda/internal/prefetch"
)

// A path lists the objects that a speaker's packet touches on its way to the listeners of a small room. Among hundreds of rooms none of them stays
// in a cache from one packet to the next. The reader prefetches them all at once, so the processor does not wait for each in turn.
// An outdated path costs time and nothing else. A path ends at its first zero value.
type path [PathMax]prefetch.Memory

// PathMax bounds the objects that are prefetched for a packet.
const PathMax = 64

// pathListeners is the most listeners that a path includes. A shard prefetches longer lists itself.
const pathListeners = 4

// SetPath names the memory that the sink of a speaker's session touches for each packet.
func (n *Session) SetPath(sink []prefetch.Memory) {
	var p path
	n.mu.Lock()
	own := append(make([]prefetch.Memory, 0, PathMax), prefetch.Of(n.mic), prefetch.Closure(n.mic.sink))
	if n.mic.audio != nil {
		own = n.mic.audio.AppendPath(own)
	}
	n.mu.Unlock()
	copy(p[:], packed(append(own, sink...)))
	if old := n.path.Load(); old == nil || *old != p {
		n.path.Store(new(p))
	}
}

// AppendPath appends the memory that a packet of a small room touches here.
func (r *Room) AppendPath(path []prefetch.Memory) []prefetch.Memory {
	st := r.seats[r.home]
	path = append(path, prefetch.Of(r), prefetch.Slice(r.seats), prefetch.Of(st))
	r.mu.Lock()
	defer r.mu.Unlock()
	path = append(path, prefetch.Slice(r.newer.payload[:cap(r.newer.payload)]))
	if r.merging {
		path = append(r.merger.AppendPath(path), prefetch.Of(r.timer))
	}
	if listeners := st.paths[singleFrames].Load(); listeners != nil {
		path = append(path, listeners[:]...)
	}
	return path
}

// listenersPath is the memory that a packet touches for the listeners of one rendition.
type listenersPath [1 + 4*pathListeners]prefetch.Memory

// notePath publishes the listeners' part of the path. The shard calls it after a change of their list.
func (st *seats) notePath(what rendition) {
	list := st.lists[what]
	if what == undecided || len(list) == 0 || len(list) > pathListeners {
		st.paths[what].Store(nil)
		return
	}
	all := new(listenersPath)
	path := append(all[:0], prefetch.Slice(list))
	for _, n := range list {
		path = append(path, prefetch.Part(n, unsafe.Sizeof(outlet{})), prefetch.Of(n.to.Load()))
		if n.sender != nil {
			path = n.sender.AppendPath(path)
		}
	}
	packed(path)
	st.paths[what].Store(all)
}

// fetchMerged prefetches the listeners of merged frames. Most packets do not reach them, so they are not on a speaker's path.
func (r *Room) fetchMerged() {
	if listeners := r.seats[r.home].paths[mergedFrames].Load(); listeners != nil {
		fetch(listeners[:])
	}
}

// findPaths sets the path of each datagram that a speaker sent. Each loop prefetches what the next one reads.
func (s *Server) findPaths(batch []datagram) {
	var sessions [receiveLen]*Session
	s.mu.RLock()
	for i := range batch {
		if n := s.byAddress[batch[i].from.at]; n != nil {
			sessions[i] = n
			prefetch.Fetch(&n.heard)
			prefetch.Fetch(&n.path)
			prefetch.Fetch(&n.mu)
		}
	}
	s.mu.RUnlock()
	for i := range batch {
		if n := sessions[i]; n != nil {
			batch[i].path = n.path.Load()
			prefetch.Fetch(batch[i].path)
		}
	}
}

// fetch prefetches the objects of p, which may be nil.
func (p *path) fetch() {
	if p != nil {
		fetch(p[:])
	}
}

// packed moves the zero values to the end, and returns the objects before them.
func packed(objects []prefetch.Memory) []prefetch.Memory {
	return slices.DeleteFunc(objects, func(m prefetch.Memory) bool { return m == prefetch.Memory{} })
}

// fetch prefetches objects up to the first zero value.
func fetch(objects []prefetch.Memory) {
	for _, m := range objects {
		if m == (prefetch.Memory{}) {
			return
		}
		m.Fetch()
	}
}
