package room

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"time"

	"rotunda"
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

// preparer is an event that depends on the draft in the same way wherever it is emitted. The method has a pointer receiver.
type preparer interface {
	// prepare completes the event, or emits those that must precede it.
	prepare(*draft)
}

// emit adds an event and applies it to the draft's own copy of the state.
func (d *draft) emit[B Body](body B) {
	p, prepares := any(&body).(preparer)
	if prepares {
		p.prepare(d)
	}
	e := Event{Seq: d.Seq + 1, At: d.now, By: d.by(), Team: d.by() != "" && d.actor.Show != "", Body: body}
	if e.kind().traits&operatorOnly == 0 && e.By != e.User() && d.Moderates(e.By) {
		e.ByName = d.stage[e.By].Name
	}
	d.add(e)
}

func (d *draft) add(e Event) {
	if len(d.events) == 0 {
		d.State = d.State.Clone()
	}
	d.Apply(e)
	d.events = append(d.events, e)
}

// by returns the author of the events that the draft emits now.
func (d *draft) by() rotunda.UserID {
	if d.actor.System {
		return ""
	}
	return d.actor.User
}

// admit does what is common to all commands: the actor is somebody, the room exists and is not over, nobody banned acts, a
// grant is taken up, and the permission table allows it.
func (d *draft) admit(cmd Command) error {
	if err := d.actor.valid(); err != nil {
		return err
	}
	_, creating := cmd.(Create)
	if !creating && (!d.forShow(d.actor) || !Manageable(cmd)) { // a member speaks and consents like any other user
		d.actor.Show = ""
	}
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
	return cmp.Or(d.checkShow(d.actor, cmd), d.checkStandIn(d.actor, cmd))
}

// settled commands make sense in a room that is over: most of them are carried out by its end already.
func settled(cmd Command) bool {
	switch cmd.(type) {
	case End, Erase, CompleteOccurrence, FollowLinks, Enter, RetireLinks, SetAdmission, CloseLink, Unpublish, Withdraw, Present, Absent, Lost, Tick, Report, Unban, StopRecording, DeleteRecording, EditRecording, AddRecordingCopy, MarkRecordingReady, MarkAttendanceReady, WithdrawConsent, AddWithdrawalKey, Speaking,
		ReportRun, KeepRecording, RemoveQuestion, ClosePoll, RemovePoll, Forget, MoveToShow,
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
