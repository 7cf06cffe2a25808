package room

import (
	"time"

	"rotunda"
)

// Erase takes names and words out of a room, and ends it where it goes on: what it says of itself, who was there, what people
// wrote. Who is banned from all rooms of the host stays so.
type Erase struct {
	Record bool // the moderation record stays
}

func (Erase) Name() string                         { return "erase" }
func (Erase) subject(*State, Actor) rotunda.UserID { return "" }

// withRecord is the Note of EventErased where the moderation record stays.
const withRecord = "record"

// Erased says that and when names and words were taken out; zero: they were not.
type Erased struct {
	At     time.Time `json:"at,omitzero"`
	Record bool      `json:"record,omitempty"` // the moderation record is there still
}

func (c Erase) decide(d *draft) error {
	if !d.Erased.At.IsZero() && (c.Record || !d.Erased.Record) {
		return nil
	}
	if d.Phase != Ended {
		d.emit(Event{Type: EventEnded, Reason: EndedErased})
	}
	e := Event{Type: EventErased}
	if c.Record {
		e.Note = withRecord
	}
	d.emit(e)
	return nil
}

func (s *State) applyErased(e Event) {
	host := s.stage[s.Host]
	bars := map[rotunda.UserID]Removal{}
	for u, r := range s.removed {
		if r.Bar != "" {
			bars[u] = Removal{By: r.By, At: r.At, Ban: r.Ban, Bar: r.Bar}
		}
	}
	*s = State{
		ID: s.ID, Seq: s.Seq, Phase: Ended, CreatedAt: s.CreatedAt, StartedAt: s.StartedAt, EndedAt: s.EndedAt, Host: s.Host, HostSince: s.HostSince,
		Home: s.Home, Epoch: s.Epoch, Fence: s.Fence, Hitless: s.Hitless, Details: Details{Mode: s.Details.Mode, Policy: s.Details.Policy},
		Admission: Admission{Unlisted: s.Admission.Unlisted}, given: s.given, epochFloor: s.epochFloor, adopted: s.adopted, removed: bars, Erased: Erased{At: e.At, Record: e.Note == withRecord},
	}
	put(&s.stage, s.Host, Participant{User: host.User, Role: rotunda.Host, Muted: true, SSRC: host.SSRC, Epoch: host.Epoch, Since: host.Since})
	put(&s.voices, s.Host, voice{ssrc: host.SSRC, epoch: host.Epoch})
}
