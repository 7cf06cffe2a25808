package room

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
	"rotunda/internal/instant"
)

// Decide returns the events that carrying out cmd takes, or why it is refused; it changes nothing. No events and no error
// means that all is already as the command wants it. The errors wrap ErrForbidden, ErrConflict or ErrInvalid. The caller
// gives the events ids and appends them after s.Seq.
func (s *State) Decide(now time.Time, a Actor, cmd Command) ([]Event, error) {
	d := &draft{State: s, now: now.UTC().Truncate(time.Millisecond), actor: a}
	if err := d.admit(cmd); err != nil {
		return nil, err
	}
	if err := cmd.decide(d); err != nil {
		return nil, fmt.Errorf("%s: %w", cmd.Name(), err)
	}
	if len(d.events) > 0 {
		d.settle()
		d.leaveEdge()
	}
	return d.events, nil
}

// draft is a decision being made: the state as it will be after the events so far.
type draft struct {
	*State // Decide's own until the first event, a copy from then on
	now    time.Time
	actor  Actor
	events []Event
}

// emit adds an event and applies it to the draft's own copy of the state.
func (d *draft) emit(e Event) {
	if e.Type == EventEnded {
		d.removeTemporaryPolls()
		d.returnToOwner()
		d.withholdRecording()
	}
	if len(d.events) == 0 {
		d.State = d.State.Clone()
	}
	e.Seq, e.At = d.Seq+1, d.now
	if !d.actor.System {
		e.By = d.actor.User
	}
	e.Confined = d.confined() && e.inheritable() || d.Series.Active() && e.TitleScope != ""
	d.markBot(&e)
	d.stamp(&e)
	d.Apply(e)
	d.events = append(d.events, e)
}

// admit does what is common to all commands: the actor is somebody, the room exists and is not over, nobody banned acts, a
// grant is taken up, and the permission table allows it.
func (d *draft) admit(cmd Command) error {
	if err := d.actor.valid(); err != nil {
		return err
	}
	_, creating := cmd.(Create)
	switch {
	case creating && d.Seq > 0:
		return fmt.Errorf("create: the room already exists: %w", ErrConflict)
	case !creating && d.Seq == 0:
		return fmt.Errorf("%s: there is no such room: %w", cmd.Name(), ErrConflict)
	case creating:
		return nil
	case !d.actor.System && (d.actor.Barred || d.Banned(d.actor.User)) && !survivesBan(cmd):
		return fmt.Errorf("%s: %w", cmd.Name(), ErrBanned)
	case d.Phase == Ended && !settled(cmd):
		return fmt.Errorf("%s: %w", cmd.Name(), ErrEnded)
	}
	if u := cmd.subject(d.State, d.actor); u != "" {
		if err := u.Valid(); err != nil {
			return fmt.Errorf("user: %w: %v", ErrInvalid, err)
		}
	}
	if _, explicit := cmd.(Claim); d.actor.Grant && !explicit && d.Phase != Ended {
		d.claim() // a grant that cannot be taken up leaves the actor as they are
	}
	if !d.allowed(d.actor, cmd) {
		return fmt.Errorf("%s as %s: %w", cmd.Name(), d.effective(d.actor), ErrForbidden)
	}
	return d.checkStandIn(d.actor, cmd)
}

// settled commands make sense in a room that is over: most of them are carried out by its end already.
func settled(cmd Command) bool {
	switch cmd.(type) {
	case End, Erase, CompleteOccurrence, FollowLinks, Enter, RetireLinks, SetAdmission, CloseLink, Unpublish, Withdraw, Present, Absent, Lost, Tick, Report, Unban, StopRecording, DeleteRecording, EditRecording, AddRecordingCopy, MarkRecordingReady, MarkAttendanceReady, WithdrawConsent, AddWithdrawalKey, Speaking,
		ReportRun, KeepRecording, RemoveQuestion, ClosePoll, RemovePoll, Forget,
		Unpin:
		return true
	}
	return false
}

