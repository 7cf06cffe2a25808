package feed

import (
	"encoding/json"
	"fmt"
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
	messages map[uint64][]byte
	state    *room.State    // the state whose view is tree
	tree     map[string]any // as generic JSON
	snapshot []byte         // of whole, encoded
	whole    *room.State    // one number of the log may show as several, while decisions wait for it
}

func newFeed(brief bool) *feed { return &feed{brief: brief, messages: map[uint64][]byte{}} }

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

// Personal reports whether u sees anything of the room that others do not: then the shared messages are not for them.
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
	return s.Proposes(u) || s.IsInvited(u)
}

// own reports whether c shows u a request of their own that the shared message leaves out.
func (f *feed) own(c control.Change, u rotunda.UserID) bool {
	if u == "" {
		return false
	}
	is, waiting := c.State.HasRequested(u), c.State.Waiting()
	if c.Event.Type == "" {
		return is && (f.brief || waiting > room.ListedMax)
	}
	if c.Before.HasRequested(u) == is {
		return false
	}
	return f.brief && waiting > 0 || !f.brief && max(waiting, c.Before.Waiting()) > room.ListedMax
}

// told reports whether e says something to u that the shared message leaves out: why something was done to them.
func told(e room.Event, u rotunda.UserID) bool {
	return u != "" && e.Reason != "" && (u == e.User || u == e.By)
}

// message is c as it goes over the wire to reader (empty: somebody of whom nothing is known); empty where c says nothing to
// them. behind says that other readers are more than sharedMax further.
func (f *feed) message(c control.Change, reader rotunda.UserID) (b []byte, behind bool, err error) {
	if Personal(c.State, reader) || Personal(c.Before, reader) || told(c.Event, reader) || f.own(c, reader) {
		b, err = encodeFor(c, room.Reader{User: reader, Brief: f.brief})
		return b, false, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	seq := c.State.Seq
	f.newest = max(f.newest, seq)
	if c.Event.Type == "" {
		if f.snapshot == nil || f.whole != c.State {
			if f.snapshot, err = encodeSnapshot(c.State, room.Reader{Brief: f.brief}); err != nil {
				return nil, false, err
			}
			f.whole = c.State
		}
		return f.snapshot, false, nil
	}
	if b, ok := f.messages[seq]; ok {
		return b, false, nil
	}
	if f.newest-seq > sharedMax {
		return nil, true, nil
	}
	if b, err = f.encode(c); err != nil {
		return nil, false, err
	}
	f.messages[seq] = b
	if len(f.messages) > sharedMax {
		for seq := range f.messages {
			if f.newest-seq >= sharedMax {
				delete(f.messages, seq)
			}
		}
	}
	return b, false, nil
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

// encode makes the message of a change. f.mu is held.
func (f *feed) encode(c control.Change) ([]byte, error) {
	to := room.Reader{Brief: f.brief}
	if c.Event.ChangesOnlyQueue() {
		return encodeLine(c, to)
	}
	before := f.tree
	if f.state != c.Before { // mostly the change before this one was encoded last
		var err error
		if before, err = tree(c.Before.ViewAs(to)); err != nil {
			return nil, err
		}
	}
	after, err := tree(c.State.ViewAs(to))
	if err != nil {
		return nil, err
	}
	f.state, f.tree = c.State, after
	return encodeStep(c, to, before, after)
}

// encodeFor makes a message that is for one reader only.
func encodeFor(c control.Change, to room.Reader) ([]byte, error) {
	switch {
	case c.Event.Type == "":
		return encodeSnapshot(c.State, to)
	case c.Event.ChangesOnlyQueue():
		return encodeLine(c, to)
	}
	before, err := tree(c.Before.ViewAs(to))
	if err != nil {
		return nil, err
	}
	after, err := tree(c.State.ViewAs(to))
	if err != nil {
		return nil, err
	}
	return encodeStep(c, to, before, after)
}

// encodeLine makes the message of a change that only the queue shows. Thousands may come at once, so the rest of the room is left alone.
func encodeLine(c control.Change, to room.Reader) ([]byte, error) {
	was, is, seen := c.Before.QueueStep(c.Event, c.State, to)
	if to.Brief && !seen {
		return []byte{}, nil
	}
	before, err := tree(was)
	if err != nil {
		return nil, err
	}
	after, err := tree(is)
	if err != nil {
		return nil, err
	}
	return encodeStep(c, to, before, after)
}

// encodeStep makes the message of a change from two views. Who reads in brief is told the counts now and then (group.sendQueue).
func encodeStep(c control.Change, to room.Reader, before, after map[string]any) ([]byte, error) {
	patch := mergeDiff(before, after)
	if to.Brief {
		delete(patch, "queue")
		if c.State.Waiting() == 0 && c.Before.Waiting() > 0 {
			patch["requests"] = nil // everybody's, also those that only their owners see
		}
	}
	return encodeChange(c.Event.For(c.State, to.User), patch)
}

func encodeChange(e room.Event, patch map[string]any) ([]byte, error) {
	b, err := json.Marshal(changeOf(e, patch))
	if err != nil {
		return nil, fmt.Errorf("encode a change: %v", err)
	}
	return encodeEvent(string(e.Type), e.Seq, b), nil
}

func changeOf(e room.Event, patch map[string]any) ChangeBody {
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
	for _, e := range facts {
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
