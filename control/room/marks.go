package room

import (
	"cmp"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
	"rotunda/internal/instant"
)

// The marks that warn of an impostor or of a banned user's return are computed for each view, so that they follow later promotions and bans.
// They are hints: no decision depends on them.

// Skeletons holds the result of sanitize.Skeletons, separated by line breaks. The state keeps it beside each name, because computing it
// would take most of the time of a view.
type Skeletons string

func skeletonsOf(name string) Skeletons {
	return Skeletons(strings.Join(sanitize.Skeletons(name), "\n"))
}

// each yields the skeletons.
func (k Skeletons) each(yield func(string) bool) {
	for rest, key := string(k), ""; rest != ""; {
		if key, rest, _ = strings.Cut(rest, "\n"); !yield(key) {
			return
		}
	}
}

// contains reports whether a skeleton satisfies match.
func (k Skeletons) contains(match func(string) bool) bool {
	for key := range k.each {
		if match(key) {
			return true
		}
	}
	return false
}

// lookalikes finds the names that imitate a moderator's.
type lookalikes struct {
	owner rotunda.UserID
	ranks map[string]int // the highest rank that has each skeleton
}

// lookalikes indexes the moderators' names. The owner outranks a stand-in, who may be the impostor.
func (s *State) lookalikes() lookalikes {
	l := lookalikes{owner: s.AppointedHost(), ranks: map[string]int{}}
	add := func(name Skeletons, rank int) {
		for key := range name.each {
			l.ranks[key] = max(l.ranks[key], rank)
		}
	}
	for u, p := range s.stage {
		if u != l.owner && p.Role.Rank() >= rotunda.Cohost.Rank() {
			add(p.Skeletons, p.Role.Rank())
		}
	}
	owner := s.stage[l.owner].Skeletons
	if owner == "" {
		owner = skeletonsOf(s.called(l.owner, ""))
	}
	add(owner, rotunda.Host.Rank()+1)
	return l
}

// has reports whether a name with the given skeletons looks like that of a moderator who outranks u.
func (l lookalikes) has(u rotunda.UserID, role rotunda.Role, skeletons Skeletons) bool {
	return u != l.owner && skeletons.contains(func(key string) bool { return l.ranks[key] > role.Rank() })
}

// banIndex holds the time of the earliest ban for each name's skeleton and for each network.
type banIndex struct{ names, networks map[string]time.Time }

// indexBans indexes the bans that can mark one of the requests.
func (s *State) indexBans(requests []Ask) (b banIndex) {
	for _, a := range requests {
		if s.bans() == 0 || !a.NewGuest && a.GuestSince.IsZero() {
			continue
		}
		for key := range a.Skeletons.each {
			put(&b.names, key, time.Time{})
		}
		if a.Network != "" {
			put(&b.networks, a.Network, time.Time{})
		}
	}
	if b.names == nil && b.networks == nil {
		return b
	}
	note := func(earliest map[string]time.Time, key string, at time.Time) {
		if known, wanted := earliest[key]; wanted {
			earliest[key] = instant.Sooner(known, at)
		}
	}
	for r := range s.removed.bans.all {
		for key := range r.Skeletons.each {
			note(b.names, key, r.At)
		}
		note(b.networks, r.Network, r.At)
	}
	return b
}

// follows reports whether there was a ban, and the request came from a new guest. An identity that was created after the ban stays
// new for this purpose, so that waiting does not remove the mark.
func (a Ask) follows(ban time.Time) bool {
	return !ban.IsZero() && (a.NewGuest || !a.GuestSince.IsZero() && !a.GuestSince.Before(ban.Truncate(time.Second)))
}

// networkOf returns the network from which u last asked to speak or joined the stage, or "" if it is unknown.
func (s *State) networkOf(u rotunda.UserID) string {
	request, _ := s.queue.get(u)
	return cmp.Or(request.Network, s.voices[u].network, s.removed.of(u).Network)
}

// forgetNetworks deletes the networks when the room ends, except those of the bans that a next occurrence may inherit.
func (s *State) forgetNetworks() {
	for u, v := range s.voices {
		v.network = ""
		s.voices[u] = v
	}
	for r := range s.removed.users.all {
		if r.Network != "" && (!r.Ban || !s.Series.Active()) {
			without := r.Removal
			without.Network = ""
			s.removed.put(r.User, without)
		}
	}
}
