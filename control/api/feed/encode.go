package feed

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

// sharedMax is how many encoded changes of a room are kept for its readers, and how far behind the foremost of them a
// reader may fall before it is cut: it resumes, with Last-Event-ID or a snapshot, when it comes back.
const sharedMax = 256

// feeds encodes each change once for all readers of a room on this node, whatever their number. It keeps a room only
// while it has readers.
type feeds struct {
	mu     sync.Mutex // guards byRoom and the users of each feed
	byRoom map[rotunda.RoomID]*feed
}

// feed is what the readers of one room share. Encoded messages are never changed.
type feed struct {
	brief bool // for those who take changes of what is counted: room.Reader
	users int  // guarded by feeds.mu

	mu       sync.Mutex // guards the rest
	newest   uint64     // highest sequence number asked for
	messages map[uint64]*sharedChange
	views    [2]lastView // by audience

	// The following messages are all for one state. One sequence number may have several states while offline decisions wait for the log.
	snapshots, personal messagesOfState
}

// The groups of readers who see the same.
const (
	listeners = iota
	moderators
)

// sharedChange holds a change for each group that has asked for it.
type sharedChange [2]struct {
	patch   map[string]any // nil until it is encoded
	message []byte
}

// messagesOfState holds the messages about one state, by reader.
type messagesOfState struct {
	state    *room.State
	byReader map[rotunda.UserID][]byte
}

// get returns a reader's message about the state s. It calls encode unless it has one.
func (m *messagesOfState) get(s *room.State, reader rotunda.UserID, encode func() ([]byte, error)) (b []byte, err error) {
	if m.state != s {
		*m = messagesOfState{s, map[rotunda.UserID][]byte{}}
	}
	b, ok := m.byReader[reader]
	if !ok {
		if b, err = encode(); err == nil {
			m.byReader[reader] = b
		}
	}
	return b, err
}

func newFeed(brief bool) *feed { return &feed{brief: brief, messages: map[uint64]*sharedChange{}} }

// use returns the room's feed. Who uses a feed leaves it.
func (fs *feeds) use(id rotunda.RoomID) *feed {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.byRoom[id]
	if f == nil {
		f = newFeed(false)
		fs.byRoom[id] = f
	}
	f.users++
	return f
}

func (fs *feeds) leave(id rotunda.RoomID, f *feed) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if f.users--; f.users == 0 {
		delete(fs.byRoom, id)
	}
}

// Personal reports whether u sees anything of the room that the public does not, apart from their request to speak.
func Personal(s *room.State, u rotunda.UserID) bool {
	if s == nil || u == "" {
		return false
	}
	if s.Moderates(u) || s.Warned(u).Count > 0 {
		return true
	}
	if removal, _ := s.Removed(u); removal.Reason != "" || removal.Ban {
		return true
	}
	return s.Proposes(u) || s.IsInvited(u) || s.SeesAs(u) != "" || s.ListenerExempt(u)
}

// own reports whether c shows u a request of their own that the shared message leaves out.
func (f *feed) own(c control.Change, u rotunda.UserID) bool {
	if u == "" {
		return false
	}
	is, waiting := c.State.HasRequested(u), c.State.Waiting()
	if c.Event.Body == nil {
		return is && (f.brief || waiting > room.ListedMax)
	}
	if c.Before.HasRequested(u) == is {
		return false
	}
	return f.brief && waiting > 0 || !f.brief && max(waiting, c.Before.Waiting()) > room.ListedMax
}

// told reports whether e says something to u that the shared message leaves out: why something was done to them.
func told(e room.ViewEvent, u rotunda.UserID) bool {
	return u != "" && e.Reason != "" && (u == e.User || u == e.By)
}

