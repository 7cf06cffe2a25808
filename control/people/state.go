package people

import (
	"maps"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/report"
)

// FactType says what a Fact is.
type FactType string

// The facts. A node may meet others, written by a newer version; it passes them over.
const (
	FactProfile     FactType = "profile"      // User, Profile, whole
	FactForgotten   FactType = "forgotten"    // User's profile is no more
	FactReported    FactType = "reported"     // Report
	FactAnswered    FactType = "answered"     // Token = report's id, Reason = the answer, By
	FactRevoked     FactType = "revoked"      // Token = jti, Until (zero: for ever)
	FactSignedOut   FactType = "signed_out"   // User: tokens issued up to At are no longer good
	FactBanned      FactType = "banned"       // User, Reason, By
	FactUnbanned    FactType = "unbanned"     // User
	FactHostBans    FactType = "host_bans"    // Room, Seq: see Store.NoteHostBans
	FactMoved       FactType = "moved"        // the profiles of Users, the SignOuts and the Reports are only rows now
	FactErased      FactType = "erased"       // Room: see Store.NoteErased
	FactNodeRevoked FactType = "node_revoked" // Node, By
	FactSwept       FactType = "swept"        // the retention periods are applied as of At
	FactMember      FactType = "member"       // Show, User, Member; the first one creates the show
	FactInvitation  FactType = "invitation"   // Show, Invitation
	FactMove        FactType = "move"         // User, Move
)

// Fact is one entry of the chain, as it stands in the log. Which fields count follows from Type.
type Fact struct {
	ID      string         `json:"id"`
	At      time.Time      `json:"at"`
	By      rotunda.UserID `json:"by,omitempty"`
	Type    FactType       `json:"type"`
	User    rotunda.UserID `json:"user,omitempty"`
	Token   string         `json:"token,omitempty"`
	Until   time.Time      `json:"until,omitzero"`
	Reason  string         `json:"reason,omitempty"`
	Profile *Profile       `json:"profile,omitempty"`
	Report  *report.Report `json:"report,omitempty"`
	Room    rotunda.RoomID `json:"room,omitempty"`
	Node    rotunda.NodeID `json:"node,omitempty"`
	Seq     uint64         `json:"seq,omitempty"`

	Users    []rotunda.UserID `json:"users,omitempty"`
	SignOuts []rotunda.UserID `json:"signOuts,omitempty"`
	Reports  []string         `json:"reports,omitempty"`

	Show       rotunda.UserID `json:"show,omitempty"`
	Member     Member         `json:"member,omitzero"`
	Invitation Invitation     `json:"invitation,omitzero"`
	Move       Move           `json:"move,omitzero"`
}

// State is the fold of the chain: Apply may change it and never refuses; what may be written is decided before (Store).
// The exported fields are its encoding, too.
type State struct {
	Profiles  map[rotunda.UserID]Profile   `json:"profiles"` // those that are not rows yet
	Reports   map[string]report.Report     `json:"reports"`
	Revoked   map[string]time.Time         `json:"revoked"`   // jti → when the token would have ended; zero: not known
	SignedOut map[rotunda.UserID]time.Time `json:"signedOut"` // tokens issued up to then are refused
	Banned    map[rotunda.UserID]Ban       `json:"banned"`
	Facts     uint64                       `json:"facts"` // applied so far

	Forgotten     map[rotunda.UserID]time.Time `json:"forgotten,omitempty"` // when somebody deleted their profile; for forgottenLife
	LastForgotten time.Time                    `json:"lastForgotten,omitzero"`
	Cleared       map[rotunda.UserID]time.Time `json:"cleared,omitempty"` // when an operator deleted a profile
	Erased        map[rotunda.RoomID]time.Time `json:"erased,omitempty"`  // when a room was erased

	RevokedNodes map[rotunda.NodeID]time.Time `json:"revokedNodes,omitempty"`

	SignOutsMoved    uint64    `json:"signOutsMoved,omitempty"`   // the number of sign-outs that have left the stream
	LastMovedSignOut time.Time `json:"lastMovedSignOut,omitzero"` // the time of the latest of them

	HostBans []HostBanChange `json:"hostBans,omitempty"` // the recent ones, oldest first

	Teams map[rotunda.UserID]Team `json:"teams,omitempty"` // by show
	Moves map[rotunda.UserID]Move `json:"moves,omitempty"` // by user

	pictures map[avatar.Hash]picture             // of the profiles
	shows    map[rotunda.UserID][]rotunda.UserID // of each current or former member of a team
}

