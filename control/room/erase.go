package room

import (
	"time"

	"rotunda"
)

// Erase deletes a room's details, participants and user-written text, and ends the room if necessary. Bans that cover
// all of the host's rooms remain, and so does the link to the next occurrence of a series.
type Erase struct {
	Record bool // keep the moderation log
}

func (Erase) Name() string                         { return "erase" }
func (Erase) subject(*State, Actor) rotunda.UserID { return "" }

// keepModerationLog is the Note of an EventErased that keeps the moderation log.
const keepModerationLog = "record"

// Erased records when a room was erased. It is zero if the room was not.
type Erased struct {
	At     time.Time `json:"at,omitzero"`
	Record bool      `json:"record,omitempty"` // the moderation log was kept
}

// FullyErased reports whether the room was erased together with its moderation log.
func (s *State) FullyErased() bool { return !s.Erased.At.IsZero() && !s.Erased.Record }

func (c Erase) decide(d *draft) error {
	if !d.Erased.At.IsZero() && (c.Record || !d.Erased.Record) {
		return nil
	}
	if d.Phase != Ended {
		d.emit(EventEnded{Reason: EndedErased})
	}
	e := EventErased{}
	if c.Record {
		e.Note = keepModerationLog
	}
	d.emit(e)
	return nil
}

func init() {
	declare[EventErased]("erased", public|urgent|recorded)
}

// EventErased replaces the state with what Erase keeps.
type EventErased struct {
	Note string `json:"note,omitempty"` // keepModerationLog or empty
}

func (e EventErased) apply(s *State, h Header) {
	host := s.stage[s.Host]
	var bans removals
	for r := range s.removed.bars.all {
		bans.put(r.User, Removal{By: r.By, At: r.At, Ban: r.Ban, Bar: r.Bar})
	}
	*s = State{
		ID: s.ID, Seq: s.Seq, Phase: Ended, CreatedAt: s.CreatedAt, StartedAt: s.StartedAt, EndedAt: s.EndedAt, Host: s.Host, HostSince: s.HostSince,
		Home: s.Home, Epoch: s.Epoch, Fence: s.Fence, Hitless: s.Hitless, Details: Details{Mode: s.Details.Mode, Policy: s.Details.Policy},
		Admission: Admission{Unlisted: s.Admission.Unlisted}, given: s.given, epochFloor: s.epochFloor, adopted: s.adopted, removed: bans,
		Erased:  Erased{At: h.At, Record: e.Note == keepModerationLog},
		StandIn: s.StandIn, Show: s.Show,
		Series: Series{Seed: s.Series.Seed, Next: s.Series.Next},
		Setup:  Setup{Attendance: s.Setup.Attendance}, // shows that the room may have attendance rows to delete
	}
	put(&s.stage, s.Host, Participant{User: host.User, Role: rotunda.Host, Muted: true, SSRC: host.SSRC, Epoch: host.Epoch, Since: host.Since})
	put(&s.voices, s.Host, voice{ssrc: host.SSRC, epoch: host.Epoch})
}
