package room

import (
	"slices"

	"rotunda"
)

// revokedMax limits the revoked links that an occurrence remembers. The most recent are kept.
const revokedMax = 32

// excludedMax limits Admission.Excluded, so that it fits into an event with the entrants. Beyond it, the retired links end for all users.
const excludedMax = 100

// ReasonSeries is the reason of an event that ends a link because it has ended in another occurrence.
const ReasonSeries = "series"

// noteRevoked adds the links that next no longer has to its Revoked, if the room is part of a series.
func (s *State) noteRevoked(next *Admission) {
	if s.Series.Seed != "" {
		next.Revoked = newest(slices.Concat(next.Revoked, s.Admission.linksEndedBy(*next)), revokedMax)
	}
}

// FollowLinks ends the links in a room that have ended in another occurrence of its series. It never admits anyone who had no access.
type FollowLinks struct {
	Revoked  []string
	Retired  []RetiredLink
	Entrants Entrants         // of the retired links
	Banned   []rotunda.UserID // users whom the retired links must not admit
}

// Name implements Command. Like CompleteOccurrence, the command comes only from nodes.
func (FollowLinks) Name() string                         { return CompleteOccurrence{}.Name() }
func (FollowLinks) subject(*State, Actor) rotunda.UserID { return "" }

// EndedLinks returns the command that ends the room's former links in the other occurrences. The result ok is false if there are none.
func (s *State) EndedLinks() (c FollowLinks, ok bool) {
	if s.Series.Seed == "" {
		return c, false
	}
	c.Revoked, c.Retired = s.Admission.Revoked, without(s.Admission.Retired, func(l RetiredLink) bool { return l.Confined || l.Speaker })
	if len(c.Retired) > 0 {
		c.Entrants = s.entrantsOf(Admission{Retired: c.Retired}.links())
		for _, ban := range s.seriesBans() {
			c.Banned = append(c.Banned, ban.User)
		}
	}
	return c, len(c.Revoked)+len(c.Retired) > 0
}

// ChangesLinks reports whether e can change the result of EndedLinks.
func (e Event) ChangesLinks() bool {
	switch b := e.Body.(type) {
	case EventAdmission:
		return b.Reason != ReasonSeries
	case EventRemoved:
		return b.Ban
	}
	return e.Is[EventUnbanned]()
}

func (c FollowLinks) decide(d *draft) error {
	next := d.Admission
	var entrants Entrants
	if slices.Contains(c.Revoked, next.Link) {
		next.Link = ""
	}
	next.Retired = without(next.Retired, func(l RetiredLink) bool { return slices.Contains(c.Revoked, l.Hash) })
	for _, l := range c.Retired {
		if d.Phase != Ended { // the current occurrence has its own bans, and its host may have restored the link
			break
		}
		if l.Hash == next.Link {
			next.retire(RetiredLink{Issuer: d.Issuer(InvitationLink), At: l.At})
			entrants = Entrants{l.Hash: c.Entrants[l.Hash]}
		}
		if slices.Contains(next.links(), l.Hash) {
			next.Excluded = without(c.Banned, func(u rotunda.UserID) bool {
				entered := func(link string) bool { return d.Entered(u, link) }
				return !slices.Contains(entrants[d.Admission.Link], u) && !slices.ContainsFunc(next.links(), entered)
			})
		}
	}
	if len(next.Excluded) > excludedMax {
		next.Retired, next.Excluded = nil, nil
	}
	if !next.equal(d.Admission) {
		d.emit(EventAdmission{Admission: next, Entrants: entrants, Reason: ReasonSeries})
	}
	return nil
}
