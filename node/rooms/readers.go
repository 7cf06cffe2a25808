package rooms

import (
	"sync"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/node/rooms/audience"
)

// inFlight covers audio that was spoken before a client's horizon and reached this node after it.
const inFlight = 500 * time.Millisecond

// readerMin is how long a reader remains after a request, so that even a short one appears in the count and the attendance.
const readerMin = 2 * time.Second

// reader is a client that receives a live room's audio or captions without a media session.
type reader struct {
	user    rotunda.UserID // empty: anonymous
	name    string
	session string // its WHEP session at this node, if it names one
	// counted is set if the reader adds to the listener count. Captions and recordings come from core nodes, so their
	// readers are usually counted at an edge already.
	counted bool
}

// ReadCaptions shows a client in the room until leave is called. It returns the time before which lines must be withheld.
func (rs *Rooms) ReadCaptions(s *room.State, c live.Reader) (horizon time.Time, leave func()) {
	r := rs.hold(s.ID)
	defer rs.release(r)
	return r.horizon(s, c), r.addReader(c, false)
}

// horizon returns the time since which a client has been allowed to listen. Everything that is served from a buffer starts there.
func (r *server) horizon(s *room.State, c live.Reader) time.Time {
	stay := room.Stay{Since: r.audience.Since(c.Claims.User), Until: r.cfg.Mesh.Now()}
	if stay.Since.IsZero() {
		r.mu.Lock()
		stay = r.absent.sessions[c.Session]
		r.mu.Unlock()
	}
	stay.Pass = c.Pass
	return r.cfg.Access.Horizon(s, c.Holder, stay)
}

// audioHorizon is like horizon, for the times at which packets arrived by this node's clock.
func (r *server) audioHorizon(s *room.State, c live.Reader) time.Time {
	return r.cfg.Mesh.Local(r.horizon(s, c)).Add(inFlight)
}

// addReader adds a client to the room's list of listeners and its attendance, until leave is called.
func (r *server) addReader(c live.Reader, counted bool) (leave func()) {
	if !counted && (c.Claims.User == "" || c.Claims.Caption || c.Claims.Administers(r.id)) {
		return func() {}
	}
	one := &reader{c.Claims.User, c.Claims.Name, c.Session, counted}
	release, removeBot := r.Retain(), r.audience.AddIfBot(c.Claims.Bot, one.user, one.name)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.readers == nil {
		r.readers = map[*reader]struct{}{}
	}
	r.readers[one] = struct{}{}
	r.audience.SessionsChanged()
	return sync.OnceFunc(func() {
		r.mu.Lock()
		delete(r.readers, one)
		r.mu.Unlock()
		r.audience.SessionsChanged()
		removeBot()
		release()
	})
}

// addDownloader is like addReader for a client that has fetched a file. It stays until the file has played or it loses access.
func (r *server) addDownloader(s *room.State, c live.Reader, counted bool, length time.Duration) error {
	lease, err := r.cfg.Access.Open(s, access.Request{Holder: c.Holder, Transport: access.Rewind, Until: r.cfg.Mesh.Now().Add(length + readerMin)})
	if err == nil {
		leave := r.addReader(c, counted)
		lease.Bind(func(access.Loss) { leave() })
	}
	return err
}

// copyReaders returns the readers for the audience. The caller holds r.mu.
func (r *server) copyReaders() (all []audience.Reader) {
	for one := range r.readers {
		_, plays := r.whepSessions[one.session]
		all = append(all, audience.Reader{User: one.user, Name: one.name, Counted: one.counted && (one.user != "" || !plays)})
	}
	return all
}
