package room

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// Bounds of pins.
const (
	PinsMax      = 10   // in the list
	ProposalsMax = 20   // waiting
	ProposedMax  = 3    // waiting, of one person
	URLMax       = 2048 // bytes; links that mail filters wrap have over a thousand
)

// PinID names a pin within its room.
type PinID string

// Pin is a link that the room shows, or that somebody proposes to show.
type Pin struct {
	ID       PinID
	User     rotunda.UserID // who proposed it
	Name     string
	URL      string
	Note     string
	At       time.Time
	Approved bool
	Place    int // among those that are shown, from 1; among the others, grows with every proposal
}

// ProposePin proposes a link. What the host and co-hosts propose is shown at once.
type ProposePin struct {
	URL  string
	Note string
}

// ApprovePin shows a proposed pin, last in the list.
type ApprovePin struct{ Pin PinID }

// MovePin moves a pin that is shown to another place in the list, from 1; a place past the end is the end.
type MovePin struct {
	Pin   PinID
	Place int
}

// Unpin takes a pin or a proposal away.
type Unpin struct{ Pin PinID }

func (ProposePin) Name() string { return "pin" }
func (ApprovePin) Name() string { return "pin_approve" }
func (MovePin) Name() string    { return "pin_move" }
func (Unpin) Name() string      { return "unpin" }

func (ProposePin) subject(_ *State, a Actor) rotunda.UserID { return a.User }
func (ApprovePin) subject(*State, Actor) rotunda.UserID     { return "" }
func (MovePin) subject(*State, Actor) rotunda.UserID        { return "" }
func (c Unpin) subject(s *State, _ Actor) rotunda.UserID    { return s.pins[c.Pin].User }

// Pins lists the pins that are shown, in order, and those that wait for approval, the oldest first.
func (s *State) Pins() (shown, waiting []Pin) {
	for _, p := range slices.SortedFunc(maps.Values(s.pins), func(a, b Pin) int { return cmp.Compare(a.Place, b.Place) }) {
		if p.Approved {
			shown = append(shown, p)
		} else {
			waiting = append(waiting, p)
		}
	}
	return shown, waiting
}

// Proposes reports whether a pin of u's waits for approval.
func (s *State) Proposes(u rotunda.UserID) bool {
	for _, p := range s.pins {
		if !p.Approved && p.User == u {
			return true
		}
	}
	return false
}

func (c ProposePin) decide(d *draft) error {
	address, err := WebLink(c.URL)
	if err != nil {
		return err
	}
	note, err := text("note", c.Note, NoteMax, true)
	if err != nil {
		return err
	}
	shown, waiting := d.Pins()
	user, name := d.author()
	if slices.ContainsFunc(append(shown, waiting...), func(p Pin) bool { return p.URL == address && p.User == user }) {
		return nil
	}
	link := pinnedLink{Pin: PinID(fmt.Sprintf("p%d", d.pinned+1)), User: user, Name: sanitize.Name(name), URL: address, Note: note}
	if d.effective(d.actor).Rank() >= rotunda.Cohost.Rank() {
		if len(shown) >= PinsMax {
			return fmt.Errorf("the room already has %d pins: %w", PinsMax, ErrFull)
		}
		d.emit(EventPinned{link})
		return nil
	}
	mine := len(without(waiting, func(p Pin) bool { return p.User != d.actor.User }))
	if mine >= ProposedMax || len(waiting) >= ProposalsMax {
		return fmt.Errorf("%d proposals are pending, %d of them yours: %w", len(waiting), mine, ErrFull)
	}
	d.emit(EventPinProposed{link})
	return nil
}

// ErrNotALink is the cause of a FieldError about a link.
var ErrNotALink = errors.New("must be an http or https link")

// WebLink normalizes a link that a user has entered. It must be an http or https URL with a host and without a password.
func WebLink(s string) (string, error) {
	s = asPasted(strings.TrimSpace(s))
	if s == "" || len(s) > URLMax {
		return "", FieldError{"url", fmt.Errorf("%w of 1 to %d bytes", ErrNotALink, URLMax)}
	}
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.Opaque != "" {
		return "", FieldError{"url", ErrNotALink}
	}
	for _, r := range u.Host {
		if sanitize.Hidden(r) || r == ' ' {
			return "", FieldError{"url", fmt.Errorf("%w without the character U+%04X in its host", ErrNotALink, r)}
		}
	}
	if s = u.String(); len(s) > URLMax {
		return "", FieldError{"url", fmt.Errorf("%w: %d bytes with its characters escaped, at most %d", sanitize.ErrLong, len(s), URLMax)}
	}
	return s, nil
}

