package api

import (
	"encoding/json"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/live"
	"rotunda/control/room"
)

// EndCommand returns the command that ends a room and records its audience. p may be nil.
func EndCommand(p live.Presence, id rotunda.RoomID, reason string) room.End {
	c := room.End{Reason: reason}
	if p != nil {
		c.Listeners, c.Heard = p.Listeners(id)
		c.Totals = p.Totals(id)
		c.Peak = p.Peak(id) // after Totals, which may wait
	}
	return c
}

// encodeAside is an event that is in no log, as text/event-stream has it: without an id, so that it does not move the reader's
// place (HTML standard §9.2.6).
func encodeAside(event string, data json.RawMessage) []byte {
	b := make([]byte, 0, len(data)+40)
	b = append(b, "event: "+event+"\ndata: "...)
	for _, c := range data {
		if c != '\n' && c != '\r' { // JSON has them between tokens only
			b = append(b, c)
		}
	}
	return append(b, "\n\n"...)
}

// attendee is a person as Presence gets to know them.
func (a *API) attendee(c token.Claims) live.Attendee {
	p, _ := a.cfg.People.Profile(c.User)
	return live.Attendee{User: c.User, Name: c.Name, Avatar: personOf(c.User, p).Avatar, Bot: c.Bot, GuestSince: c.GuestCreated()}
}

// These types are those of package live, under the names that the recording feature uses.
type (
	RewindQuery = live.RewindQuery
	Rewound     = live.Rewound
)
