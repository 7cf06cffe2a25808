package room

import (
	"slices"
	"time"

	"rotunda"
)

// InheritedCohostsMax is how many co-hosts an occurrence inherits, the earliest appointed first.
const InheritedCohostsMax = 20

// trackCohosts updates Series.Temporary before u gets a role. appointed is set if u becomes a co-host of the whole series. Such a
// co-host stays one while they stand in as host.
func (s *State) trackCohosts(u rotunda.UserID, role rotunda.Role, appointed bool) {
	if !s.Series.Active() || role.Rank() < rotunda.Cohost.Rank() || !appointed && s.Moderates(u) {
		return
	}
	s.Series.Temporary = without(s.Series.Temporary, func(other rotunda.UserID) bool { return other == u || !s.Moderates(other) })
	if !appointed {
		s.Series.Temporary = append(s.Series.Temporary, u)
	}
}

// inheritedCohosts returns the events that appoint the co-hosts of the next occurrence, which has the given host and policy.
func (s *State) inheritedCohosts(host rotunda.UserID, p Policy, gone func(rotunda.UserID, time.Time) bool) (appointments []EventRole) {
	for _, c := range append([]Participant{s.stage[s.Host]}, s.line()...) {
		switch {
		case len(appointments) >= min(InheritedCohostsMax, p.CohostsMax, p.SpeakersMax-1):
		case c.User == host, !s.Moderates(c.User), slices.Contains(s.Series.Temporary, c.User):
		case gone == nil || !gone(c.User, c.Since):
			appointments = append(appointments, EventRole{User: c.User, Name: c.Name, Role: rotunda.Cohost, Bot: s.IsBot(c.User)})
		}
	}
	return appointments
}

// inheritLink sets the next occurrence's invitation link. The link continues if its creator is a host or co-host there, or on the show's team.
// A link that was replaced or revoked never returns, with one exception: the owner regains their role in the next
// occurrence, and with it a link that ended with that role. A retired link stays so, unless the ban ends with this room.
func (in *inheritance) inheritLink(s *State) {
	owner, issuer, link := s.Series.Repeat.Host, s.Issuer(InvitationLink), s.Admission.Link
	in.admission.Retired = nil
	for _, l := range s.Admission.Retired {
		switch {
		case l.Speaker:
		case l.Confined && s.Admission.Link == "":
			issuer, link = l.Issuer, l.Hash
		default:
			in.admission.Retired = append(in.admission.Retired, RetiredLink{Hash: l.Hash, Issuer: l.Issuer, At: l.At})
		}
	}
	switch last := s.issues[InvitationLink]; {
	case last.By == owner && !last.Revoked.IsZero() && !last.Ban: // the owner's settings still have the link
	case issuer == "" || issuer == owner:
		in.admission.Link = link
	default:
		in.admission.Link = ""
		if in.mayIssue(issuer) {
			in.cohostLink, in.linkIssuer = link, issuer
		}
	}
}

// appointCohosts adds the events that give a new occurrence its co-hosts, and the invitation link if one of them created it.
func (in *inheritance) appointCohosts(d *draft) {
	for _, e := range in.cohosts {
		e.SSRC = d.ssrc(e.User)
		d.emitAsNode(e)
	}
	if in.cohostLink != "" {
		next := d.Admission
		next.Link = in.cohostLink
		in.emitAs(d, in.linkIssuer, EventAdmission{Admission: next})
	}
}
