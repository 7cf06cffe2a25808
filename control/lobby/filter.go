package lobby

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// EndedFor is how long an ended room is listed, unless it has a public replay.
const EndedFor = 7 * 24 * time.Hour

// Filter narrows a query. The zero value omits no rooms.
type Filter struct {
	Replay *bool            // only rooms that have a public replay, or only rooms that have none
	Hosts  []rotunda.UserID // only rooms of these hosts; a public replay belongs to its publisher
	Mine   bool             // only rooms that the caller hosts, or whose recording the caller owns

	OnStage bool // Hosts also selects the live rooms in which those users are on stage
}

// Where returns the query with the filter f.
func (q Query) Where(f Filter) Query {
	q.filter = f
	return q
}

// At returns the query as of the time now, for a mesh with the given retention of recordings. Without it, nothing
// expires.
func (q Query) At(now time.Time, retention room.Retention) Query {
	q.listedSince, q.now, q.retention = now.Add(-EndedFor), now, retention
	return q
}

// Summary returns the room as a list shows it. It does not mention a recording that has expired.
func (q Query) Summary(e *Entry) room.Summary {
	s := e.Summary
	if e.RecordingExpired(q.now, q.retention) {
		s.Replay, s.Recorded, s.Kept = false, false, room.Keeping{}
	}
	if c := q.caller; !c.Operator && c.Room != e.ID && !c.owns(e) { // a ban can name the author of an anonymous question
		s.Barred = nil
	}
	return s
}

func (e *Entry) endedBefore(t time.Time) bool { return e.EndedAt != nil && e.EndedAt.Before(t) }

func (q Query) hasReplay(e *Entry) bool { return e.Replay && !e.RecordingExpired(q.now, q.retention) }

// visible reports whether the caller may see the room in a list.
func (q Query) visible(e *Entry) bool {
	switch c := q.caller; {
	case c.Operator || c.Room == e.ID || c.owns(e) || q.byBackend():
		return true
	case q.hasReplay(e):
		return e.Visibility == "" // publishing a recording overrides the lock, but not the visibility
	case e.Recorded && e.endedBefore(q.listedSince):
		return false // the directory keeps the room only for its owner
	}
	return e.Listed()
}

// byBackend reports whether a backend looks rooms up by their external ID. The log does not say which backend has created a room.
func (q Query) byBackend() bool { return q.caller.Backend && q.caller.Room == "" && q.external != "" }

// owns reports whether the room is one of the caller's own. The owner of a private room's recording may no longer be
// admitted to that room.
func (c Caller) owns(e *Entry) bool {
	if e.Show != "" {
		return c.Room == "" && (slices.Contains(c.Shows, e.Show) || c.User == e.Host && e.State != room.Ended)
	}
	return c.Room == "" && c.User != "" && (c.User == e.Host || c.User == e.Creator || c.User == e.RecordingOwner && !e.ID.Private())
}

func (q Query) passesFilter(e *Entry) bool {
	f := q.filter
	switch {
	case f.Replay != nil && (e.Cancelled || *f.Replay != q.hasReplay(e)):
		return false
	case f.Mine && (!q.caller.owns(e) || e.erased()):
		return false
	}
	return len(f.Hosts) == 0 || slices.Contains(f.Hosts, cmp.Or(e.Publisher, e.ShowOrHost())) || f.OnStage && slices.ContainsFunc(f.Hosts, e.hasSpeaker)
}

func (e *Entry) hasSpeaker(u rotunda.UserID) bool {
	return e.State == room.Live && e.Host == u || slices.Contains(e.MoreSpeakers, u) ||
		slices.ContainsFunc(e.Faces, func(f room.Face) bool { return f.User == u })
}

// erased reports whether the room was erased. Every other room has a title.
func (e *Entry) erased() bool { return e.Title == "" }

// agenda is the pseudo-phase of an index that [Index.Agenda] returns.
const agenda room.Phase = "agenda"

// Agenda returns an index of the rooms that match q, in this order: live rooms, scheduled rooms soonest first, and ended
// rooms newest first. Unless q asks for the caller's own rooms, it includes an ended room only if it has a public replay.
// Agenda sorts the matches on every call, so q should select few rooms.
func (s *Index) Agenda(q Query) *Index {
	var rooms []*Entry
	for _, e := range s.entries {
		if q.matches(e) && q.inAgenda(e) {
			rooms = append(rooms, e)
		}
	}
	return NewIndex(agenda, rooms)
}

func (q Query) inAgenda(e *Entry) bool {
	return e.State != room.Ended || q.filter.Mine || q.hasReplay(e)
}

// agendaSpan separates the ranks of the phases in an agenda. In milliseconds, it is more than twice any time up to the year 9999.
const agendaSpan = 1 << 50

// agendaKey returns the room's sort key in an agenda.
func (e *Entry) agendaKey() SortKey {
	key := e.sortKey(e.State)
	key.Rank += agendaSpan * int64(slices.Index([]room.Phase{room.Live, room.Scheduled, room.Ended}, e.State))
	return key
}