// message returns c as it is sent to a reader, who is empty if anonymous. It is empty if c shows the reader nothing. behind reports that
// other readers are more than sharedMax changes ahead.
func (f *feed) message(c control.Change, reader rotunda.UserID) (b []byte, behind bool, err error) {
	to, as := room.Reader{User: reader, Brief: f.brief}, c.State.SeesAs(reader)
	if c.Event.Body == nil && as == "" && (Personal(c.State, reader) || f.own(c, reader)) {
		b, err = encodeSnapshot(c.State, to)
		return b, false, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.newest = max(f.newest, c.State.Seq)
	switch {
	case c.Event.Body == nil:
		b, err = f.snapshots.get(c.State, as, func() ([]byte, error) { return encodeSnapshot(c.State, room.Reader{User: as, Brief: f.brief}) })
	case f.messages[c.State.Seq] == nil && f.newest-c.State.Seq > sharedMax:
		behind = true
	case as != c.Before.SeesAs(reader) || as != "" && as != room.ManagerReader:
		b, err = f.personal.get(c.State, reader, func() ([]byte, error) {
			patch, seen, err := new(lastView).patch(c, to)
			return encodeStep(c, to, patch, seen, err)
		})
	default:
		b, err = f.sharedMessage(c, to, as)
	}
	return b, behind, err
}

// sharedMessage returns the message of the group that sees the room as the reader as. If c concerns a listener, it adds their own part.
// The caller holds f.mu.
func (f *feed) sharedMessage(c control.Change, to room.Reader, as rotunda.UserID) ([]byte, error) {
	group := listeners
	if as != "" {
		group = moderators
	}
	shared := &f.change(c.State.Seq)[group]
	if shared.patch == nil {
		all := room.Reader{User: as, Brief: f.brief}
		patch, seen, err := f.views[group].patch(c, all)
		if shared.message, err = encodeStep(c, all, patch, seen, err); err != nil {
			return nil, err
		}
		shared.patch = patch
	}
	u := to.User
	if group == moderators || u == "" || u != c.Event.User() && u != c.Event.By && !f.own(c, u) && !c.State.OwnChanged(c.Before, u) {
		return shared.message, nil
	}
	return f.personal.get(c.State, u, func() ([]byte, error) {
		patch, err := withOwn(shared.patch, c.Before.ViewOwn(to), c.State.ViewOwn(to))
		return encodeStep(c, to, patch, true, err)
	})
}

// change returns the place for the messages of a change, and forgets the oldest ones. The caller holds f.mu.
func (f *feed) change(seq uint64) *sharedChange {
	if f.messages[seq] == nil {
		if len(f.messages) >= sharedMax {
			maps.DeleteFunc(f.messages, func(old uint64, _ *sharedChange) bool { return f.newest-old >= sharedMax })
		}
		f.messages[seq] = new(sharedChange)
	}
	return f.messages[seq]
}

// ChangeBody is the data of a change in the stream.
type ChangeBody struct {
	Seq  uint64         `json:"seq" doc:"The room's sequence number after this event."`
	Type room.EventType `json:"type" doc:"The event type."`
	At   time.Time      `json:"at" doc:"The time of the event."`
	By   rotunda.UserID `json:"by,omitempty" doc:"The user who acted. Omitted for actions by the mesh itself."`
	User rotunda.UserID `json:"user,omitempty" doc:"To whom."`

	Reason string `json:"reason,omitempty" doc:"The reason."`
	Count  int    `json:"count,omitempty" doc:"The number of the warning, or the number of denied requests."`
	Joined int    `json:"joined,omitempty" doc:"The number of users who joined since the previous refresh."`

	Patch map[string]any `json:"patch" doc:"The JSON merge patch (RFC 7396) to apply to the room."`
}

// lastView holds a reader's view after one change, which is usually the view before the next.
type lastView struct {
	state *room.State
	view  room.View
}

// patch returns the patch of a change for a reader, who must be the same in all calls. seen is false if the reader sees only another
// length of the queue.
func (l *lastView) patch(c control.Change, to room.Reader) (patch map[string]any, seen bool, err error) {
	if c.Event.ChangesOnlyQueue() { // thousands may come at once, so the rest of the room is not compared
		was, is, seen := c.Before.QueueStep(c.Event, c.State, to)
		was.Requests, is.Requests = differing(was.Requests, is.Requests)
		patch, err = diff(was, is)
		return patch, seen, err
	}
	before := l.view
	if l.state != c.Before {
		before = c.Before.ViewAs(to)
	}
	l.state, l.view = c.State, c.State.ViewAs(to)
	patch, err = diffViews(before, l.view)
	return patch, true, err
}

// encodeStep returns the message of a change, given the results of lastView.patch. Readers in brief mode get the length of the queue from
// group.sendQueue instead.
func encodeStep(c control.Change, to room.Reader, patch map[string]any, seen bool, err error) ([]byte, error) {
	if err != nil || to.Brief && !seen {
		return nil, err
	}
	if to.Brief {
		patch = maps.Clone(patch)
		delete(patch, "queue")
		if c.State.Waiting() == 0 && c.Before.Waiting() > 0 {
			patch["requests"] = nil // this also removes the requests that only their owners see
		}
	}
	return encodeChange(c.Event.For(c.State, to.User), patch)
}

func encodeChange(e room.ViewEvent, patch map[string]any) ([]byte, error) {
	b, err := json.Marshal(changeOf(e, patch))
	if err != nil {
		return nil, fmt.Errorf("encode a change: %v", err)
	}
	return encodeEvent(string(e.Type), e.Seq, b), nil
}

func changeOf(e room.ViewEvent, patch map[string]any) ChangeBody {
	return ChangeBody{Seq: e.Seq, Type: e.Type, At: e.At, By: e.By, User: e.User, Reason: e.Reason, Count: e.Count, Joined: e.Joined, Patch: patch}
}

func encodeSnapshot(s *room.State, to room.Reader) ([]byte, error) {
	b, err := json.Marshal(s.ViewAs(to))
	if err != nil {
		return nil, fmt.Errorf("encode a snapshot: %v", err)
	}
	return encodeEvent("snapshot", s.Seq, b), nil
}

// ToldBody is why something was done to its reader without the log; the snapshot that comes next says that it was.
type ToldBody struct {
	Type   room.EventType `json:"type" doc:"The action that was taken."`
	At     time.Time      `json:"at" doc:"The time of the event."`
	By     rotunda.UserID `json:"by,omitempty" doc:"The user who acted."`
	User   rotunda.UserID `json:"user" doc:"The affected user, who is the recipient of this event."`
	Reason string         `json:"reason" doc:"The reason."`
}

// encodeReasons are the events that tell u why, of decisions that are not in the log. They have no id: they have no place in it.
func encodeReasons(facts []room.Event, u rotunda.UserID) (b []byte, err error) {
	for _, fact := range facts {
		e := fact.View()
		if u != e.User || !told(e, u) {
			continue
		}
		data, err := json.Marshal(ToldBody{Type: e.Type, At: e.At, By: e.By, User: e.User, Reason: e.Reason})
		if err != nil {
			return nil, fmt.Errorf("encode a reason: %v", err)
		}
		b = fmt.Appendf(b, "event: reason\ndata: %s\n\n", data)
	}
	return b, nil
}

// encodeStay is the event stay, without an id: it has no place in the log.
func encodeStay(pass string) []byte {
	return fmt.Appendf(nil, "event: stay\ndata: {\"pass\":%q}\n\n", pass)
}

// encodeEvent is one event as text/event-stream has it (HTML standard §9.2.6). data is JSON, which has no line breaks.
func encodeEvent(name string, seq uint64, data []byte) []byte {
	return eventWith(name, strconv.FormatUint(seq, 10), data)
}

func eventWith(name, id string, data []byte) []byte {
	for i := range len(name) {
		if c := name[i]; !(c >= 'a' && c <= 'z' || c == '_') { // of a newer version's log: no name may break the line
			name = "change"
			break
		}
	}
	b := make([]byte, 0, len(name)+len(data)+48)
	b = append(b, "event: "...)
	b = append(b, name...)
	b = append(b, "\nid: "...)
	b = append(b, id...)
	b = append(b, "\ndata: "...)
	b = append(b, data...)
	return append(b, "\n\n"...)
}

// encodeAside is an event that is in no log, as text/event-stream has it: without an id, so that it does not move the reader's
// place (HTML standard §9.2.6).
func encodeAside(event string, data json.RawMessage) []byte {
	b := make([]byte, 0, len(data)+40)
	b = append(b, "event: "+event+"\ndata: "...)
	for _, c := range data {
		if c != '\n' && c != '\r' { // JSON has them between tokens only
			b = append(b, c)
		}
	}
	return append(b, "\n\n"...)
}
