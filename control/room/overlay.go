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
		return e.Is[EventRecordEdited]() || e.View().Role == rotunda.Host || e.Is[EventAdmission]() || e.Is[EventLinkClosed]()
	})
	for i := range d.events {
		e := &d.events[i]
		e.Fact = true
		closed, closes := e.Body.(EventUnpublished)
		if closes {
			closed.Node = s.stage[closed.User].Node
			e.Body = closed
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
		if e.ID == "" || d.Phase == Ended || d.Seq == 0 {
			continue
		}
		switch b := e.Body.(type) {
		case EventEnded:
			d.adoptEnd(e.Header, b)
		case offlineDecision:
			d.adoptDecision(e.Header, b)
		}
	}
	return d.events
}

// offlineDecision is an event that a node may decide while the log is unavailable.
type offlineDecision interface {
	// adopt returns the event to append for the decision, and whether it still changes the state.
	adopt(*State, Header) (Body, bool)
}

// adoptDecision applies an offline decision unless it is obsolete. A ban also retires the links.
func (d *draft) adoptDecision(h Header, decision offlineDecision) {
	body, applies := decision.adopt(d.State, h)
	if !applies || d.Adopted(h.ID) {
		return
	}
	d.add(Event{Seq: d.Seq + 1, ID: h.ID, At: h.At, By: h.By, ByName: h.ByName, Fact: true, Body: body})
	removed, _ := body.(EventRemoved)
	if !removed.Ban {
		return
	}
	first := len(d.events)
	d.now = h.At
	d.retireLinks(removed.User, d.removed.of(removed.User))
	for i := range d.events[first:] {
		d.markOffline(first+i, h.ID+"l"+strconv.Itoa(i))
	}
}

// adoptEnd applies an offline end. As with any end, the recording may become private first.
func (d *draft) adoptEnd(h Header, end EventEnded) {
	first := len(d.events)
	d.now, d.actor = h.At, Actor{System: true}
	end.Totals = Totals{}
	d.emit(end)
	for i, e := range d.events[first:] {
		suffix := "r"
		if e.Is[EventEnded]() {
			suffix = ""
		} else if e.View().Role == rotunda.Host {
			suffix = "h"
		}
		d.markOffline(first+i, h.ID+suffix)
	}
}

// markOffline turns the draft's event with the index i into an offline decision.
func (d *draft) markOffline(i int, id string) {
	d.events[i].ID, d.events[i].Fact = id, true
	d.adopt(id)
}

func init() {
	declare[EventSettled]("settled", public)
}

// EventSettled records what no user needs to see: that the offline decision with its ID has become obsolete, an Enter, or a ReportRun.
type EventSettled struct {
	Entrants Entrants `json:"entrants,omitempty"`
	Run      *Run     `json:"run,omitempty"` // see trackRuns
	Position uint64   `json:"position,omitempty"`
	unmixed
}

func (e EventSettled) apply(s *State, _ Header) {
	s.addEntrants(e.Entrants)
	if e.Reason == "unmixed" {
		s.Recording.addOutage(Outage{At: e.Until, Since: e.From, Speakers: []rotunda.SSRC{e.SSRC}, Language: e.Language, Unmixed: true})
	}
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
