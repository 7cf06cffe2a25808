package room

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/sanitize"
)

func (c Request) decide(d *draft) error {
	note, err := text("note", c.Note, NoteMax, true)
	if err != nil {
		return err
	}
	u := d.actor.User
	if d.actor.Role == rotunda.Listener {
		return fmt.Errorf("the token is limited to the role listener: %w", ErrForbidden)
	}
	if d.Role(u).OnStage() {
		if len(d.events) > 0 { // by the grant in their token, just now
			return nil
		}
		return fmt.Errorf("already on stage: %w", ErrConflict)
	}
	if d.queue.has(u) {
		return nil
	}
	if d.invited[u].Open && d.place() == nil || d.Interprets(u) != "" {
		return Accept{}.decide(d) // both sides want it
	}
	if err := d.mayAsk(u); err != nil {
		return err
	}
	if err := d.CheckParticipation(d.now, d.actor); err != nil && d.Details.Policy.Requests == Everyone { // otherwise the host chose the user
		return err
	}
	if d.queue.n >= QueueMax {
		return fmt.Errorf("the queue already has %d requests: %w", QueueMax, ErrFull)
	}
	d.emit(Event{Type: EventRequested, User: u, Name: sanitize.Name(d.actor.Name), Note: note, NewGuest: d.IsNewGuest(d.now, d.actor)})
	return nil
}

// mayAsk says why u may not ask to speak.
func (s *State) mayAsk(u rotunda.UserID) error {
	if s.Raided() {
		return fmt.Errorf("requests are closed during a raid: %w", ErrForbidden)
	}
	_, invited := s.invited[u]
	switch _, listed := slices.BinarySearch(s.Details.Askers, u); s.Details.Policy.Requests {
	case Everyone:
		return nil
	case Listed:
		if !listed {
			return fmt.Errorf("only listed users may ask to speak: %w", ErrForbidden)
		}
	case Invited:
		if !invited {
			return fmt.Errorf("only invited users may ask to speak: %w", ErrForbidden)
		}
	default:
		return fmt.Errorf("requests are closed: %w", ErrForbidden)
	}
	return nil
}

func (c Withdraw) decide(d *draft) error {
	u := c.subject(d.State, d.actor)
	if d.queue.has(u) {
		d.emit(Event{Type: EventWithdrawn, User: u})
	}
	return nil
}

func (c Approve) decide(d *draft) error {
	if d.Role(c.User).OnStage() {
		return nil
	}
	ask, asked := d.queue.get(c.User)
	if !asked {
		return fmt.Errorf("%s has not asked to speak: %w", c.User, ErrConflict)
	}
	if err := d.place(); err != nil {
		return err
	}
	d.emit(Event{Type: EventApproved, User: c.User, Name: ask.Name, SSRC: d.ssrc(c.User)})
	return nil
}

func init() {
	declareRestriction[Deny](restriction{
		event:     EventDenied,
		operation: func(Command) string { return "deny" },
		applies:   func(s *State, e Event, _ *Event) bool { return s.queue.has(e.User) },
	})
}

func (c Deny) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	if d.queue.has(c.User) {
		d.emit(Event{Type: EventDenied, User: c.User, Reason: reason})
	}
	return nil
}

func (DenyAll) decide(d *draft) error {
	if d.queue.n > 0 {
		d.emit(Event{Type: EventDeniedAll, Count: d.queue.n})
	}
	return nil
}

// place reports whether one more person fits on stage.
func (s *State) place() error {
	if n := s.Details.Policy.SpeakersMax; len(s.stage) >= n {
		return fmt.Errorf("%d people are on stage: %w", n, ErrFull)
	}
	return nil
}

func (c SetRole) decide(d *draft) error {
	if c.Role.Rank() == 0 {
		return fmt.Errorf("role: %w: must be host, cohost, speaker or listener", ErrInvalid)
	}
	mine, before := d.effective(d.actor).Rank(), d.Role(c.User)
	if c.User == d.actor.User {
		mine = before.Rank() // downwards from where one is, whatever the token says
	}
	handover := c.Role == rotunda.Host && (d.effective(d.actor) == rotunda.Host || d.reclaims(d.actor, c))
	switch {
	case handover && d.standsIn(c.User) && c.User != d.actor.User: // the stand-in becomes the owner
	case c.Role == before:
		return nil
	case c.Role.Rank() >= mine && !handover:
		return fmt.Errorf("cannot change the role of %s to %s: %w", c.User, c.Role, ErrForbidden)
	case before == rotunda.Host:
		return fmt.Errorf("the host must first transfer or end the room: %w", ErrConflict)
	}
	ask, asked := d.queue.get(c.User)
	if !before.OnStage() {
		if c.User == d.actor.User && d.reclaims(d.actor, c) {
			ask.Name = d.called(c.User, d.actor.Name)
		} else if !asked {
			return fmt.Errorf("%s has not asked to speak: %w", c.User, ErrConflict)
		}
		if err := d.place(); err != nil {
			return err
		}
	}
	e := Event{Type: EventRole, User: c.User, Role: c.Role}
	if c.Role.OnStage() {
		e.Name, e.SSRC = ask.Name, d.ssrc(c.User)
	}
	switch c.Role {
	case rotunda.Cohost:
		if err := d.placeForCohost(c.User); err != nil {
			return err
		}
	case rotunda.Host:
		if p := d.stage[c.User]; !p.Away.IsZero() {
			return fmt.Errorf("%s is not connected: %w", c.User, ErrConflict)
		}
		e.Former = d.demoted(c.User)
	}
	d.emit(e)
	d.follow(c.User)
	return nil
}

