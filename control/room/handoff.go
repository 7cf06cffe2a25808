package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// A handoff sends the listeners of one room, the source, to another room, the target. The request and its answer are
// in the target's log. The source's log gets only the result, together with the room's end.

const (
	// HandoffAnswerMax is how long the target's host has to answer a request.
	HandoffAnswerMax = time.Minute
	// HandoffUseMax is how long an accepted request stays valid.
	HandoffUseMax = 2 * time.Minute
	// A room accepts at most HandoffsMax requests in any HandoffWindow, and at most one from each user.
	HandoffsMax   = 3
	HandoffWindow = 10 * time.Minute
)

// HandoffStatus is the state of a handoff request.
type HandoffStatus string

// The states of a handoff request.
const (
	HandoffPending  HandoffStatus = "pending"
	HandoffAccepted HandoffStatus = "accepted"
	HandoffDeclined HandoffStatus = "declined"
	HandoffExpired  HandoffStatus = "expired" // computed by StatusAt and never stored
)

// HandoffRequest is another host's request to send their listeners to this room.
type HandoffRequest struct {
	User      rotunda.UserID `json:"user" doc:"The host who made the request." example:"g_7h2k9m4p"`
	Name      string         `json:"name" doc:"That host's display name." example:"Ada"`
	Title     string         `json:"title,omitempty" doc:"The title of that host's room. Omitted unless the room is public and not restricted to regions." example:"Tides"`
	Listeners int            `json:"listeners" doc:"The number of listeners and speakers in that room at the time of the request, without its host." example:"120"`
	Status    HandoffStatus  `json:"status" enum:"pending,accepted,declined,expired" doc:"The state of the request. In a room's state, compare until with the current time to detect expiry." example:"pending"`
	At        time.Time      `json:"at" doc:"The time of the request." example:"2026-11-23T13:00:00Z"`
	Until     time.Time      `json:"until" doc:"When a pending or accepted request expires." example:"2026-11-23T13:01:00Z"`
}

// StatusAt returns the request's state at the given time.
func (r HandoffRequest) StatusAt(now time.Time) HandoffStatus {
	if r.Status != HandoffDeclined && !now.Before(r.Until) {
		return HandoffExpired
	}
	return r.Status
}

// ViewHandoff names the room to which an ended room sent its listeners.
type ViewHandoff struct {
	Room rotunda.RoomID `json:"room" doc:"The room that the listeners are sent to." example:"m8c2t5w9h3de"`
}

// handoffs is a room's handoff state.
type handoffs struct {
	Requests []handoff      `json:"requests,omitempty"` // those of the last HandoffWindow, oldest first; never changed in place
	Blocked  bool           `json:"blocked,omitempty"`  // the host accepts no more requests
	To       rotunda.RoomID `json:"to,omitempty"`       // where this room sent its listeners
}

// handoff is a request and the hash of its source's ID. The ID itself may be a secret.
type handoff struct {
	HandoffRequest
	Source string `json:"source"`
}

// RequestHandoff asks the host to receive the listeners of another room. Use State.HandoffFrom to create it.
type RequestHandoff struct {
	Source    rotunda.RoomID
	Title     string
	Listeners int
}

// AcceptHandoff accepts User's pending request.
type AcceptHandoff struct{ User rotunda.UserID }

// DeclineHandoff declines User's request, or cancels it if the actor is User. With Block, the room also refuses all
// later requests.
type DeclineHandoff struct {
	User  rotunda.UserID
	Block bool
}

// HandOff ends the room and sends its listeners to another room. The caller must first check that room with
// State.CheckHandoff.
type HandOff struct {
	To  rotunda.RoomID
	End End
}

func (RequestHandoff) Name() string { return "handoff_request" }
func (AcceptHandoff) Name() string  { return "handoff_accept" }
func (DeclineHandoff) Name() string { return "handoff_decline" }
func (HandOff) Name() string        { return "handoff" }

func (RequestHandoff) subject(*State, Actor) rotunda.UserID   { return "" }
func (c AcceptHandoff) subject(*State, Actor) rotunda.UserID  { return c.User }
func (c DeclineHandoff) subject(*State, Actor) rotunda.UserID { return c.User }
func (HandOff) subject(*State, Actor) rotunda.UserID          { return "" }