// survivesBan reports whether a banned user may give the command. A ban does not end their control over their voice or their recording.
func survivesBan(cmd Command) bool {
	switch cmd.(type) {
	case WithdrawConsent, AddWithdrawalKey, EditRecording, KeepRecording, DeleteRecording:
		return true
	}
	return false
}

func (a Actor) valid() error {
	if a.System {
		return nil
	}
	if err := a.User.Valid(); err != nil {
		return fmt.Errorf("actor: %w: %v", ErrInvalid, err)
	}
	if a.Role != rotunda.NoRole && a.Role.Rank() == 0 {
		return fmt.Errorf("actor: %w: unknown role %.20q", ErrInvalid, string(a.Role))
	}
	return nil
}

// ssrc is the wire identity of u: the one they have, or one from a hash of the id, moved on past those taken. It is never 0.
func (s *State) ssrc(u rotunda.UserID) rotunda.SSRC {
	if v := s.voices[u]; v.ssrc != 0 {
		return v.ssrc
	}
	h := fnv.New32a()
	h.Write([]byte(u))
	id := rotunda.SSRC(h.Sum32())
	taken := func() bool {
		for _, v := range s.voices {
			if v.ssrc == id {
				return true
			}
		}
		return id == 0
	}
	for taken() {
		id++
	}
	return id
}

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

func (c Edit) decide(d *draft) error {
	if c.TitleScope != "" {
		return c.decideScoped(d)
	}
	next := d.Details
	set(&next.Title, c.Title)
	set(&next.Description, c.Description)
	set(&next.Rules, c.Rules)
	set(&next.Tags, c.Tags)
	set(&next.Language, c.Language)
	if c.Mode != nil && *c.Mode != next.Mode {
		next.Mode = *c.Mode
		next.Policy = next.Mode.preset(next.Policy)
	}
	set(&next.Askers, c.Askers)
	next.Policy = next.Policy.With(c.Policy)
	if c.StartsAt != nil {
		if d.Phase != Scheduled {
			return fmt.Errorf("cannot change startsAt after the room has started: %w", ErrConflict)
		}
		if c.StartsAt.IsZero() {
			return fmt.Errorf("startsAt: %w: must be a time", ErrInvalid)
		}
		next.StartsAt = at(c.StartsAt)
		if err := d.planned(next.StartsAt); err != nil && !(next.StartsAt.Equal(d.Details.StartsAt) && next.StartsAt.After(d.now)) {
			return err // an earlier release may have accepted a later time, and clients send it back unchanged
		}
		if passed := d.Series.Repeat.Following(instant.Later(d.now, d.Details.StartsAt), 1); !c.SkipLater && len(passed) > 0 && !passed[0].After(next.StartsAt) {
			return fmt.Errorf("startsAt: the series would lose its occurrence at %s; choose an earlier time, or set skipLater: %w",
				passed[0].Format(time.RFC3339), ErrConflict)
		}
	}
	next, err := next.checked()
	if err != nil {
		return err
	}
	if n := len(d.stage); next.Policy.SpeakersMax < n && next.Policy.SpeakersMax != d.Details.Policy.SpeakersMax {
		return fmt.Errorf("policy.speakersMax %d is less than the %d users on stage: %w", next.Policy.SpeakersMax, n, ErrConflict)
	}
	if n := d.cohosts(""); next.Policy.CohostsMax < n && next.Policy.CohostsMax != d.Details.Policy.CohostsMax {
		return fmt.Errorf("policy.cohostsMax %d is less than the current %d co-hosts: %w", next.Policy.CohostsMax, n, ErrConflict)
	}
	before := d.Details.Mode
	if len(next.changed(d.Details)) > 0 {
		if d.locksFloor(next) {
			d.clearFloor()
		}
		d.emit(editEvent(d.Details, next))
		d.rotate(before)
	}
	d.renameHost()
	return nil
}
