package room

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

// Why the host's role passed on: the Reason of an EventSucceeded.
const (
	SuccessionAway     = "away"     // the host was away for longer than the policy's hold
	SuccessionReturned = "returned" // a host who had been away is back in time
	SuccessionRemoved  = "removed"  // the operator removed the host
	SuccessionEnded    = "ended"    // the room is about to end, and returns to its owner
)

// former is a host who lost the room by being away and gets it back on coming back in time.
type former struct {
	user  rotunda.UserID
	until time.Time
}

// line is everybody on stage but the host, in the order in which they would follow: the co-hosts by time of appointment,
// then the speakers by how long they have spoken, how long they have been on stage, and at last by id.
func (s *State) line() []Participant {
	var out []Participant
	for u, p := range s.stage {
		if u != s.Host {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b Participant) int {
		return cmp.Or(
			cmp.Compare(b.Role.Rank(), a.Role.Rank()),
			cmp.Compare(a.Appointed, b.Appointed),
			cmp.Compare(s.voices[b.User].talk.Spoke, s.voices[a.User].talk.Spoke),
			a.Since.Compare(b.Since),
			cmp.Compare(a.User, b.User),
		)
	})
	return out
}

// successors returns the users who may become host automatically, in order. Bots and interpreters are excluded, because
// they cannot be expected to moderate or end the room, and so are silenced users.
func (s *State) successors() []Participant {
	return slices.DeleteFunc(s.line(), func(p Participant) bool { return s.IsBot(p.User) || s.Interprets(p.User) != "" || s.Silenced(p.User) })
}

// heir returns the first successor who is connected.
func (s *State) heir() (u rotunda.UserID, ok bool) {
	for _, p := range s.successors() {
		if p.Here() {
			return p.User, true
		}
	}
	return "", false
}

// demoted is what the host becomes when next takes over: a co-host if there is a place for one. A stand-in does not
// rise above their earlier role.
func (s *State) demoted(next rotunda.UserID) rotunda.Role {
	if s.StandIn.Role != rotunda.Speaker && s.cohosts(next) < s.Details.Policy.CohostsMax {
		return rotunda.Cohost
	}
	return rotunda.Speaker
}

// cohosts counts the co-hosts other than u.
func (s *State) cohosts(u rotunda.UserID) int {
	n := 0
	for _, p := range s.stage {
		if p.Role == rotunda.Cohost && p.User != u {
			n++
		}
	}
	return n
}

// succeed makes next, who is on stage, the host.
func (d *draft) succeed(next rotunda.UserID, reason string) {
	d.emitAsNode(EventSucceeded{User: next, Role: rotunda.Host, Former: d.demoted(next), Reason: reason})
	d.follow(next)
}

// replaceHost passes the room to a successor, even to one who is not connected. It ends the room if there is none.
func (d *draft) replaceHost() {
	next := d.successors()
	if len(next) == 0 {
		d.emit(EventEnded{Reason: EndedHostRemoved})
		return
	}
	heir, there := d.heir()
	if !there {
		heir = next[0].User
	}
	d.succeed(heir, SuccessionRemoved)
}

// promote makes u, who is on stage, the host. The previous host gets the role former, or becomes a co-host if that is empty.
func (s *State) promote(h Header, u rotunda.UserID, former rotunda.Role) {
	if s.Host == u {
		return
	}
	s.change(s.Host, func(p *Participant) {
		p.Role, p.Appointed = cmp.Or(former, rotunda.Cohost), 0
		if p.Role == rotunda.Cohost {
			p.Appointed = h.Seq
		}
	})
	s.Host, s.HostSince = u, h.At
	s.HeldSince = time.Time{}
	s.setSilenced(u, false)
	s.change(u, func(p *Participant) { p.Role, p.Appointed = rotunda.Host, 0 })
	s.restartHold(h.At)
	s.endTurn(u, h.At)
}

// restartHold gives a host who is away the whole hold again, when the room starts or becomes theirs.
func (s *State) restartHold(at time.Time) {
	if !s.stage[s.Host].Away.IsZero() {
		s.change(s.Host, func(p *Participant) { p.Away = at })
	}
}