// HandoffFrom returns the request that a may send to the target on behalf of this room. It fails unless a could hand
// this room off now.
func (s *State) HandoffFrom(now time.Time, a Actor, target rotunda.RoomID, listeners int) (RequestHandoff, error) {
	if _, err := s.Decide(now, a, HandOff{To: target}); err != nil {
		return RequestHandoff{}, err
	}
	c := RequestHandoff{Source: s.ID, Listeners: listeners + len(s.stage) - 1} // the speakers follow too
	if s.Visibility() == Public && len(s.Fence) == 0 {
		c.Title = s.Details.Title
	}
	return c, nil
}

// HandoffRequest returns u's most recent request.
func (s *State) HandoffRequest(u rotunda.UserID) (r HandoffRequest, ok bool) {
	h, ok := s.handoffs.of(u)
	return h.HandoffRequest, ok
}

// CheckHandoff returns nil if u may now send the listeners of the source to this room.
func (s *State) CheckHandoff(now time.Time, u rotunda.UserID, source rotunda.RoomID) error {
	if err := s.receivesListeners(); err != nil {
		return err
	}
	if h, ok := s.handoffs.of(u); !ok || h.StatusAt(now) != HandoffAccepted || h.Source != proof(string(source)) || s.Banned(u) {
		return fmt.Errorf("the other room's host has not accepted a request, or it has expired: %w", ErrConflict)
	}
	return nil
}

// receivesListeners returns an error if the room cannot be the target of a handoff. A target must be public, because
// everyone who can read the source learns its ID.
func (s *State) receivesListeners() error {
	switch {
	case s.Phase != Live:
		return fmt.Errorf("the other room is not live: %w", ErrConflict)
	case s.Visibility() != Public:
		return fmt.Errorf("the other room is not public: %w", ErrConflict)
	case s.Locked():
		return fmt.Errorf("the other room is locked: %w", ErrConflict)
	}
	return nil
}

func (h handoffs) of(u rotunda.UserID) (handoff, bool) {
	for _, r := range slices.Backward(h.Requests) {
		if r.User == u {
			return r, true
		}
	}
	return handoff{}, false
}

// recent returns a copy of the requests that count towards the limits at the given time.
func (h handoffs) recent(now time.Time) []handoff {
	return slices.DeleteFunc(slices.Clone(h.Requests), func(r handoff) bool { return now.Sub(r.At) >= HandoffWindow })
}

func (c RequestHandoff) decide(d *draft) error {
	title, err := text("title", c.Title, TitleMax, false)
	if err != nil {
		return err
	}
	if err := d.receivesListeners(); err != nil {
		return err
	}
	u, source := d.actor.User, proof(string(c.Source))
	last, asked := d.handoffs.of(u)
	switch status := last.StatusAt(d.now); {
	case asked && last.Source == source && (status == HandoffPending || status == HandoffAccepted):
		return nil
	case d.handoffs.Blocked:
		return fmt.Errorf("the room's host accepts no more requests: %w", ErrFull)
	case asked && last.Status != HandoffAccepted && d.now.Sub(last.At) < HandoffWindow:
		return fmt.Errorf("you can ask a room once in %v: %w", HandoffWindow, ErrFull)
	case len(d.handoffs.recent(d.now)) >= HandoffsMax:
		return fmt.Errorf("the room has had %d requests in %v: %w", HandoffsMax, HandoffWindow, ErrFull)
	}
	d.emit(EventHandoffRequested{
		User: u, Name: sanitize.Name(d.actor.Name), Title: title, Count: max(0, c.Listeners),
		Source: source, Until: d.now.Add(HandoffAnswerMax),
	})
	return nil
}

func (c AcceptHandoff) decide(d *draft) error {
	h, _ := d.handoffs.of(c.User)
	switch h.StatusAt(d.now) {
	case HandoffAccepted:
		return nil
	case HandoffPending:
		if err := d.receivesListeners(); err != nil {
			return err
		}
		d.emit(EventHandoffAccepted{User: c.User, Until: d.now.Add(HandoffUseMax)})
		return nil
	}
	return fmt.Errorf("%s has no pending request: %w", c.User, ErrConflict)
}

