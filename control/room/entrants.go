package room

import (
	"cmp"
	"slices"

	"rotunda"
)

// A room records who has used each of its links. A retired link admits only those users, and a ban of one of them from outside the
// room retires the links.

const (
	// EntrantsMax is how many uses of its links a room records. Later users are admitted, but not recorded.
	EntrantsMax = 20_000
	// entrantsBytesMax limits the entrants that one event copies to another occurrence, so that it fits into a record of the log.
	entrantsBytesMax = 40 << 10
)

// Entrants maps the hash of a link to users who have entered with it.
type Entrants map[string][]rotunda.UserID

type entrant struct {
	User rotunda.UserID
	Link string
}

func (e entrant) user() rotunda.UserID { return e.User }

func entrantOrder(a, b *entrant) int {
	return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Link, b.Link))
}

// Entered reports whether u has entered with the link that has the given hash.
func (s *State) Entered(u rotunda.UserID, link string) bool {
	found, _ := s.entrants.find(func(e *entrant) int { return entrantOrder(&entrant{u, link}, e) })
	return found != nil
}

// HoldsLink reports whether u has entered with the current invitation link or speaker link.
func (s *State) HoldsLink(u rotunda.UserID) bool {
	return s.Entered(u, s.Admission.Link) || s.Entered(u, s.Link.Proof)
}

// HasEntrants reports whether the room has recorded any use of its links.
func (s *State) HasEntrants() bool { return s.entrants != nil }

// Enter records that a user has presented a valid link. If the user is banned from the room, it also retires the links.
type Enter struct {
	User rotunda.UserID
	Link string // its hash
}

// Name implements Command. Like Present, the command comes only from nodes.
func (Enter) Name() string                           { return Present{}.Name() }
func (c Enter) subject(*State, Actor) rotunda.UserID { return c.User }

// IsFirstUse reports whether c would record an entrant.
func (s *State) IsFirstUse(c Enter) bool {
	valid := s.accepts(InvitationLink, c.Link) || s.accepts(SpeakerLinkKey, c.Link)
	return c.User != "" && valid && !s.Entered(c.User, c.Link) && s.entrants.len() < EntrantsMax
}

func (c Enter) decide(d *draft) error {
	if d.IsFirstUse(c) {
		d.emit(EventSettled{Entrants: Entrants{c.Link: {c.User}}})
		d.retireLinks(c.User, d.removed.of(c.User))
	}
	return nil
}

// enterByLink records u as an entrant of the speaker link, if the note of their invitation or approval says that they have used it.
func (s *State) enterByLink(u rotunda.UserID, note string) {
	if note == ByLink && s.Link.Proof != "" && s.entrants.len() < EntrantsMax {
		s.addEntrants(Entrants{s.Link.Proof: {u}})
	}
}

// dropEntrants forgets the entrants of links that have ended for everyone.
func (s *State) dropEntrants(links ...string) {
	if len(links) == 0 {
		return
	}
	for one := range s.entrants.all {
		if slices.Contains(links, one.Link) {
			s.entrants = s.entrants.remove(one, entrantOrder)
		}
	}
}

func (s *State) addEntrants(all Entrants) {
	for link, users := range all {
		for _, u := range users {
			if !s.Entered(u, link) {
				s.entrants = s.entrants.insert(&entrant{u, link}, entrantOrder)
			}
		}
	}
}

// allEntrants returns the entrants as snapshots store them.
func (s *State) allEntrants() (all map[string][]rotunda.UserID) {
	for e := range s.entrants.all {
		put(&all, e.Link, append(all[e.Link], e.User))
	}
	return all
}

// entrantsOf returns as many entrants of the links as fit into an event.
func (s *State) entrantsOf(links []string) (some map[string][]rotunda.UserID) {
	size := 0
	for e := range s.entrants.all {
		if slices.Contains(links, e.Link) {
			if size += len(e.User) + len(`"",`); size > entrantsBytesMax {
				break
			}
			put(&some, e.Link, append(some[e.Link], e.User))
		}
	}
	return some
}