// placeForCohost reports whether u may be one more co-host.
func (s *State) placeForCohost(u rotunda.UserID) error {
	if n := s.Details.Policy.CohostsMax; s.cohosts(u) >= n {
		return fmt.Errorf("the room already has %d co-hosts: %w", n, ErrFull)
	}
	return nil
}

// follow moves the room's home to the microphone of u, if u is the host. Commands about other users must not move it, because it
// may just have left the host's node for a reason.
func (d *draft) follow(u rotunda.UserID) {
	if p := d.stage[u]; u == d.Host && p.Live && p.Node != d.Home && d.Phase == Live && d.mayBeHome(p.Node) {
		d.emit(Event{Type: EventHomed, Node: p.Node, Epoch: d.nextEpoch()})
	}
}

func init() {
	declareRestriction[Mute](restriction{
		event: EventMuted, urgent: true,
		operation: func(c Command) string {
			if c.(Mute).Hold {
				return "silence"
			}
			return "mute"
		},
		applies: func(s *State, e Event, out *Event) bool {
			out.Hold = e.Hold && e.User != s.Host && s.SSRC(e.User) != 0 && !s.voices[e.User].silenced
			return out.Hold || !s.Muted(e.User)
		},
	})
}

func (c Mute) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	if c.Hold {
		return d.silence(c.User, reason)
	}
	p, ok := d.stage[c.User]
	if !ok {
		return fmt.Errorf("%s is not on stage: %w", c.User, ErrConflict)
	}
	if !p.Muted {
		d.emit(Event{Type: EventMuted, User: c.User, Reason: reason})
	}
	return nil
}

func (c Unmute) decide(d *draft) error {
	p, ok := d.stage[c.User]
	switch {
	case !ok:
		return fmt.Errorf("%s is not on stage: %w", c.User, ErrConflict)
	case !d.effective(d.actor).OnStage():
		return fmt.Errorf("the token is limited to the role listener: %w", ErrForbidden)
	case d.Silenced(c.User):
		return ErrSilenced
	case !p.Muted:
		return nil
	case c.IfSeq != 0 && c.IfSeq != d.Seq:
		return ErrChanged
	}
	if d.Interprets(c.User) != "" {
		d.takeChannel(c.User)
	} else if err := d.takeFloor(c.User); err != nil {
		return err
	}
	d.emit(Event{Type: EventUnmuted, User: c.User})
	return nil
}

func init() {
	declareRestriction[MuteAll](restriction{
		event: EventMutedAll, urgent: true,
		operation: func(Command) string { return "muteAll" },
		applies: func(s *State, e Event, out *Event) bool {
			for _, u := range e.Users {
				if !s.Muted(u) && !slices.Contains(out.Users, u) {
					out.Users = append(out.Users, u)
				}
			}
			return len(out.Users) > 0
		},
	})
}

func (MuteAll) decide(d *draft) error {
	mine := d.effective(d.actor).Rank()
	if d.actor.System {
		mine = rotunda.Host.Rank() + 1
	}
	var users []rotunda.UserID
	for _, u := range slices.Sorted(maps.Keys(d.stage)) {
		if p := d.stage[u]; d.onFloor(p) && p.Role.Rank() < mine {
			users = append(users, u)
		}
	}
	if len(users) > 0 {
		d.emit(Event{Type: EventMutedAll, Users: users})
	}
	return nil
}

func init() {
	declareRestriction[Remove](restriction{
		event: EventRemoved, urgent: true,
		operation: func(Command) string { return "remove" },
		applies: func(s *State, e Event, out *Event) bool {
			if e.User == "" || e.User == s.Host || e.User.Valid() != nil {
				return false
			}
			r, removed := s.Removed(e.User)
			out.Ban = e.Ban && (r.Ban || s.bans() < BansMax)
			out.Confined = out.Ban && e.Confined
			if out.Ban && (r.Bar != "" || s.barred(e.User, e.Bar) <= barsMax) {
				out.Bar = cmp.Or(r.Bar, e.Bar)
			}
			known := removed && !r.At.Before(e.At) || r.Ban // removed since, or refused anyway
			return !known || out.Ban && (!r.Ban || r.Confined && !out.Confined) || out.Bar != r.Bar
		},
	})
}

