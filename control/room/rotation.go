package room

import (
	"cmp"
	"fmt"
	"time"

	"rotunda"
	"rotunda/internal/instant"
)

// Bounds of a turn, in seconds.
const (
	turnMin   Seconds = 10
	turnMax   Seconds = 3600
	warnUsual Seconds = 10 // before the end, where nothing else is said; at most half a turn
)

// turnGrace is how long a disconnected speaker keeps their turn. It covers a reload or a move to another node.
const turnGrace = 10 * time.Second

// Rotation is how the people in the queue take turns, each in order and for the same time. Its zero value is none.
type Rotation struct {
	Turn   Seconds // how long a turn lasts; 0: no rotation
	Warn   Seconds // how long before its end the speaker is warned; 0: not
	User   rotunda.UserID
	Began  time.Time
	Until  time.Time
	Warned bool
}

// Rotate starts a rotation, or changes the length of the turns to come.
type Rotate struct {
	Turn Seconds  // 0: the policy's
	Warn *Seconds // nil: the usual
}

// NextTurn ends the present turn.
type NextTurn struct{}

// ExtendTurn makes the present turn longer.
type ExtendTurn struct{ By Seconds }

// StopRotation ends the rotation. Whoever has a turn stays on stage.
type StopRotation struct{}

func (Rotate) Name() string       { return "rotate" }
func (NextTurn) Name() string     { return "rotation_next" }
func (ExtendTurn) Name() string   { return "rotation_extend" }
func (StopRotation) Name() string { return "rotation_stop" }

func (Rotate) subject(*State, Actor) rotunda.UserID       { return "" }
func (NextTurn) subject(*State, Actor) rotunda.UserID     { return "" }
func (ExtendTurn) subject(*State, Actor) rotunda.UserID   { return "" }
func (StopRotation) subject(*State, Actor) rotunda.UserID { return "" }

func (c Rotate) decide(d *draft) error {
	turn := c.Turn
	turn = cmp.Or(turn, d.Details.Policy.Turn)
	if turn < turnMin || turn > turnMax {
		return fmt.Errorf("turn: %w: %d to %d seconds", ErrInvalid, turnMin, turnMax)
	}
	warn := min(warnUsual, turn/2)
	set(&warn, c.Warn)
	if warn < 0 || warn > turn/2 {
		return fmt.Errorf("warn: %w: must be 0 to %d seconds (half a turn)", ErrInvalid, turn/2)
	}
	if d.Phase != Live {
		return ErrNotLive
	}
	if d.Details.Policy.FloorLock {
		d.clearFloor() // the lock may have been suspended
	}
	if d.Rotation.Turn != turn || d.Rotation.Warn != warn {
		d.emit(EventRotationStarted{Turn: turn, Warn: warn})
	}
	return nil
}

func (NextTurn) decide(d *draft) error {
	if d.Rotation.User == "" {
		return fmt.Errorf("no turn is in progress: %w", ErrConflict)
	}
	d.emit(EventTurnEnded{User: d.Rotation.User})
	return nil
}

func (c ExtendTurn) decide(d *draft) error {
	r := d.Rotation
	switch {
	case c.By < 1 || c.By > turnMax:
		return fmt.Errorf("by: %w: 1 to %d seconds", ErrInvalid, turnMax)
	case r.User == "":
		return fmt.Errorf("no turn is in progress: %w", ErrConflict)
	case r.Until.Sub(r.Began)+c.By.Duration() > 4*turnMax.Duration():
		return fmt.Errorf("a turn cannot be longer than %v: %w", 4*turnMax.Duration(), ErrConflict)
	}
	d.emit(EventTurnExtended{User: r.User, Until: r.Until.Add(c.By.Duration())})
	return nil
}

func (StopRotation) decide(d *draft) error {
	if d.Rotation.Turn > 0 {
		d.emit(EventRotationStopped{})
	}
	return nil
}

// rotate starts the rotation that the room's mode asks for, or stops it where the mode is another one now.
func (d *draft) rotate(before Mode) {
	switch mode := d.Details.Mode; {
	case d.Phase != Live || mode == before:
	case mode == Rotating && d.Rotation.Turn == 0:
		turn := d.Details.Policy.Turn
		d.emit(EventRotationStarted{Turn: turn, Warn: min(warnUsual, turn/2)})
	case before == Rotating && d.Rotation.Turn > 0:
		d.emit(EventRotationStopped{})
	}
}

// nextTurn starts a turn if none is in progress and the stage has a place. Silenced users are skipped, and keep their place in the queue.
func (d *draft) nextTurn() {
	if d.Phase != Live || d.Rotation.Turn == 0 || d.Rotation.User != "" || d.queue.n == 0 || d.Raided() || d.place() != nil {
		return
	}
	for next := range d.queue.all() {
		if !d.Silenced(next.User) {
			d.emitAsNode(EventTurn{User: next.User, Name: next.Name, SSRC: d.ssrc(next.User), Until: d.now.Add(d.Rotation.Turn.Duration())})
			return
		}
	}
}

// turnEnd returns when the current turn ends. That is before its time is up if the speaker is silenced or away.
func (s *State) turnEnd() time.Time {
	r := s.Rotation
	if s.voices[r.User].silenced {
		return r.Began
	}
	if away := s.stage[r.User].Away; !away.IsZero() {
		return instant.Sooner(r.Until, away.Add(turnGrace))
	}
	return r.Until
}