// picture is a picture that profiles show.
type picture struct {
	profiles int
	origin   rotunda.NodeID // took it last
}

// NewState is the state before the first fact.
func NewState() *State {
	return &State{
		Profiles: map[rotunda.UserID]Profile{}, Reports: map[string]report.Report{}, Revoked: map[string]time.Time{},
		SignedOut: map[rotunda.UserID]time.Time{}, Banned: map[rotunda.UserID]Ban{}, pictures: map[avatar.Hash]picture{},
		Forgotten: map[rotunda.UserID]time.Time{}, Cleared: map[rotunda.UserID]time.Time{}, Erased: map[rotunda.RoomID]time.Time{},
		RevokedNodes: map[rotunda.NodeID]time.Time{},
		Teams:        map[rotunda.UserID]Team{}, Moves: map[rotunda.UserID]Move{}, shows: map[rotunda.UserID][]rotunda.UserID{},
	}
}

const (
	// forgottenLife is how long it is known that somebody deleted their profile: nodes that were away for so long still take their voice out of recordings.
	forgottenLife = 90 * 24 * time.Hour
	// crowdedLife replaces forgottenLife for guests' deletions and for erased rooms while there are more than deletionsMax.
	crowdedLife  = 24 * time.Hour
	deletionsMax = 100_000
	// GuestTokenLifeMax is the longest life of a token that a node issues to a guest. A guest's sign-out expires with it.
	GuestTokenLifeMax = 180 * 24 * time.Hour
)

// Apply makes f part of the state.
func (s *State) Apply(f Fact) {
	s.Facts++
	switch f.Type {
	case FactProfile:
		if f.Profile != nil {
			s.show(f.User, *f.Profile)
		}
	case FactForgotten:
		s.applyForgotten(f)
	case FactMoved:
		for _, u := range f.Users {
			s.forget(u)
		}
		for _, id := range f.Reports {
			delete(s.Reports, id)
		}
		s.applyMovedSignOuts(f.SignOuts)
	case FactErased:
		s.Erased[f.Room] = f.At
	case FactReported:
		if f.Report != nil {
			r := *f.Report
			r.ID, r.Order = f.ID, s.Facts
			s.Reports[r.ID] = r
		}
	case FactAnswered:
		if r, ok := s.Reports[f.Token]; ok {
			r.Answer, r.AnsweredBy, r.Closed = f.Reason, f.By, f.At
			s.Reports[f.Token] = r
		}
	case FactNodeRevoked:
		s.RevokedNodes[f.Node] = f.At
	case FactRevoked:
		s.Revoked[f.Token] = f.Until
	case FactSignedOut:
		s.SignedOut[f.User] = f.At
	case FactBanned:
		s.Banned[f.User] = Ban{At: f.At, By: f.By, Reason: f.Reason}
		s.applyBanToTeams(f.User, f.At)
	case FactUnbanned:
		delete(s.Banned, f.User)
		s.applyBanToTeams(f.User, f.At)
	case FactMember:
		s.setMember(f.Show, f.User, f.Member)
	case FactInvitation:
		s.setInvitation(f.Show, f.Invitation)
	case FactMove:
		s.Moves[f.User] = f.Move
	case FactHostBans:
		s.HostBans = append(s.recentHostBans(f.At), HostBanChange{f.Room, f.Seq, f.At})
	}
	if f.Type == FactSwept {
		s.sweep(f.At)
	}
}

