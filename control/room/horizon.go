package room

import (
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

// Limits on the past locks and lifted bans that a room remembers.
const pastLocksMax, unbannedMax = 8, 256

// openings records when the room admitted users whom it had shut out. Its slices and maps are never modified in place.
type openings struct {
	Locks     []lockPeriod                 `json:"locks,omitempty"` // oldest first
	Unbanned  map[rotunda.UserID]time.Time `json:"unbanned,omitempty"`
	Members   map[rotunda.UserID]time.Time `json:"members,omitempty"` // those added after the room's creation
	SignedIn  time.Time                    `json:"signedIn,omitzero"`
	Link      time.Time                    `json:"link,omitzero"`
	Forgotten time.Time                    `json:"forgotten,omitzero"` // the latest opening that did not fit; it applies to all listeners
}

// lockPeriod is a time during which the room was locked.
type lockPeriod struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	Key   string    `json:"key,omitempty"`
}

// Stay is a client's evidence that it was in the room earlier. The zero value is that of a newcomer.
type Stay struct {
	Since, Until time.Time // it was connected to this node during this time
	Pass         string    // see State.Pass
	TokenIssued  time.Time
}

// Horizon returns the time since which a visitor has been allowed to listen without a break. Buffered audio and captions
// from before it must be withheld. If in doubt, it errs towards a later time. The caller checks current bans.
func (s *State) Horizon(now time.Time, v Visitor, stay Stay) time.Time {
	u, staged := v.User, s.onStageSince(now, v.User)
	horizon := instant.Later(instant.Earlier(staged, s.opened.Forgotten), s.opened.Unbanned[u])
	if s.ID.Private() {
		horizon = instant.Later(horizon, instant.Earlier(staged, s.admittedSince(now, v, stay)))
	}
	locks := s.opened.Locks
	if s.Locked() {
		locks = append(slices.Clip(locks), lockPeriod{s.LockedAt, now, s.lockKey})
	}
	for _, l := range locks {
		if staged.After(l.From) && !s.wasInside(u, stay, l) {
			horizon = instant.Later(horizon, instant.Earlier(staged, l.Until))
		}
	}
	return horizon
}

// wasInside reports whether u was in the room when a lock began, and has not been removed since.
func (s *State) wasInside(u rotunda.UserID, stay Stay, l lockPeriod) bool {
	request, asked := s.queue.get(u)
	connected := !stay.Since.IsZero() && !stay.Since.After(l.From) && !stay.Until.Before(l.From)
	return !s.removed.of(u).At.After(l.From) && (connected || sameHash(passOf(l.Key, u), stay.Pass) || asked && !request.At.After(l.From))
}

// onStageSince returns since when u has been on stage or invited to it, or now.
func (s *State) onStageSince(now time.Time, u rotunda.UserID) time.Time {
	if s.awaitsOwner(u) {
		return s.CreatedAt
	}
	if p, ok := s.stage[u]; ok {
		return p.Since
	}
	if i, ok := s.invited[u]; ok && s.expects(u) {
		return i.At
	}
	return now
}

// admittedSince returns since when a private room has accepted the oldest of a visitor's credentials, or now.
func (s *State) admittedSince(now time.Time, v Visitor, stay Stay) time.Time {
	since, u := now, v.User
	retired, known := s.retiredLink(v)
	for _, c := range []struct {
		valid bool
		since time.Time
	}{
		{s.belongsTo(u), time.Time{}},
		{slices.Contains(s.Admission.Members, u), s.opened.Members[u]},
		{v.SignedIn && s.Admission.SignedIn, s.opened.SignedIn},
		{s.accepts(InvitationLink, v.Proof), s.opened.Link},
		{s.accepts(SpeakerLinkKey, v.Proof), s.Link.At},
		{known, retired.Opened},
		{v.Ticket, stay.TokenIssued},
		{v.Ticket && !stay.Since.IsZero(), stay.Since}, // the token may have replaced an older one
	} {
		if c.valid {
			since = instant.Earlier(since, c.since)
		}
	}
	return since
}

// unlock records a lock that has ended.
func (o *openings) unlock(l lockPeriod) {
	o.Locks = append(slices.Clip(o.Locks), l)
	if len(o.Locks) > pastLocksMax {
		o.Forgotten, o.Locks = instant.Later(o.Forgotten, o.Locks[0].Until), o.Locks[1:]
	}
}

// unban records a ban that has been lifted.
func (o *openings) unban(u rotunda.UserID, at time.Time) {
	o.Unbanned = maps.Clone(o.Unbanned)
	put(&o.Unbanned, u, at)
	if len(o.Unbanned) > unbannedMax {
		oldest, _ := first(o.Unbanned, func(_ rotunda.UserID, at time.Time) (int64, bool) { return at.UnixMilli(), true })
		o.Forgotten = instant.Later(o.Forgotten, o.Unbanned[oldest])
		delete(o.Unbanned, oldest)
	}
}

// admit records the credentials that a change of the admission adds.
func (o *openings) admit(was, next Admission, at time.Time) {
	if next.SignedIn && !was.SignedIn {
		o.SignedIn = at
	}
	if next.Link != was.Link {
		o.Link = at
	}
	added := o.Members
	o.Members = nil
	for _, u := range next.Members {
		if !slices.Contains(was.Members, u) {
			put(&o.Members, u, at)
		} else if since, ok := added[u]; ok {
			put(&o.Members, u, since)
		}
	}
}