// asPasted is a link as people paste it: with the scheme that they left out, and without one that stood in the field already.
func asPasted(s string) string {
	rest, said := cutScheme(s)
	for again := said; again; {
		var inner string
		if inner, again = cutScheme(rest); again {
			s, rest = rest, inner
		}
	}
	if host, _, _ := strings.Cut(s, "/"); !said && strings.Contains(strings.Trim(host, "."), ".") && !strings.ContainsAny(host, ":@ ") {
		return "https://" + s
	}
	return s
}

func cutScheme(s string) (rest string, said bool) {
	for _, scheme := range []string{"https://", "http://"} {
		if len(s) >= len(scheme) && strings.EqualFold(s[:len(scheme)], scheme) {
			return s[len(scheme):], true
		}
	}
	return s, false
}

func (c ApprovePin) decide(d *draft) error {
	p, ok := d.pins[c.Pin]
	switch shown, _ := d.Pins(); {
	case !ok:
		return errNoPin
	case p.Approved:
		return nil
	case len(shown) >= PinsMax:
		return fmt.Errorf("the room already has %d pins: %w", PinsMax, ErrFull)
	}
	d.emit(EventPinned{Pin: c.Pin, User: p.User})
	return nil
}

var errNoPin = fmt.Errorf("there is no such pin: %w", ErrConflict)

func (c MovePin) decide(d *draft) error {
	shown, _ := d.Pins()
	p, ok := d.pins[c.Pin]
	switch {
	case !ok || !p.Approved:
		return errNoPin
	case c.Place < 1:
		return fmt.Errorf("place: %w: must be at least 1", ErrInvalid)
	}
	if place := min(c.Place, len(shown)); place != p.Place {
		d.emit(EventPinMoved{Pin: c.Pin, Place: place})
	}
	return nil
}

func (c Unpin) decide(d *draft) error {
	if d.Phase == Ended && !d.actor.System { // nodes and operators also remove pins from replays
		return ErrEnded
	}
	if _, ok := d.pins[c.Pin]; ok {
		d.emit(EventUnpinned{Pin: c.Pin, User: d.pins[c.Pin].User})
	}
	return nil
}

func init() {
	declare[EventPinProposed]("pin_proposed", 0)
	declare[EventPinned]("pinned", public)
	declare[EventPinMoved]("pin_moved", public)
	declare[EventUnpinned]("unpinned", public)
}

// pinnedLink is a pin in an event. The approval of a proposal has only Pin and User.
type pinnedLink struct {
	named
	Pin  PinID  `json:"pin,omitempty"`
	URL  string `json:"url,omitempty"`
	Note string `json:"note,omitempty"`
}

// add puts the pin into the state as a proposal, unless it is there already.
func (e pinnedLink) add(s *State, at time.Time) {
	_, known := s.pins[e.Pin]
	if !known {
		s.pinned++
		put(&s.pins, e.Pin, Pin{ID: e.Pin, User: e.User, Name: e.Name, URL: e.URL, Note: e.Note, At: at, Place: int(s.pinned)})
	}
}

// EventPinProposed adds a pin that needs approval.
type EventPinProposed struct{ pinnedLink }

func (e EventPinProposed) apply(s *State, h Header) { e.add(s, h.At) }

// EventPinned shows a new or proposed pin, last in the list.
type EventPinned struct{ pinnedLink }

func (e EventPinned) apply(s *State, h Header) {
	e.add(s, h.At)
	if !s.pins[e.Pin].Approved {
		shown, _ := s.Pins()
		editValue(s.pins, e.Pin, func(p *Pin) { p.Approved, p.Place = true, len(shown)+1 })
	}
}

// EventPinMoved moves a pin in the list.
type EventPinMoved struct {
	Pin   PinID `json:"pin,omitempty"`
	Place int   `json:"place,omitempty"` // from 1
}

func (e EventPinMoved) apply(s *State, _ Header) {
	p, ok := s.pins[e.Pin]
	if !ok || !p.Approved {
		return
	}
	shown, _ := s.Pins()
	shown = slices.DeleteFunc(shown, func(q Pin) bool { return q.ID == e.Pin })
	s.renumber(slices.Insert(shown, min(max(e.Place, 1)-1, len(shown)), p))
}

// EventUnpinned removes a pin or a proposal.
type EventUnpinned struct {
	target
	Pin PinID `json:"pin,omitempty"`
}

func (e EventUnpinned) apply(s *State, _ Header) {
	delete(s.pins, e.Pin)
	shown, _ := s.Pins()
	s.renumber(shown)
}

func (s *State) renumber(shown []Pin) {
	for i, p := range shown {
		p.Place = i + 1
		s.pins[p.ID] = p
	}
}
