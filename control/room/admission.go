package room

import (
	"cmp"
	"crypto/subtle"
	"fmt"
	"slices"
	"time"

	"rotunda"
)

// Visibility determines who can find a room and who can enter it.
type Visibility string

// The kinds of visibility.
const (
	Public   Visibility = "public"   // listed, and open to everyone
	Unlisted Visibility = "unlisted" // open to everyone who has its link
	Private  Visibility = "private"  // open only to users that its Admission allows; hidden from all others
)

// MembersMax is the maximum length of a private room's member list. Larger audiences use tokens for the room, sign-in
// or the invitation link.
const MembersMax = 200

// Admission holds a room's visibility and, for a private room, who may enter. It is zero for a room that has always been public.
type Admission struct {
	Unlisted bool             `json:"unlisted,omitempty"`
	Creator  rotunda.UserID   `json:"creator,omitempty"`              // keeps access after transferring the room to another host
	SignedIn bool             `json:"signedIn,omitempty"`             // everyone who is not a guest may enter
	Members  []rotunda.UserID `json:"members,omitempty"`              // sorted; never changed in place
	Link     string           `json:"link,omitempty" series:"partly"` // hash of the invitation link's key; empty: there is no link

	WasPublic bool `json:"wasPublic,omitempty"` // the room or its series was listed before it became unlisted

	// The following lists have the oldest entry first, and are never changed in place.
	Retired  []RetiredLink    `json:"retired,omitempty" series:"partly"`
	Excluded []rotunda.UserID `json:"excluded,omitempty" series:"-"` // banned from a later occurrence, so Retired does not admit them
	Revoked  []string         `json:"revoked,omitempty" series:"-"`  // hashes of the links that end in all occurrences; see FollowLinks
}

func (a Admission) equal(o Admission) bool {
	return a.Unlisted == o.Unlisted && a.SignedIn == o.SignedIn && a.Link == o.Link && slices.Equal(a.Members, o.Members) &&
		slices.EqualFunc(a.Retired, o.Retired, RetiredLink.equal) && slices.Equal(a.Excluded, o.Excluded)
}

// SetAdmission changes who can find and enter a room. Nil fields stay as they are.
type SetAdmission struct {
	Visibility *Visibility
	SignedIn   *bool
	Members    *[]rotunda.UserID
	Key        *string // key of a new invitation link, which replaces the old one; empty revokes the link
}

// Name implements Command.
func (SetAdmission) Name() string                         { return "admission" }
func (SetAdmission) subject(*State, Actor) rotunda.UserID { return "" }

// Visitor holds the credentials that a request presents.
type Visitor struct {
	User     rotunda.UserID // empty: no token
	SignedIn bool           // the user is not a guest
	Ticket   bool           // the token names this room or is an operator token
	Proof    string         // the KeyProof of the key of an invitation link or the speaker link
	// Team is set if the user is on the team of the room's show. Left is when they left it, which has ended what they had as a member.
	Team bool
	Left time.Time
	// Uninvited is set if the user's pending invitation must not admit them, because its issuer is banned.
	Uninvited bool
	// Inspecting is set for an operator who listens in through the operator API. The room's lock does not apply to them.
	Inspecting bool
}

// Visibility returns the room's visibility.
func (s *State) Visibility() Visibility {
	switch {
	case s.ID.Private():
		return Private
	case s.Admission.Unlisted:
		return Unlisted
	}
	return Public
}

// Admits reports whether a visitor may access the room. Bans and locks are checked separately, by Admitted.
//
// Besides the users that its Admission allows, a private room admits its show's team, users who are on stage or invited to it, and the
// owners of its recording and its attendance report. After the room has ended, it also admits the recorded speakers.
func (s *State) Admits(v Visitor) bool {
	a, u := s.Admission, v.User
	if !s.ID.Private() || v.Ticket || v.Team || v.SignedIn && a.SignedIn || s.accepts(InvitationLink, v.Proof) || s.accepts(SpeakerLinkKey, v.Proof) {
		return true
	}
	if _, ok := s.retiredLink(v); ok {
		return true
	}
	_, member := slices.BinarySearch(a.Members, u)
	recorded := s.Phase == Ended && s.HasConsented(u) && s.SSRC(u) != 0 // any listener can consent, so check that the user also had an audio track
	if !v.Left.IsZero() && (s.SeatedBefore(u, v.Left) || !s.Role(u).OnStage() && !s.expects(u) && !s.agreed[u].At.After(v.Left)) {
		return member
	}
	return u != "" && (member || s.belongsTo(u) || s.Role(u).OnStage() || s.expects(u) && !(v.Uninvited && s.Interprets(u) == "") || recorded)
}

// belongsTo reports whether u created or owns the room, or owns its recording or its attendance report.
func (s *State) belongsTo(u rotunda.UserID) bool {
	return u != "" && (u == s.Admission.Creator || u == s.Recording.Owner || u == s.Attendance.Owner || s.awaitsOwner(u))
}

// KeyProof returns the hash by which the log knows a key, or "" for an empty key.
func KeyProof(key string) string {
	if key == "" {
		return ""
	}
	return proof(key)
}

