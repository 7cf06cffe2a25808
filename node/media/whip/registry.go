package whip

import (
	"cmp"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
)

// entry is one session and whose it is.
type entry struct {
	session Session
	user    rotunda.UserID // empty for an anonymous listener; guarded by registry.mu
	room    rotunda.RoomID
	kind    Kind
	tag     string // entity tag of its ICE session; guarded by registry.mu
	ufrag   string // the client's ICE username fragment; guarded by registry.mu
	why     string // it has ended; "": nobody said
}

func (e *entry) ended() bool { return e.session == nil }

// end closes the session. It returns the node's reason if the node has ended it first.
func (e *entry) end() (why string) {
	if e.ended() {
		return e.why
	}
	why = e.session.Why()
	e.session.Close()
	return why
}

// endedMax is how many sessions that have ended are remembered: of a full node that everybody leaves at once.
const endedMax = 8192

// registry knows the open sessions by id, and those that ended last. The zero value is empty. A session that is done is ended.
type registry struct {
	mu    sync.Mutex // guards the rest, and the tags
	open  map[string]*entry
	ended *simplelru.LRU[string, *entry] // without their sessions
}

// add enters a session, which leaves when it has ended.
func (r *registry) add(e *entry) {
	id := e.session.ID()
	r.mu.Lock()
	if r.open == nil {
		r.open = map[string]*entry{}
		r.ended, _ = simplelru.NewLRU[string, *entry](endedMax, nil) // fails only if the size is not positive
	}
	r.open[id] = e
	r.mu.Unlock()
	e.session.AfterDone(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.open, id)
		r.ended.Add(id, &entry{user: e.user, room: e.room, kind: e.kind, why: e.session.Why()})
	})
}

func (r *registry) tag(e *entry) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return e.tag
}

func (r *registry) ufrag(e *entry) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return e.ufrag
}

// retag records an ICE restart with the client's new username fragment, and returns the new entity tag.
func (r *registry) retag(e *entry, ufrag string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.tag, e.ufrag = newTag(), ufrag
	return e.tag
}

// adopt makes user the owner of an anonymous session. It reports whether the session belongs to user.
func (r *registry) adopt(e *entry, user rotunda.UserID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.user = cmp.Or(e.user, user)
	return e.user == user
}

// find returns the session of that id, open or ended, if it has that address and is anonymous or belongs to user. One lock covers both tables,
// because a session can move between them at any time.
func (r *registry) find(id string, room rotunda.RoomID, kind Kind, user rotunda.UserID) (*entry, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.open[id]
	if e == nil && r.ended != nil {
		e, _ = r.ended.Peek(id)
	}
	switch {
	case e == nil || e.room != room || e.kind != kind:
		return nil, ErrUnknown
	case e.user == "" || e.user == user:
		return e, nil
	case e.ended():
		return nil, ErrUnknown
	}
	return nil, errForeign
}
