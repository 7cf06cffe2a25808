package room

import (
	"fmt"
	"time"

	"rotunda"
)

// Bounds of moderation.
const (
	warnedMax     = 256   // people whose warnings are remembered, the latest ones
	ReportsMax    = 1_000 // reports from a room
	ReportedMax   = 5     // reports from one person in a room
	ReportNoteMax = 2_000 // characters
)

// Warning is what a person has been warned of.
type Warning struct {
	Count  int // so far
	By     rotunda.UserID
	At     time.Time // the latest
	Reason string    // of the latest
	Public bool      // the latest was said before everybody
	Name   string    `json:",omitempty"` // what the person was called
}

// Warn tells User to stop. With the policy's last warning its sanction follows in the same step.
type Warn struct {
	User   rotunda.UserID
	Called string // what they are called, where the room does not know
	Reason string
	Public bool // before everybody; otherwise User, the host and the co-hosts know
}

// Unban lets User in again. Bans of other rooms stand.
type Unban struct{ User rotunda.UserID }

// Report calls the operator's attention to a person or the room. Nobody in the room learns of it, the host neither.
type Report struct {
	User   rotunda.UserID // empty: the room
	Reason string
	Note   string
}

func (Warn) Name() string   { return "warn" }
func (Unban) Name() string  { return "unban" }
func (Report) Name() string { return "report" }

func (c Warn) subject(*State, Actor) rotunda.UserID   { return c.User }
func (c Unban) subject(*State, Actor) rotunda.UserID  { return c.User }
func (c Report) subject(*State, Actor) rotunda.UserID { return c.User }

func (c Warn) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	switch {
	case err != nil:
		return err
	case reason == "":
		return blank("reason", NoteMax)
	case c.User == "":
		return fmt.Errorf("user: %w: must not be empty", ErrInvalid)
	case c.User == d.actor.User, c.User == d.Host:
		return fmt.Errorf("%s: the target cannot be yourself or the host: %w", c.User, ErrConflict)
	case d.Banned(c.User):
		return fmt.Errorf("%s is banned: %w", c.User, ErrConflict)
	}
	n := d.warnings[c.User].Count + 1
	name := d.called(c.User, c.Called)
	d.emit(EventWarned{User: c.User, Name: name, Reason: reason, Public: c.Public, Count: n})
	policy := d.Details.Policy
	if policy.WarningsMax == 0 || n < policy.WarningsMax {
		return nil
	}
	p, on := d.stage[c.User]
	switch {
	case policy.Sanction != SanctionMute || !on:
		ban := policy.Sanction == SanctionBan && d.bans() < BansMax
		d.emit(EventRemoved{User: c.User, Name: name, Ban: ban, Reason: reason})
		d.retireLinks(c.User, d.removed.of(c.User))
	case !p.Muted:
		d.emit(EventMuted{User: c.User, Reason: reason})
	}
	return nil
}

func (c Unban) decide(d *draft) error {
	if d.Banned(c.User) {
		d.emit(EventUnbanned{User: c.User})
	}
	return nil
}

func (c Report) decide(d *draft) error {
	reason, err := text("reason", c.Reason, NoteMax, true)
	if err != nil {
		return err
	}
	note, err := text("note", c.Note, ReportNoteMax, true)
	switch {
	case err != nil:
		return err
	case reason == "":
		return blank("reason", NoteMax)
	case d.reporters[d.actor.User] >= ReportedMax, d.reports >= ReportsMax:
		return fmt.Errorf("too many reports (%d from this user, %d in total): %w", ReportedMax, ReportsMax, ErrFull)
	}
	d.emit(EventReported{User: c.User, Reason: reason, Note: note})
	return nil
}

func init() {
	declare[EventWarned]("warned", public)
	declare[EventUnbanned]("unbanned", public|privateName)
	declare[EventReported]("reported", operatorOnly|recorded)
}

// EventWarned gives a user a warning.
type EventWarned struct {
	named
	cause
	Public bool `json:"public,omitempty"`
	Count  int  `json:"count,omitempty"` // the number of the warning
}

func (e EventWarned) apply(s *State, h Header) {
	put(&s.warnings, e.User, Warning{Count: s.warnings[e.User].Count + 1, By: h.By, At: h.At, Reason: e.Reason, Public: e.Public, Name: e.Name})
	if len(s.warnings) <= warnedMax {
		return
	}
	u, _ := first(s.warnings, func(_ rotunda.UserID, w Warning) (int64, bool) { return w.At.UnixMilli(), true })
	delete(s.warnings, u)
}

func (e EventWarned) hiddenFrom(*State, rotunda.UserID) bool { return !e.Public }

// EventUnbanned lifts a user's ban.
type EventUnbanned struct{ affected }

func (e EventUnbanned) apply(s *State, h Header) {
	if s.Phase != Scheduled {
		s.opened.unban(e.User, h.At)
	}
	s.removed.drop(e.User)
}

func (e EventUnbanned) hiddenFrom(s *State, reader rotunda.UserID) bool {
	return !s.banIsPublic(e.User) && !s.seesListener(reader, e.User)
}

// EventReported reports a user, or the room if User is empty.
type EventReported struct {
	target
	cause
	Note string `json:"note,omitempty"`
}

func (EventReported) apply(s *State, h Header) {
	s.reports++
	put(&s.reporters, h.By, s.reporters[h.By]+1)
}

// Warned returns what u has been warned of; its Count is 0 where there is nothing.
func (s *State) Warned(u rotunda.UserID) Warning { return s.warnings[u] }

// Bar is one person's ban from all rooms of one host.
type Bar struct {
	User rotunda.UserID `json:"user" doc:"The speaker's user ID." example:"g_7h2k9m4p"`
	Host rotunda.UserID `json:"host" doc:"The host whose rooms the ban covers." example:"g_2c5v8b1n"`
}

// bars lists the bans for all rooms of a host that were made in this one, by person.
func (s *State) bars() []Bar {
	var out []Bar // never more than barsMax bytes as JSON
	for r := range s.removed.bars.all {
		out = append(out, Bar{User: r.User, Host: r.Bar})
	}
	return out
}

// barred is how many bytes the list of bars takes in JSON, with one more of u by host.
func (s *State) barred(u, host rotunda.UserID) int { return barsSize(s.bars()) + len(u) + len(host) }

// barsSize returns how many bytes a list of bars takes in JSON, with one more whose fields are empty.
func barsSize(bars []Bar) int {
	n := (len(bars) + 1) * len(`{"user":"","host":""},`)
	for _, b := range bars {
		n += len(b.User) + len(b.Host)
	}
	return n
}
