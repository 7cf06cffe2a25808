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
	OlderNodes  bool           // some nodes lack rotunda.CapabilitySeriesBans
	Show        rotunda.UserID // the room's owner, if that is a show; the caller checks the team
	ShowName    string

	inherited *inheritance // set by State.NextOccurrence
}

// Start takes a scheduled room live.
type Start struct{}

// End ends the room permanently.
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
	d.actor.Show = c.Show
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
	created := EventCreated{
		User: host.User, Name: sanitize.Name(host.Name), SSRC: d.ssrc(host.User), Role: rotunda.Host,
		Node: c.Node, Epoch: 1, Details: &details, Fence: c.Fence, Hitless: c.Hitless, External: external, Origin: c.Origin, Setup: c.setup(),
		Show: c.Show, ShowName: c.ShowName,
	}
	if host.User == d.actor.User {
		created.Bot = d.actor.Bot
		if details.StartsAt.IsZero() { // the host of a scheduled room may choose a picture until it starts
			created.Avatar = d.actor.Avatar
		}
	}
	if admission.Creator != "" { // a public room's event has no admission
		created.Admission = admission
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
		_ = d.takeOver() // if the stage is full, the host stays
		d.renameHost()
		d.emit(EventStarted{})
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
		d.emit(EventEnded{Reason: reason, Operator: c.Operator, Totals: c.Totals, Count: d.sampleCount(c.Heard, c.Listeners, c.Peak)})
	}
	return nil
}

// OperatorEnd records that an operator has ended a room.
type OperatorEnd struct {
	At     time.Time `json:"at" doc:"The time of the event." example:"2026-11-23T12:30:00Z"`
	Reason string    `json:"reason,omitempty" doc:"The operator's reason, if one was given." example:"Spam."`
}

func init() {
	declare[EventCreated]("created", public|recorded)
	declare[EventStarted]("started", public|recorded)
	declare[EventEnded]("ended", public|urgent|recorded)
}

// EventCreated is the first event of a room. User is its host, and Node its home.
type EventCreated struct {
	seat
	identity
	program
	Role      rotunda.Role   `json:"role,omitempty"`
	Details   *Details       `json:"details,omitempty"`
	Fence     rotunda.Fence  `json:"fence,omitempty"`
	Hitless   Hitless        `json:"hitless,omitempty"`
	External  string         `json:"externalId,omitempty"`
	Origin    rotunda.NodeID `json:"origin,omitempty"`
	Admission Admission      `json:"admission,omitzero"`
	Setup     Setup          `json:"setup,omitzero"`
	Show      rotunda.UserID `json:"show,omitempty"`
	ShowName  string         `json:"showName,omitempty"`
}

func (e EventCreated) apply(s *State, h Header) {
	if h.By == e.User { // otherwise a back end has named the host
		s.trackIssue(h, InvitationLink, e.Admission.Link, "")
	}
	replace(&s.Details, e.Details)
	s.Details.Policy = s.Details.Policy.filled()
	s.Phase, s.CreatedAt = Scheduled, h.At
	if s.Details.StartsAt.IsZero() {
		s.Phase, s.StartedAt = Live, h.At
	}
	s.Home = e.Node
	s.Epoch, s.given = 1, 1
	s.Fence, s.Hitless = e.Fence, e.Hitless
	s.External, s.Origin = e.External, e.Origin
	s.Admission, s.Setup = e.Admission, e.Setup
	s.Show, s.ShowName = e.Show, e.ShowName
	if e.Setup.Attendance {
		s.Attendance.Owner = cmp.Or(e.Show, e.User)
	}
	s.RulesVersion = 1
	s.enter(h, e.seat, e.identity, rotunda.Host)
	s.promote(h, e.User, "")
}

// EventStarted takes a scheduled room live.
type EventStarted struct {
	Owner rotunda.UserID `json:"owner,omitempty"` // of the recording, if the room has got another host since it was switched on
}

func (e *EventStarted) prepare(d *draft) {
	if d.Show == "" && d.Recording.On && d.Recording.Owner != d.Owner() {
		e.Owner = d.Owner()
	}
}

func (e EventStarted) apply(s *State, h Header) {
	if r := &s.Recording; e.Owner != "" {
		r.Owner, r.OwnerName, r.PublishedBy = e.Owner, s.stage[e.Owner].Name, ""
	}
	if s.Phase == Scheduled && s.Recording.On {
		s.Recording.Title = s.Details.Title
	}
	s.Phase, s.StartedAt = Live, h.At
	s.restartHold(h.At)
}

// EventEnded ends the room. A node gives a reason such as EndedEmpty.
type EventEnded struct {
	cause
	statistics
	Operator bool `json:"operator,omitempty"` // an operator has ended the room
}

func (*EventEnded) prepare(d *draft) {
	d.removeTemporaryPolls()
	d.returnToOwner()
	d.withholdRecording()
}

func (e EventEnded) apply(s *State, h Header) {
	s.cancelPreparedRecording()
	s.endSuspension(h.At)
	s.Details.Title, s.titles.Room = s.ownTitle(), ""
	if e.Operator {
		s.OperatorEnd = OperatorEnd{h.At, e.Reason}
	}
	s.addStatistics(e.statistics, h.At)
	s.Phase, s.EndedAt = Ended, h.At
	s.Recording.On, s.Recording.Suspended = false, false
	s.Standby = Standby{}
	s.queue, s.invited = speakerQueue{}, nil
	s.exempted, s.bots = nil, nil
	s.formers = nil
	s.HeldSince, s.RaidSince = time.Time{}, time.Time{}
	s.endTurn(s.Rotation.User, h.At)
	s.Rotation, s.pace = Rotation{}, pace{}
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
