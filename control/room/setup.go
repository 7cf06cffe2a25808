package room

import (
	"fmt"

	"rotunda"
)

// Setup holds the options that are chosen when a room is created. The later occurrences of a recurring room inherit them.
type Setup struct {
	// AssignedHost is set if a back end named the host, who may arrive much later than the room starts.
	AssignedHost bool `json:"assignedHost,omitempty"`
	// Record is set if recording is switched on at creation. RecordSeries changes it for later occurrences.
	Record bool `json:"record,omitempty"`
	// Attendance is set if nodes keep track of which signed-in users listen, and for how long.
	Attendance bool `json:"attendance,omitempty"`
}

// AssignedHost names the host of a room that another user creates.
type AssignedHost struct {
	User rotunda.UserID
	Name string
}

// setup returns the new room's options.
func (c Create) setup() Setup {
	if c.inherited != nil {
		return c.inherited.setup
	}
	return Setup{AssignedHost: c.Host != AssignedHost{}, Record: c.Record, Attendance: c.Attendance}
}

// assignHost returns the new room's host. If the command names one, the creator acts as a manager from here on, and
// therefore appears in no event.
func (c Create) assignHost(d *draft) (AssignedHost, error) {
	if c.Host == (AssignedHost{}) {
		return AssignedHost{d.actor.User, d.actor.Name}, nil
	}
	if err := c.Host.User.Valid(); err != nil {
		return AssignedHost{}, fmt.Errorf("host.id: %w: %v", ErrInvalid, err)
	}
	name, err := text("host.name", c.Host.Name, NameMax, false)
	if err != nil {
		return AssignedHost{}, err
	}
	if name == "" {
		return AssignedHost{}, blank("host.name", NameMax)
	}
	d.actor = Manager()
	return AssignedHost{c.Host.User, name}, nil
}

// startRecording switches recording on if the command asks for it. That counts as the host's consent only if the host
// sent the request.
func (c Create) startRecording(d *draft) error {
	switch {
	case !c.Record:
		return nil
	case c.inherited != nil:
		d.emitAsNode(EventRecording{Owner: d.Host})
		return nil
	}
	return Record{}.decide(d)
}