// turnDue is when the speaker is to be warned or the turn is over; zero: nobody has a turn.
func (s *State) turnDue() time.Time {
	r := s.Rotation
	switch {
	case r.User == "":
		return time.Time{}
	case r.Warn > 0 && !r.Warned:
		return instant.Sooner(s.turnEnd(), r.Until.Add(-r.Warn.Duration()))
	}
	return s.turnEnd()
}

// turnOn does what turnDue waited for.
func (d *draft) turnOn(now time.Time) {
	if d.turnEnd().After(now) {
		d.emitAsNode(EventTurnWarned{User: d.Rotation.User})
		return
	}
	d.emitAsNode(EventTurnEnded{User: d.Rotation.User})
}

// AwaitsTurnSpeaker reports whether no node has reported on the speaker since their turn began.
func (s *State) AwaitsTurnSpeaker() bool {
	return s.Rotation.User != "" && !s.stage[s.Rotation.User].heardOf()
}

func init() {
	declare[EventRotationStarted]("rotation_started", public|recorded)
	declare[EventRotationStopped]("rotation_stopped", public|recorded)
	declare[EventTurn]("turn", public)
	declare[EventTurnWarned]("turn_warned", public)
	declare[EventTurnExtended]("turn_extended", public)
	declare[EventTurnEnded]("turn_ended", public|urgent)
}

// EventRotationStarted starts a rotation, or changes the length of its turns.
type EventRotationStarted struct {
	Turn Seconds `json:"turn,omitempty"`
	Warn Seconds `json:"warn,omitempty"`
}

func (e EventRotationStarted) apply(s *State, h Header) {
	if s.Rotation.Turn != e.Turn {
		s.pace = pace{Since: h.At}
	}
	s.Rotation.Turn, s.Rotation.Warn = e.Turn, e.Warn
}

// EventRotationStopped ends the rotation.
type EventRotationStopped struct{}

func (EventRotationStopped) apply(s *State, h Header) {
	s.endTurn(s.Rotation.User, h.At)
	s.Rotation, s.pace = Rotation{}, pace{Since: h.At}
}

// EventTurn puts the next user on stage for their turn.
type EventTurn struct {
	seat
	period
}

func (e EventTurn) apply(s *State, h Header) {
	s.enter(h, e.seat, identity{}, rotunda.Speaker)
	s.Rotation = Rotation{Turn: s.Rotation.Turn, Warn: s.Rotation.Warn, User: e.User, Began: h.At, Until: e.Until}
	s.talked(e.User, func(t *Talk) { t.Turns++ })
}

// EventTurnWarned announces that the turn is about to end.
type EventTurnWarned struct{ target }

func (EventTurnWarned) apply(s *State, _ Header) { s.Rotation.Warned = true }

// EventTurnExtended extends the turn.
type EventTurnExtended struct {
	target
	period
}

func (e EventTurnExtended) apply(s *State, _ Header) {
	s.Rotation.Until, s.Rotation.Warned = e.Until, false
}

// EventTurnEnded ends the turn, and takes its speaker off the stage.
type EventTurnEnded struct{ affected }

func (e EventTurnEnded) apply(s *State, h Header) { s.leave(h, e.User) }

// endTurn closes the books on u's turn, if they have it. It does not take them off the stage.
func (s *State) endTurn(u rotunda.UserID, at time.Time) {
	r := &s.Rotation
	if r.User == "" || r.User != u {
		return
	}
	s.talked(u, func(t *Talk) { t.Held += max(0, at.Sub(r.Began)) })
	s.pace.took(at.Sub(r.Began))
	r.User, r.Began, r.Until, r.Warned = "", time.Time{}, time.Time{}, false
}

// TurnEnd is how a turn ended. The values are those of the label end of rotunda_turn_ratio.
type TurnEnd string

// The ways in which a turn ends.
const (
	TurnTime    TurnEnd = "time"    // its time was up
	TurnSkipped TurnEnd = "skipped" // by the host or a co-host
	TurnLeft    TurnEnd = "left"    // the speaker left, was silenced or got another role, or turns are no longer taken
)

// TurnOver says how long the turn lasted that e ended, over the time that it was given, extensions included, and how it
// ended; ok is false where e ended none. before is the state before e.
func TurnOver(before *State, e Event) (ratio float64, end TurnEnd, ok bool) {
	r := before.Rotation
	if r.User == "" || !r.Until.After(r.Began) {
		return 0, "", false
	}
	end = TurnLeft
	ends := e.Is[EventTurnEnded]() && e.User() == r.User
	switch {
	case ends && e.By == "" && before.turnEnd().Before(r.Until): // silenced or away
	case ends && e.By == "":
		end = TurnTime
	case ends:
		end = TurnSkipped
	default:
		after := before.Clone()
		after.Apply(e)
		if after.Rotation.User == r.User && after.Rotation.Began.Equal(r.Began) {
			return 0, "", false
		}
	}
	return max(0, float64(e.At.Sub(r.Began))/float64(r.Until.Sub(r.Began))), end, true
}
