package room

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"rotunda"
)

// ErrGrants is the refusal of a command that gives something to somebody while the log is away: only what takes away may
// be decided without it.
var ErrGrants = errors.New("this action requires the control log")

// adoptedMax is how many facts a state remembers to have in its log.
const adoptedMax = 512

// Restrict is Decide while the log is unavailable. It accepts commands that remove rights or lock the room, an
// operator's End, and the commands of speakers who reconnect. It refuses all others with ErrGrants. Consequences that would grant a right, such as the next turn,
// do not happen. The events are offline decisions: the caller gives them ids and signs them.
func (s *State) Restrict(now time.Time, a Actor, cmd Command) ([]Event, error) {
	if !Restricts(cmd) && !Reconnects(cmd) && !Terminates(a, cmd) {
		return nil, fmt.Errorf("%s: %w", cmd.Name(), ErrGrants)
	}
	if c, ok := cmd.(Remove); ok && a.System && c.User == s.Host {
		return nil, fmt.Errorf("%s: cannot transfer the host role while the control log is unavailable: %w", cmd.Name(), ErrGrants)
	}
	a.Grant = false
	d := &draft{State: s, now: now.UTC().Truncate(time.Millisecond), actor: a}
	if err := d.admit(cmd); err != nil {
		return nil, err
	}
	var err error
	if c, ok := cmd.(Publish); ok {
		err = d.publishOffline(c)
	} else {
		err = cmd.decide(d)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cmd.Name(), err)
	}
	d.events = slices.DeleteFunc(d.events, func(e Event) bool { // Adopt derives these from the end or the ban
		return e.Type == EventRecordEdited || e.Role == rotunda.Host || e.Type == EventAdmission || e.Type == EventLinkClosed
	})
	for i := range d.events {
		e := &d.events[i]
		e.Fact = true
		if e.Type == EventUnpublished {
			e.Node = s.stage[e.User].Node
		}
	}
	return d.events, nil
}

// Adopt returns what of the facts still has to be appended to the room's log, with its sequence numbers. A fact that the
// log has, that is so already, or that no longer can be (its room is over, its person is the host by now: the host is muted
// but never removed) is left out. Facts are taken by time and id, so that their order does not matter, and each one counts
// once however often it is heard. Facts never give anyone a new right.
func (s *State) Adopt(facts []Event) []Event {
	d := &draft{State: s}
	sorted := slices.Clone(facts)
	slices.SortStableFunc(sorted, func(a, b Event) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.ID, b.ID)) })
	for _, e := range sorted {
		if e.Type == EventEnded && e.ID != "" && d.Phase != Ended && d.Seq > 0 {
			d.adoptEnd(e)
		}
		if e.ID == "" || slices.Contains(d.adopted, e.ID) || d.Phase == Ended || d.Seq == 0 {
			continue
		}
		fact := Event{ID: e.ID, At: e.At, By: e.By, Type: e.Type, User: e.User, Name: e.Name, ByName: e.ByName, Reason: e.Reason, Fact: true}
		if !d.applies(e, &fact) {
			continue
		}
		if len(d.events) == 0 {
			d.State = d.State.Clone()
		}
		fact.Seq = d.Seq + 1
		d.Apply(fact)
		d.events = append(d.events, fact)
		if fact.Ban {
			d.adoptRetirement(fact)
		}
	}
	return d.events
}

// adoptEnd applies an offline end. As with any end, the recording may become private first.
func (d *draft) adoptEnd(e Event) {
	first := len(d.events)
	d.now, d.actor = e.At, Actor{System: true}
	d.emit(Event{ID: e.ID, Type: EventEnded, Reason: e.Reason, Operator: e.Operator, Count: e.Count})
	for i := first; i < len(d.events); i++ {
		suffix := "r"
		if d.events[i].Role == rotunda.Host {
			suffix = "h"
		}
		d.events[i].ID, d.events[i].Fact = cmp.Or(d.events[i].ID, e.ID+suffix), true
		d.adopt(d.events[i].ID)
	}
}

// adoptRetirement retires the links after an offline ban.
func (d *draft) adoptRetirement(ban Event) {
	first := len(d.events)
	d.now = ban.At
	d.retireLinks(ban.User, d.removed.of(ban.User))
	for i := first; i < len(d.events); i++ {
		d.events[i].ID, d.events[i].Fact = ban.ID+"l"+strconv.Itoa(i-first), true
		d.adopt(d.events[i].ID)
	}
}

// applies reports whether the offline decision e still changes s, and completes out, the event to append for it.
func (s *State) applies(e Event, out *Event) bool {
	if e.Type == EventPublished || e.Type == EventUnpublished {
		return s.reconnectApplies(e, out)
	}
	r, ok := restrictionByEvent[e.Type]
	return ok && r.applies(s, e, out)
}

// Overlay returns the state as it stands with the facts that are not in its log: the same on every node that knows the
// same facts. Its Seq is that of the log. It is s itself where the facts change nothing.
func (s *State) Overlay(facts []Event) *State {
	events := s.Adopt(facts)
	if len(events) == 0 {
		return s
	}
	over := s.Clone()
	for _, e := range events {
		over.Apply(e)
	}
	over.Seq = s.Seq
	return over
}

// adopt remembers that a fact is in the log.
func (s *State) adopt(id string) {
	from := max(0, len(s.adopted)+1-adoptedMax)
	s.adopted = append(slices.Clone(s.adopted[from:]), id)
}

// Adopted reports whether the fact of that id is among the last that came into the log.
func (s *State) Adopted(id string) bool { return slices.Contains(s.adopted, id) }

// Terminates reports whether cmd ends the room for an operator or the room's back end. Restrict accepts such a command.
func Terminates(a Actor, cmd Command) bool {
	_, ends := cmd.(End)
	return ends && a.System
}
