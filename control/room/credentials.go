package room

import (
	"slices"
	"time"

	"rotunda"
)

// A host or co-host can issue credentials for a room. Each one is valid only while its issuer has one of those roles.
// When the issuer loses the role, the credential is rejected immediately, and revokeLapsed records the revocation in the
// log. Credentials created with a room:manage token have no issuer, and last until they are revoked or replaced.

// Credential is a kind of secret that a host or co-host issues. A room has at most one of each kind.
type Credential string

// The kinds of credentials.
const (
	InvitationLink Credential = "invitationLink"
	SpeakerLinkKey Credential = "speakerLink"
	CaptionURL     Credential = "captionUrl"
)

// Credentials lists all kinds of credentials. TestLosingAccess needs a row for each.
func Credentials() []Credential { return []Credential{InvitationLink, SpeakerLinkKey, CaptionURL} }

// RoleEnded is the reason of an event that revokes a credential or an invitation because its issuer has lost their role.
const RoleEnded = "role-ended"

// declinesMax limits the invitations that one command revokes, so that its events fit in one append. Tick revokes the rest.
const declinesMax = 32

// issue records who issued the room's latest credential of a kind.
type issue struct {
	By      rotunda.UserID `json:"by"`
	Revoked time.Time      `json:"revoked,omitzero"` // when the credential ended with By's role or by a ban; zero: it has not
	Ban     bool           `json:"ban,omitempty"`    // see retireLinks
}

// Issuer returns the user who issued the room's credential of a kind. It returns "" if there is no such credential, if a
// manager issued it, or if the issuer is unknown because an older version compacted the log.
func (s *State) Issuer(c Credential) rotunda.UserID {
	if c == SpeakerLinkKey {
		return s.Link.By
	}
	if i := s.issues[c]; i.Revoked.IsZero() {
		return i.By
	}
	return ""
}

// hash returns the hash of the key of a credential, or "" if the room has none.
func (s *State) hash(c Credential) string {
	switch c {
	case InvitationLink:
		return s.Admission.Link
	case SpeakerLinkKey:
		return s.Link.Proof
	case CaptionURL:
		return s.Captions.KeyHash
	}
	panic("room: unknown credential " + string(c))
}

// lapsed reports whether an issuer no longer has the role of host or co-host, and is not on the show's team.
func (s *State) lapsed(issuer rotunda.UserID) bool {
	return issuer != "" && !s.Moderates(issuer) && !s.team[issuer]
}

// accepts reports whether hash is that of the room's valid credential of a kind.
func (s *State) accepts(c Credential, hash string) bool {
	return sameHash(hash, s.hash(c)) && !s.lapsed(s.Issuer(c))
}

// AcceptsCaptionKey reports whether key is that of the room's caption URL.
func (s *State) AcceptsCaptionKey(key string) bool { return s.accepts(CaptionURL, KeyProof(key)) }

// LinkIssuer returns the issuer of the link that a visitor presents, or "".
func (s *State) LinkIssuer(v Visitor) rotunda.UserID {
	for _, c := range []Credential{InvitationLink, SpeakerLinkKey} {
		if sameHash(v.Proof, s.hash(c)) {
			return s.Issuer(c)
		}
	}
	retired, _ := s.retiredLink(v)
	return retired.Issuer
}

// Inviter returns the issuer of a user's pending invitation, or "".
func (s *State) Inviter(u rotunda.UserID) rotunda.UserID {
	if i := s.invited[u]; i.Open {
		return i.By
	}
	return ""
}

// lapsedInvitations returns the users whose pending invitation has an issuer without a role, sorted.
func (s *State) lapsedInvitations() (users []rotunda.UserID) {
	for u, i := range s.invited {
		if i.Open && s.lapsed(i.By) {
			users = append(users, u)
		}
	}
	slices.Sort(users)
	return users
}

// revocationDue returns a time in the past if a revocation is pending, and the zero time otherwise. One is pending
// after an offline removal, which emits no revocation events.
func (s *State) revocationDue() time.Time {
	if len(s.lapsedInvitations()) > 0 || slices.ContainsFunc(Credentials(), func(c Credential) bool { return s.lapsed(s.Issuer(c)) }) {
		return s.CreatedAt
	}
	return time.Time{}
}

// revokeLapsed revokes the credentials and invitations of users who have lost their role.
func (d *draft) revokeLapsed() {
	if d.Phase == Ended {
		return
	}
	if d.lapsed(d.Issuer(InvitationLink)) {
		next := d.Admission
		next.Link = ""
		if d.Issuer(InvitationLink) != d.Series.Repeat.Host { // see inheritLink
			d.noteRevoked(&next)
		}
		d.emitAsNode(EventAdmission{Admission: next, Reason: RoleEnded})
	}
	if d.lapsed(d.Issuer(SpeakerLinkKey)) {
		d.emitAsNode(EventLinkClosed{Reason: RoleEnded})
	}
	if d.lapsed(d.Issuer(CaptionURL)) {
		next := d.Captions
		next.KeyHash = ""
		d.emitAsNode(EventCaptions{Captions: next, Reason: RoleEnded})
	}
	for _, u := range d.lapsedInvitations() {
		if len(d.events) >= declinesMax {
			return
		}
		d.emitAsNode(EventDeclined{User: u, Reason: RoleEnded})
	}
}

// trackIssue records the issuer of a credential that an event creates or revokes. It must be called before the state has the new hash.
func (s *State) trackIssue(h Header, c Credential, hash, reason string) {
	if hash == s.hash(c) {
		return
	}
	issuer := s.Issuer(c)
	switch {
	case reason == RoleEnded && issuer != "":
		put(&s.issues, c, issue{By: issuer, Revoked: h.At})
	case reason == ReasonBan:
		put(&s.issues, c, issue{By: issuer, Revoked: h.At, Ban: true})
	case hash != "" && h.By != "":
		put(&s.issues, c, issue{By: h.By})
	default:
		delete(s.issues, c)
	}
}

// ViewRevoked describes a credential that ended with its issuer's role or by a ban.
type ViewRevoked struct {
	User rotunda.UserID `json:"user" doc:"The user who had created the link or URL. Empty if a back end had." example:"g_7h2k9m4p"`
	Name string         `json:"name,omitempty" doc:"That user's last name on stage." example:"Eve"`
	At   time.Time      `json:"at" doc:"When it was revoked." example:"2026-11-23T12:11:00Z"`
	Ban  bool           `json:"ban,omitempty" doc:"Whether a ban from the private room has ended the link, and not its creator's loss of their role." example:"true"`
}

// viewRevoked shows the host and co-hosts which credentials have ended and have not been replaced.
func (s *State) viewRevoked(v *View, u rotunda.UserID) {
	for c, i := range s.issues {
		if !i.Revoked.IsZero() && s.Moderates(u) {
			name, _ := s.SpeakerName(i.By)
			put(&v.Revoked, c, ViewRevoked{User: i.By, Name: name, At: i.Revoked, Ban: i.Ban})
		}
	}
}