func (s *State) applyForgotten(f Fact) {
	s.forget(f.User)
	if f.By != f.User { // an operator deletes only the profile, and no audio
		s.Cleared[f.User] = f.At
		return
	}
	if s.Forgotten[f.User] = f.At; f.At.After(s.LastForgotten) {
		s.LastForgotten = f.At
	}
	s.applyDeletionToTeams(f.User, f.At)
}

// deletedAt returns when a user's profile was last deleted, or zero.
func (s *State) deletedAt(u rotunda.UserID) time.Time {
	if at := s.Cleared[u]; at.After(s.Forgotten[u]) {
		return at
	}
	return s.Forgotten[u]
}

// profile returns the profile of the user with the given row, and whether there is one.
func (s *State) profile(u rotunda.UserID, row profileRow, now time.Time) (Profile, bool) {
	p, inStream := s.Profiles[u]
	switch {
	case inStream && !p.expired(now):
		return p, true
	case !inStream && row.live(s, now):
		return row.Profile, true
	}
	return Profile{}, false
}

func (s *State) show(u rotunda.UserID, p Profile) {
	s.forget(u)
	s.Profiles[u] = p
	if p.Avatar != "" {
		s.pictures[p.Avatar] = picture{s.pictures[p.Avatar].profiles + 1, p.Origin}
	}
}

func (s *State) forget(u rotunda.UserID) {
	h := s.Profiles[u].Avatar
	if p := s.pictures[h]; p.profiles > 1 {
		s.pictures[h] = picture{p.profiles - 1, p.origin}
	} else {
		delete(s.pictures, h)
	}
	delete(s.Profiles, u)
}

// sweep throws out what is over. It depends on the facts alone, so that all nodes keep the same.
func (s *State) sweep(now time.Time) {
	for u, p := range s.Profiles {
		if p.expired(now) {
			s.forget(u)
		}
	}
	maps.DeleteFunc(s.Revoked, func(_ string, until time.Time) bool {
		return !until.IsZero() && until.Add(token.Leeway).Before(now)
	})
	s.HostBans = s.recentHostBans(now)
	over := func(at time.Time, life time.Duration) bool { return at.Add(life).Before(now) }
	crowded := len(s.Forgotten) > deletionsMax
	maps.DeleteFunc(s.Forgotten, func(u rotunda.UserID, at time.Time) bool {
		return over(at, forgottenLife) || crowded && isGuest(u) && over(at, crowdedLife)
	})
	crowded = len(s.Erased) > deletionsMax
	maps.DeleteFunc(s.Erased, func(_ rotunda.RoomID, at time.Time) bool {
		return over(at, forgottenLife) || crowded && over(at, crowdedLife)
	})
	maps.DeleteFunc(s.Cleared, func(_ rotunda.UserID, at time.Time) bool { return over(at, forgottenLife) })
	maps.DeleteFunc(s.SignedOut, func(u rotunda.UserID, at time.Time) bool { return signOutExpired(u, at, now) })
	maps.DeleteFunc(s.Reports, func(_ string, r report.Report) bool { return r.Expired(now) })
	s.sweepTeams()
}

// Refused says whether the token of these claims is believed no more: the error wraps ErrRevoked or ErrBanned. A token
// that does not say when it was issued counts as issued before any sign-out.
func (s *State) Refused(c token.Claims) error {
	if b, ok := s.Banned[c.User]; ok {
		return &BanError{Reason: b.Reason}
	}
	if t, ok := s.Teams[c.User]; ok && len(s.active(c.User)) == 0 && len(t.Current()) > 0 { // a show counts as banned while all of its members are
		return &BanError{}
	}
	if _, ok := s.Revoked[c.ID]; ok {
		return ErrRevoked
	}
	if at, ok := s.SignedOut[c.User]; ok && !c.Issued.After(at) {
		return ErrRevoked
	}
	return nil
}
