package room

import (
	"rotunda"
)

// A listener's view is the public view plus a few entries about themselves, and all moderators see the same. Event feeds rely on this to
// encode a change once for each of the two groups.

// ViewOwn is the part of a listener's view that concerns the listener. Each of its entries replaces that of the public view.
type ViewOwn struct {
	Requests    map[rotunda.UserID]ViewRequest    `json:"requests"`
	Removed     map[rotunda.UserID]ViewRemoval    `json:"removed"`
	Invitations map[rotunda.UserID]ViewInvitation `json:"invitations"`
	Pins        map[PinID]ViewPin                 `json:"pins"`
	Warnings    map[rotunda.UserID]ViewWarning    `json:"warnings"`
	Place       int                               `json:"place,omitempty"`
	Exempted    []rotunda.UserID                  `json:"exempted,omitempty"`
	Silenced    []rotunda.UserID                  `json:"silenced,omitempty"`
}

// SeesAs returns the reader whose view u shares. The result is empty if u sees the public view and their ViewOwn, and ManagerReader for a moderator.
// It is u for the owner and the moderators of an ended room.
func (s *State) SeesAs(u rotunda.UserID) rotunda.UserID {
	switch moderates := s.Moderates(u); {
	case s.Phase == Ended && (moderates || u == s.AppointedHost()):
		return u
	case moderates:
		return ManagerReader
	}
	return ""
}

// ViewOwn returns the part of r's view that concerns r. Its cost does not depend on the size of the room.
func (s *State) ViewOwn(r Reader) ViewOwn {
	own, u, v := *s, r.User, View{}
	own.invited, own.warnings, own.exempted = only(s.invited, u), only(s.warnings, u), only(s.exempted, u)
	own.pins, own.removed = nil, removals{}
	if r, ok := s.Removed(u); ok {
		own.removed.put(u, r)
	}
	for id, p := range s.pins {
		if p.User == u {
			put(&own.pins, id, p)
		}
	}
	own.viewListeners(&v, u)
	line := s.viewQueue(r, 0)
	return ViewOwn{line.Requests, v.Removed, v.Invitations, v.Pins, v.Warnings, line.Place, v.Exempted, v.Silenced}
}

func only[V any](all map[rotunda.UserID]V, u rotunda.UserID) map[rotunda.UserID]V {
	if v, ok := all[u]; ok {
		return map[rotunda.UserID]V{u: v}
	}
	return nil
}

// OwnChanged reports whether u's ViewOwn may differ from that in the state before, apart from their request to speak.
func (s *State) OwnChanged(before *State, u rotunda.UserID) bool {
	invited := s.invited[u]
	return invited != before.invited[u] || invited.Open && s.Host != before.Host || s.warnings[u] != before.warnings[u] ||
		s.removed.of(u) != before.removed.of(u) || s.exempted[u] != before.exempted[u] || s.silencedListener(u) != before.silencedListener(u) ||
		s.hasOtherPins(before, u) || before.hasOtherPins(s, u)
}

// hasOtherPins reports whether u has a pin that is missing or different in the state other, and is or was only a proposal.
func (s *State) hasOtherPins(other *State, u rotunda.UserID) bool {
	for id, p := range s.pins {
		if p.User == u && !p.Approved && p != other.pins[id] {
			return true
		}
	}
	return false
}

// viewListeners adds the invitations, pins, removals, warnings, exemptions and silences that u may see.
func (s *State) viewListeners(v *View, u rotunda.UserID) {
	moderates := s.Moderates(u)
	v.Invitations, v.Pins, v.Warnings = map[rotunda.UserID]ViewInvitation{}, map[PinID]ViewPin{}, map[rotunda.UserID]ViewWarning{}
	s.viewRemoved(v, u)
	s.viewExempted(v, u)
	s.viewSilenced(v, u)
	for who, i := range s.invited {
		if i.Open && s.seesListener(u, who) {
			v.Invitations[who] = ViewInvitation{By: s.orHost(i.By), At: i.At}
		}
	}
	for id, p := range s.pins {
		if p.Approved || moderates || u != "" && u == p.User {
			v.Pins[id] = ViewPin{URL: p.URL, Note: p.Note, User: p.User, Name: p.Name, At: p.At, Approved: p.Approved, Place: p.Place}
		}
	}
	for who, w := range s.warnings {
		if w.Public || moderates || u == who {
			v.Warnings[who] = ViewWarning{Count: w.Count, At: w.At, Reason: w.Reason, Public: w.Public, Name: w.Name}
		}
	}
}
