package room

import (
	"slices"
	"time"

	"rotunda"
)

// Links work without a token, or with a new one, so a banned user could return with them. A ban therefore retires a private room's
// links, which then admit only their entrants. In other rooms, it closes the speaker link if the banned user has used it.

// retiredMax limits the retired links that a room remembers. The most recent are kept.
const retiredMax = 16

// ReasonBan is the reason of an event that ends a link because a user was banned.
const ReasonBan = "ban"

// RetiredLink is an invitation link or a speaker link that a ban has ended.
type RetiredLink struct {
	Hash   string         `json:"hash"`
	Issuer rotunda.UserID `json:"issuer,omitempty"`
	Opened time.Time      `json:"opened,omitzero"` // see openings.Link
	At     time.Time      `json:"at"`
	// Confined is set if the next occurrence does not inherit the ban. It then gets the link back.
	Confined bool `json:"confined,omitempty"`
	Speaker  bool `json:"speaker,omitempty"` // it was the speaker link, which no occurrence inherits
}

func (l RetiredLink) equal(o RetiredLink) bool { return l.Hash == o.Hash && l.Confined == o.Confined }

// retiredLink returns the retired link that admits a visitor. The caller checks the room's bans.
func (s *State) retiredLink(v Visitor) (RetiredLink, bool) {
	for _, l := range s.Admission.Retired {
		if sameHash(v.Proof, l.Hash) && !s.lapsed(l.Issuer) && s.Entered(v.User, l.Hash) && !slices.Contains(s.Admission.Excluded, v.User) {
			return l, true
		}
	}
	return RetiredLink{}, false
}

// RetireLinks retires the links if User holds one. A node sends it for a user who is banned from the mesh or from all of the owner's rooms.
type RetireLinks struct{ User rotunda.UserID }

// Name implements Command.
func (RetireLinks) Name() string                           { return CloseLink{}.Name() }
func (c RetireLinks) subject(*State, Actor) rotunda.UserID { return c.User }

func (c RetireLinks) decide(d *draft) error {
	if d.HoldsLink(c.User) {
		d.retireLinks(c.User, Removal{Ban: true})
	}
	return nil
}

// retireLinks retires the links if the removal of u is a ban. A link that u issued is left to revokeLapsed.
func (d *draft) retireLinks(u rotunda.UserID, r Removal) {
	if !r.Ban || !d.ID.Private() && !d.HoldsLink(u) {
		return
	}
	next, confined := d.Admission, d.Series.Active() && (r.Confined || r.Temporary)
	next.Retired = slices.Clone(next.Retired)
	for i := range next.Retired {
		next.Retired[i].Confined = next.Retired[i].Confined && confined
	}
	if issuer := d.Issuer(InvitationLink); next.Link != "" && !d.lapsed(issuer) {
		next.retire(RetiredLink{Issuer: issuer, Opened: d.opened.Link, At: d.now, Confined: confined})
	}
	closes := d.Link.Proof != "" && !d.lapsed(d.Link.By)
	if closes && d.ID.Private() {
		next.Retired = newest(append(next.Retired, RetiredLink{Hash: d.Link.Proof, Issuer: d.Link.By, Opened: d.Link.At, At: d.now, Speaker: true}), retiredMax)
	}
	if !next.equal(d.Admission) {
		d.emitAsNode(EventAdmission{Admission: next, Reason: ReasonBan})
	}
	if closes {
		d.emitAsNode(EventLinkClosed{Reason: ReasonBan})
	}
}

// retire moves the invitation link to the retired ones.
func (a *Admission) retire(l RetiredLink) {
	l.Hash, a.Link = a.Link, ""
	a.Retired = newest(append(slices.Clip(a.Retired), l), retiredMax)
}

// setLink sets the hash of the invitation link. Revoking or replacing a link also revokes the retired ones, but the link
// that follows a ban does not.
func (a *Admission) setLink(hash string) {
	if hash == "" || a.Link != "" && a.Link != hash {
		a.Retired, a.Excluded = nil, nil
	}
	a.Link = hash
	a.Retired = without(a.Retired, func(l RetiredLink) bool { return l.Hash == hash })
	a.Revoked = without(a.Revoked, func(revoked string) bool { return revoked == hash })
}

// links returns the hashes of the invitation link and the retired links.
func (a Admission) links() (hashes []string) {
	for _, l := range a.Retired {
		hashes = append(hashes, l.Hash)
	}
	if a.Link != "" {
		hashes = append(hashes, a.Link)
	}
	return hashes
}

// linksEndedBy returns the links of a that next does not have.
func (a Admission) linksEndedBy(next Admission) []string {
	return without(a.links(), func(hash string) bool { return slices.Contains(next.links(), hash) })
}

// without returns a copy of list without the elements that match, or nil if none is left.
func without[T any](list []T, match func(T) bool) []T {
	return append([]T(nil), slices.DeleteFunc(slices.Clone(list), match)...)
}

// newest returns the last n elements of list.
func newest[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
