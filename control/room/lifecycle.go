package room

import (
	"cmp"
	"fmt"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// Create makes a room, live at once or, with StartsAt, scheduled; the actor or Host becomes its host, on stage and muted.
type Create struct {
	Title       string
	Description string
	Rules       string
	Mode        Mode // empty: Discussion
	Tags        []string
	Language    string
	StartsAt    *time.Time
	Askers      []rotunda.UserID
	Policy      PolicyEdit
	Node        rotunda.NodeID // the room's first home
	Fence       rotunda.Fence  // the regions that the room stays in, for ever; empty: no fence
	Hitless     Hitless        // for ever, too
	External    string         // what a back end calls the room; for ever, too
	Origin      rotunda.NodeID // see State.Origin
	Admission   SetAdmission   // the zero value makes a public room
	Repeat      SetRepeat      // the zero value makes a room that does not repeat
	Host        AssignedHost   // the zero value makes the actor the host
	Record      bool           // switch recording on
	Attendance  bool           // keep attendance

	inherited *inheritance // set by State.NextOccurrence
}

// Start takes a scheduled room live.
type Start struct{}

// End ends the room for good.
type End struct {
	Reason    string
	Heard     bool // Listeners is known
	Listeners int
	Peak      int    // the highest listener count so far; 0 if unknown
	Totals    Totals // zero if unknown
	Operator  bool   // an operator ends the room
}

func (Create) Name() string { return "create" }
func (Start) Name() string  { return "start" }
func (End) Name() string    { return "end" }

func (Create) subject(*State, Actor) rotunda.UserID { return "" }
func (Start) subject(*State, Actor) rotunda.UserID  { return "" }
func (End) subject(*State, Actor) rotunda.UserID    { return "" }

func (c Create) decide(d *draft) error {
	if d.actor.Role != rotunda.NoRole && d.actor.Role != rotunda.Host {
		return fmt.Errorf("the token is limited to the role %s: %w", d.actor.Role, ErrForbidden)
	}
	if right("create", rotunda.Listener, d.actor.System) != Any {
		return ErrForbidden
	}
	if err := c.Node.Valid(); err != nil {
		return fmt.Errorf("node: %w: %v", ErrInvalid, err)
	}
	if d.ID.Fenced() != (len(c.Fence) > 0) {
		return fmt.Errorf("regions: %w: the room ID must indicate whether the room is restricted to regions", ErrInvalid)
	}
	if len(c.Fence) > 0 {
		if err := c.Fence.Valid(); err != nil {
			return fmt.Errorf("regions: %w: %v", ErrInvalid, err)
		}
	}
	external, err := text("externalId", c.External, ExternalMax, false)
	if err != nil {
		return err
	}
	if !c.Hitless.valid() {
		return fmt.Errorf("hitless: %w: must be program or off", ErrInvalid)
	}
	mode := c.Mode
	mode = cmp.Or(mode, Discussion)
	details, err := Details{
		Title: c.Title, Description: c.Description, Rules: c.Rules, Mode: mode, Tags: c.Tags, Language: c.Language,
		StartsAt: at(c.StartsAt), Askers: c.Askers, Policy: mode.usual().With(c.Policy),
	}.checked()
	if err != nil {
		return err
	}
	if err := d.planned(details.StartsAt); err != nil {
		return err
	}
	host, err := c.assignHost(d)
	if err != nil {
		return err
	}
	admission, err := c.Admission.applied(d.State, host.User)
	if err != nil {
		return err
	}
	if c.inherited != nil {
		details.Policy, admission = c.inherited.policy, c.inherited.admission
	}
	created := Event{
		Type: EventCreated, User: host.User, Name: sanitize.Name(host.Name), SSRC: d.ssrc(host.User), Role: rotunda.Host,
		Node: c.Node, Epoch: 1, Details: &details, Fence: c.Fence, Hitless: c.Hitless, External: external, Origin: c.Origin, Setup: c.setup(),
	}
	if admission.Creator != "" { // a public room's event stays as older versions know it
		created.Admission = &admission
	}
	d.emit(created)
	d.rotate("")
	if err := c.joinSeries(d); err != nil {
		return err
	}
	return c.startRecording(d)
}

// at is a time as the log keeps it: UTC, whole seconds; zero for nil.
func at(t *time.Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.UTC().Truncate(time.Second)
}

func (Start) decide(d *draft) error {
	if d.Phase == Scheduled {
		d.renameHost()
		d.emit(Event{Type: EventStarted})
		d.follow(d.Host) // the host may have connected backstage
		d.rotate("")
	}
	return nil
}

func (c End) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	if d.Phase != Ended {
		d.answerCurrent()
		d.emit(Event{Type: EventEnded, Reason: reason, Operator: c.Operator, Totals: c.Totals, Count: d.sampleCount(c.Heard, c.Listeners, c.Peak)})
	}
	return nil
}

func (s *State) applyCreated(e Event) {
	if e.Details != nil {
		s.Details = *e.Details
	}
	s.Details.Policy = s.Details.Policy.filled()
	s.Phase, s.CreatedAt, s.Home, s.Epoch, s.given = Scheduled, e.At, e.Node, 1, 1
	if s.Details.StartsAt.IsZero() {
		s.Phase, s.StartedAt = Live, e.At
	}
	s.Fence, s.Hitless, s.External, s.Origin = e.Fence, e.Hitless, e.External, e.Origin
	replace(&s.Admission, e.Admission)
	if s.Setup = e.Setup; e.Setup.Attendance {
		s.Attendance.Owner = e.User
	}
	s.RulesVersion = 1
	s.enter(e, rotunda.Host)
}

// OperatorEnd records that an operator has ended a room.
type OperatorEnd struct {
	At     time.Time `json:"at" doc:"The time of the event." example:"2026-11-23T12:30:00Z"`
	Reason string    `json:"reason,omitempty" doc:"The operator's reason, if one was given." example:"Spam."`
}

func (s *State) applyEnded(e Event) {
	if e.Operator {
		s.OperatorEnd = OperatorEnd{e.At, e.Reason}
	}
	s.totals = s.totals.merge(e.Totals)
	if e.Count > 0 {
		s.applyAudienceSample(e)
	}
	s.Phase, s.EndedAt, s.Standby, s.Recording.On, s.Recording.Suspended = Ended, e.At, Standby{}, false, false
	s.queue, s.invited, s.exempted, s.formers, s.HeldSince = speakerQueue{}, nil, nil, nil, time.Time{}
	s.endTurn(s.Rotation.User, e.At)
	s.Rotation, s.pace, s.bots, s.RaidSince = Rotation{}, pace{}, nil, time.Time{}
	s.forgetNetworks()
	for r := range s.removed.users.all {
		if r.Temporary && r.Bar == "" {
			s.removed.drop(r.User)
		}
	}
	for u := range s.stage {
		s.change(u, func(p *Participant) { p.Live = false })
	}
}