func (c Remove) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	before := d.removed.of(c.User)
	e := Event{Type: EventRemoved, User: c.User, Name: d.called(c.User, c.Called), Ban: c.Ban || c.Everywhere, Bar: before.Bar, Reason: reason}
	if c.Everywhere && e.Bar == "" {
		e.Bar = d.Owner()
	}
	extends := e.Ban && (before.Confined && !d.actor.Confined || before.Temporary) && !d.Temporary(d.actor.User) // beyond this room
	switch {
	case c.User == "":
		return fmt.Errorf("user: %w: must not be empty", ErrInvalid)
	case c.User == d.actor.User, c.User == d.Host && !d.actor.System:
		return fmt.Errorf("%s: the target cannot be yourself or the host: %w", c.User, ErrConflict)
	case c.Everywhere && !d.actor.System && d.effective(d.actor) != rotunda.Host:
		return fmt.Errorf("only the host can ban a user from all of their rooms: %w", ErrForbidden)
	case before.Ban && e.Bar == before.Bar && !extends:
		return nil
	case e.Ban && !before.Ban && d.bans() >= BansMax:
		return fmt.Errorf("%d people are banned: %w", BansMax, ErrFull)
	case e.Bar != before.Bar && d.barred(c.User, e.Bar) > barsMax:
		return fmt.Errorf("%d people are banned from all rooms of the host: %w", len(d.bars()), ErrFull)
	}
	if c.User == d.Host {
		if d.replaceHost(); d.Phase == Ended {
			return nil
		}
	}
	d.emit(e)
	if !before.Ban || extends {
		d.retireLinks(c.User, d.removed.of(c.User))
	}
	return nil
}

func (c Publish) decide(d *draft) error {
	if err := c.open(d); err != nil {
		return err
	}
	d.follow(d.actor.User)
	return nil
}

// open assigns the next epoch to the actor's new session.
func (c Publish) open(d *draft) error {
	if err := c.Node.Valid(); err != nil {
		return fmt.Errorf("node: %w: %v", ErrInvalid, err)
	}
	if d.Phase != Live && !d.Backstage() {
		return ErrNotLive
	}
	u := d.actor.User
	if err := d.checkDevice(u, c); err != nil {
		return err
	}
	moves := d.stage[u].Live || c.Resumes != 0 // to another node, say: that is no entry
	d.emit(Event{Type: EventPublished, User: u, Node: c.Node, Edge: c.Edge, Epoch: d.nextMicEpoch(u), Device: c.Device.ID, Counted: c.Counted, Session: c.Session})
	if d.Details.Policy.MuteOnEntry && !moves && !d.Muted(u) {
		d.emitAsNode(Event{Type: EventMuted, User: u})
	}
	return nil
}

// unpublishedLost is the Reason of an EventUnpublished whose session timed out.
const unpublishedLost = "lost"

func (c Unpublish) decide(d *draft) error {
	u := c.subject(d.State, d.actor)
	if p := d.stage[u]; p.Live && p.Epoch == c.Epoch && (c.Node == "" || c.Node == p.Node) {
		e := Event{Type: EventUnpublished, User: u, Epoch: c.Epoch}
		if c.Lost {
			e.Reason = unpublishedLost
		}
		d.emit(e)
	}
	return nil
}

func (Claim) decide(d *draft) error { return d.claim() }

// claim takes up an operator's grant: a token that names the room and a role on stage gives that role once. A claim of the
// host's role takes the room over: the operator's word stands above the room's.
func (d *draft) claim() error {
	u, role := d.actor.User, d.actor.Role
	switch {
	case !d.actor.Grant || !role.OnStage():
		return fmt.Errorf("the token grants no role here: %w", ErrForbidden)
	case role.Rank() <= d.Role(u).Rank() && (role != rotunda.Host || !d.standsIn(u) || d.Spent(u, role)):
		return nil
	case d.Spent(u, role):
		return fmt.Errorf("the token's role grant was already used or revoked: %w", ErrForbidden)
	}
	if !d.Role(u).OnStage() {
		if err := d.place(); err != nil {
			return err
		}
	}
	e := Event{Type: EventClaimed, User: u, Name: sanitize.Name(d.actor.Name), Role: role, SSRC: d.ssrc(u)}
	switch role {
	case rotunda.Cohost:
		if err := d.placeForCohost(u); err != nil {
			return err
		}
	case rotunda.Host:
		e.Former = d.demoted(u)
	}
	d.emit(e)
	d.follow(u)
	return nil
}