func (c DeclineHandoff) decide(d *draft) error {
	if c.Block && d.effective(d.actor) != rotunda.Host {
		return fmt.Errorf("only the host can block requests: %w", ErrForbidden)
	}
	for _, h := range d.handoffs.Requests {
		status := h.StatusAt(d.now)
		if h.User == c.User && status == HandoffAccepted || (h.User == c.User || c.Block) && status == HandoffPending {
			d.emit(EventHandoffDeclined{User: h.User})
		}
	}
	if c.Block && !d.handoffs.Blocked {
		d.emit(EventHandoffsBlocked{})
	}
	return nil
}

func (c HandOff) decide(d *draft) error {
	switch {
	case c.To.Valid() != nil || c.To == d.ID:
		return fmt.Errorf("room: %w: must be the ID of another room", ErrInvalid)
	case c.To.Private():
		return fmt.Errorf("the other room is not public: %w", ErrConflict)
	case d.Phase != Live:
		return ErrNotLive
	}
	d.emit(EventHandedOff{Room: c.To})
	return c.End.decide(d)
}

func init() {
	declare[EventHandoffRequested]("handoff_requested", 0)
	declare[EventHandoffAccepted]("handoff_accepted", 0)
	declare[EventHandoffDeclined]("handoff_declined", 0)
	declare[EventHandoffsBlocked]("handoffs_blocked", 0)
	declare[EventHandedOff]("handed_off", public)
}

// EventHandoffRequested is another host's request to send their listeners to this room.
type EventHandoffRequested struct {
	named
	period
	Title  string `json:"note,omitempty"`   // of the source
	Count  int    `json:"count,omitempty"`  // of its listeners
	Source string `json:"source,omitempty"` // the hash of its ID
}

func (e EventHandoffRequested) apply(s *State, h Header) {
	r := HandoffRequest{User: e.User, Name: e.Name, Title: e.Title, Listeners: e.Count, Status: HandoffPending, At: h.At, Until: e.Until}
	s.handoffs.Requests = append(s.handoffs.recent(h.At), handoff{r, e.Source})
}

// EventHandoffAccepted accepts a user's request.
type EventHandoffAccepted struct {
	target
	period
}

func (e EventHandoffAccepted) apply(s *State, _ Header) {
	s.handoffs.answer(e.User, func(r *handoff) { r.Status, r.Until = HandoffAccepted, e.Until })
}

// EventHandoffDeclined declines or cancels a user's request.
type EventHandoffDeclined struct{ target }

func (e EventHandoffDeclined) apply(s *State, _ Header) {
	s.handoffs.answer(e.User, func(r *handoff) { r.Status = HandoffDeclined })
}

// EventHandoffsBlocked refuses all later requests.
type EventHandoffsBlocked struct{}

func (EventHandoffsBlocked) apply(s *State, _ Header) { s.handoffs.Blocked = true }

// EventHandedOff sends the listeners to another room.
type EventHandedOff struct {
	Room rotunda.RoomID `json:"room,omitempty"`
}

func (e EventHandedOff) apply(s *State, _ Header) { s.handoffs.To = e.Room }

// answer edits u's most recent request.
func (h *handoffs) answer(u rotunda.UserID, edit func(*handoff)) {
	h.Requests = slices.Clone(h.Requests)
	for i, r := range slices.Backward(h.Requests) {
		if r.User == u {
			edit(&h.Requests[i])
			return
		}
	}
}

// viewHandoffs adds the result of a handoff to v and, for the host and co-hosts, the requests.
func (s *State) viewHandoffs(v *View, u rotunda.UserID) {
	if s.handoffs.To != "" {
		v.Handoff = &ViewHandoff{Room: s.handoffs.To}
	}
	if s.Phase != Live || !s.Moderates(u) {
		return
	}
	for _, h := range s.handoffs.Requests {
		put(&v.HandoffRequests, h.User, h.HandoffRequest)
	}
}