// disown takes u's claim to the room away: others have decided since, or u has left the stage.
func (s *State) disown(u rotunda.UserID) {
	if slices.ContainsFunc(s.formers, func(f former) bool { return f.user == u }) {
		s.formers = slices.DeleteFunc(slices.Clone(s.formers), func(f former) bool { return f.user == u })
	}
}

// awayFrom is since when the host counts as away or, for one of whom nobody has heard, will count; zero: is there.
func (s *State) awayFrom() time.Time {
	p := s.stage[s.Host]
	switch {
	case p.Here():
		return time.Time{}
	case !p.Away.IsZero():
		return p.Away
	}
	wait := ArriveMax
	if _, ok := s.heir(); (!ok || s.Setup.AssignedHost) && s.HostSince.Equal(s.CreatedAt) {
		wait = max(wait, s.Details.Policy.ArriveMax.Duration())
	}
	return instant.Later(s.HostSince, s.StartedAt).Add(wait)
}

// restore gives the room back to the first former host who is there in time, and to an heir where it is held.
func (d *draft) restore() {
	if d.Phase != Live {
		return
	}
	for _, f := range d.formers {
		if d.stage[f.user].Here() && !d.now.After(f.until) {
			d.succeed(f.user, SuccessionReturned)
			break
		}
	}
	if d.HeldSince.IsZero() {
		return
	}
	if next, ok := d.heir(); ok {
		d.succeed(next, SuccessionAway)
	}
}

// HeldUntil is when the room ends unless somebody comes who can be its host; zero where the host is there or may still
// come back.
func (s *State) HeldUntil() time.Time {
	if s.HeldSince.IsZero() || s.Phase != Live {
		return time.Time{}
	}
	return s.HeldSince.Add(s.Details.Policy.HoldMax.Duration())
}

// hostDue is when something is to be done about a host who is away: zero where there is nothing.
func (s *State) hostDue() time.Time {
	from := s.awayFrom()
	switch {
	case s.Phase != Live || from.IsZero():
		return time.Time{}
	case !s.HeldSince.IsZero():
		return s.HeldUntil()
	case !s.stage[s.Host].heardOf():
		return from
	}
	return from.Add(s.Details.Policy.HostHold.Duration())
}

// passOn does what hostDue waited for.
func (d *draft) passOn() {
	switch next, ok := d.heir(); {
	case !d.HeldSince.IsZero():
		d.emitAsNode(EventEnded{Reason: EndedEmpty})
	case !d.stage[d.Host].heardOf():
		d.emitAsNode(EventAbsent{User: d.Host})
	case ok:
		d.succeed(next, SuccessionAway)
	default:
		d.emitAsNode(EventHeld{})
	}
}

func init() {
	declare[EventSucceeded]("succeeded", public|urgent|recorded)
	declare[EventHeld]("held", public)
}

// EventSucceeded makes a user the host automatically, for a reason such as SuccessionAway.
type EventSucceeded struct {
	affected
	roleChange
	cause
}

func (e EventSucceeded) apply(s *State, h Header) {
	s.trackCohosts(e.User, e.Role, false)
	before := s.stage[s.Host]
	if before.User == e.User || !s.stage[e.User].Role.OnStage() {
		return // no log of ours says so; whatever another one says, there is one host
	}
	s.trackStandIn(e.User, false)
	away := instant.Later(s.awayFrom(), cmp.Or(s.HeldSince, h.At).Add(-s.Details.Policy.HostHold.Duration())) // the clock may have stepped since
	s.promote(h, e.User, e.Former)
	switch e.Reason {
	case SuccessionAway:
		until := away.Add(s.Details.Policy.ReturnMax.Duration())
		kept := slices.DeleteFunc(slices.Clone(s.formers), func(f former) bool { return f.until.Before(h.At) || f.user == e.User })
		s.formers = append(kept, former{before.User, until})
	case SuccessionReturned:
		// Those who lost the room after the one who is back have no claim to it any more.
		i := slices.IndexFunc(s.formers, func(f former) bool { return f.user == e.User })
		if i >= 0 {
			s.formers = s.formers[:i:i]
		}
	default:
		s.disown(e.User)
	}
	if s.StandIn.For == "" {
		s.formers = nil // a stand-in has no claim against the owner
	}
}

// EventHeld puts the room on hold, because the host is away and has no successor.
type EventHeld struct{}

func (EventHeld) apply(s *State, h Header) { s.HeldSince = h.At }
