package room

import (
	"fmt"

	"rotunda"
)

// Attendance is the part of a room's state that concerns its attendance report. Package attendance stores the report
// itself. Attendance is zero unless Setup.Attendance is set.
type Attendance struct {
	Owner rotunda.UserID `json:"owner,omitempty"` // the room's show, or else its first host
	Ready bool           `json:"ready,omitempty"` // the log has an EventAttendanceReady
}

// ViewAttendance tells everyone in a room that attendance is kept.
type ViewAttendance struct {
	Owner rotunda.UserID `json:"owner" doc:"The room's show, or else its first host. Only this owner and the room's back end can read the report." example:"u17"`
	Ready bool           `json:"ready" doc:"Whether the event attendance_ready has occurred." example:"false"`
}

// MarkAttendanceReady records that the attendance report of an ended room can be read. Only the first such command in a
// room has an effect, so several nodes may send it.
type MarkAttendanceReady struct{}

// Name implements Command.
func (MarkAttendanceReady) Name() string                         { return "attendance_ready" }
func (MarkAttendanceReady) subject(*State, Actor) rotunda.UserID { return "" }

func (MarkAttendanceReady) decide(d *draft) error {
	if d.Phase != Ended {
		return fmt.Errorf("the room has not ended: %w", ErrConflict)
	}
	if d.AwaitsAttendance() {
		d.emit(EventAttendanceReady{})
	}
	return nil
}

func init() {
	declare[EventAttendanceReady]("attendance_ready", public)
}

// EventAttendanceReady announces the attendance report.
type EventAttendanceReady struct{}

func (EventAttendanceReady) apply(s *State, _ Header) { s.Attendance.Ready = true }

// KeepsAttendance reports whether the room has an attendance report, or will have one.
func (s *State) KeepsAttendance() bool { return s.Attendance.Owner != "" }

// AwaitsAttendance reports whether the room has taken place and its attendance report has not been announced yet.
func (s *State) AwaitsAttendance() bool {
	return s.Phase == Ended && !s.Cancelled() && s.KeepsAttendance() && !s.Attendance.Ready
}

// OwnsAttendance reports whether the actor may read the attendance report. A user who became host later may not, because
// the role can pass to any speaker automatically. A token that is limited to a role below host does not grant this right.
func (s *State) OwnsAttendance(a Actor) bool {
	return a.ActsFor(s.Attendance.Owner)
}

func (s *State) viewAttendance(v *View) {
	if s.KeepsAttendance() {
		v.Attendance = new(ViewAttendance(s.Attendance))
	}
}