// sameHash reports whether two hashes are equal and not empty.
func sameHash(a, b string) bool {
	return a != "" && subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1
}

func (c SetAdmission) decide(d *draft) error {
	next, err := c.applied(d.State, d.actor.User)
	if err == nil && !next.equal(d.Admission) {
		if d.Phase != Ended || d.actor.System || d.actor.ActsFor(cmp.Or(d.Show, d.Admission.Creator)) { // a former co-host must not close later rooms
			d.noteRevoked(&next)
		}
		d.emit(EventAdmission{Admission: next})
	}
	return err
}

// applied returns the room's admission after the change.
func (c SetAdmission) applied(s *State, by rotunda.UserID) (Admission, error) {
	a, visibility := s.Admission, s.Visibility()
	replace(&visibility, c.Visibility)
	replace(&a.SignedIn, c.SignedIn)
	replace(&a.Members, c.Members)
	switch {
	case !slices.Contains([]Visibility{Public, Unlisted, Private}, visibility):
		return a, fmt.Errorf("visibility: %w: must be public, unlisted or private", ErrInvalid)
	case (visibility == Private) != s.ID.Private():
		return a, fmt.Errorf("visibility: cannot change to or from private after creation; lock this room, or create a new one: %w", ErrConflict)
	case visibility != Private && (a.SignedIn || len(a.Members) > 0 || c.Key != nil && *c.Key != ""):
		return a, fmt.Errorf("signedIn, members and key: %w: allowed only for a private room", ErrInvalid)
	case len(a.Members) > MembersMax:
		return a, fmt.Errorf("members: %w: at most %d; use tokens for the room or the invitation link for more", ErrInvalid, MembersMax)
	}
	for _, u := range a.Members {
		if err := u.Valid(); err != nil {
			return a, fmt.Errorf("members: %w: %v", ErrInvalid, err)
		}
	}
	a.WasPublic = visibility == Unlisted && (a.WasPublic || s.Seq > 0 && !a.Unlisted)
	a.Unlisted, a.Members = visibility == Unlisted, slices.Compact(slices.Sorted(slices.Values(a.Members)))
	if a.Creator == "" && visibility != Public {
		a.Creator = by
	}
	if c.Key != nil {
		if *c.Key != "" && (len(*c.Key) < LinkKeyMin || len(*c.Key) > LinkKeyMax) {
			return a, fmt.Errorf("key: %w: must be %d to %d characters long", ErrInvalid, LinkKeyMin, LinkKeyMax)
		}
		a.setLink(KeyProof(*c.Key))
	}
	return a, nil
}

func init() {
	declare[EventAdmission]("admission_changed", public|urgent)
}

// EventAdmission replaces the room's admission. A node gives the reason RoleEnded, ReasonBan or ReasonSeries.
type EventAdmission struct {
	cause
	scope
	Admission Admission `json:"admission"`
	Entrants  Entrants  `json:"entrants,omitempty"` // added to those of the room
}

func (e *EventAdmission) prepare(d *draft) { e.Confined = d.confined() }

func (e EventAdmission) apply(s *State, h Header) {
	merge := func(own *OwnerSettings) { own.mergeAdmission(s.Admission, e.Admission, s.Series.Repeat.Host) }
	s.trackOwnerSettings(h.By, e.Confined || e.Reason == RoleEnded, merge)
	s.trackIssue(h, InvitationLink, e.Admission.Link, e.Reason)
	if s.Phase != Scheduled { // otherwise there is no audio to withhold yet
		s.opened.admit(s.Admission, e.Admission, h.At)
	}
	s.dropEntrants(s.Admission.linksEndedBy(e.Admission)...)
	s.addEntrants(e.Entrants)
	s.Admission = e.Admission
}

// ViewAdmission is the API representation of who may enter a private room.
type ViewAdmission struct {
	SignedIn bool             `json:"signedIn" doc:"Whether every signed-in user may enter." example:"false"`
	Members  []rotunda.UserID `json:"members" nullable:"false" doc:"The users who may enter." example:"[\"ada\"]"`
	Link     string           `json:"link" doc:"The SHA-256 of the invitation link's key, in base64url. Empty if there is no link." example:""`
	Retired  bool             `json:"retired,omitempty" doc:"Whether a link that a ban has ended still admits the users who had entered with it." example:"true"`
}

// viewAdmission adds the visibility to v. For the host and co-hosts of a private room, it also adds who may enter.
func (s *State) viewAdmission(v *View, u rotunda.UserID) {
	v.Visibility, v.WasPublic = s.Visibility(), s.Admission.WasPublic
	if a := s.Admission; s.ID.Private() && s.Moderates(u) {
		v.Admission = &ViewAdmission{SignedIn: a.SignedIn, Members: append([]rotunda.UserID{}, a.Members...), Link: a.Link, Retired: len(a.Retired) > 0}
	}
}

// Listed reports whether the room appears in public lists. An ended room does not if it was locked, or if its ID gives access
// to a recording that is not published.
func (s *Summary) Listed() bool {
	return s.Visibility == "" && !(s.Locked && s.State == Ended) && (!s.Recorded || s.Replay || s.RecordingPrivate)
}
