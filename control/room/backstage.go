package room

import (
	"fmt"
	"slices"
	"time"

	"rotunda"
)

const (
	// BackstageMax is how long the backstage stays open after the last OpenBackstage command.
	BackstageMax = 2 * time.Hour
	// backstageRenewal is the smallest extension of the backstage that is written to the log.
	backstageRenewal = time.Minute
	// backstageNodesMax limits the events that closing the backstage writes, because a decision has a maximum size.
	backstageNodesMax = 16
)

// OpenBackstage lets the users on the stage of a scheduled room hear each other. If the backstage is already open, it
// extends it.
type OpenBackstage struct{}

// CloseBackstage disconnects the users who are backstage. The room stays scheduled.
type CloseBackstage struct{}

func (OpenBackstage) Name() string  { return "backstage_open" }
func (CloseBackstage) Name() string { return "backstage_close" }

func (OpenBackstage) subject(*State, Actor) rotunda.UserID  { return "" }
func (CloseBackstage) subject(*State, Actor) rotunda.UserID { return "" }

// ViewBackstage describes an open backstage.
type ViewBackstage struct {
	Until time.Time `json:"until" doc:"When the backstage closes, unless a user opens it again." example:"2026-11-23T13:45:00Z"`
}

// Backstage reports whether the room is scheduled and its backstage is open.
func (s *State) Backstage() bool { return s.Phase == Scheduled && !s.backstageUntil.IsZero() }

// CanHear reports whether the room's phase allows u to receive audio. Admitted checks bans and the lock.
func (s *State) CanHear(u rotunda.UserID) bool { return s.Phase == Live || s.CanSpeak(u) }

// viewBackstage adds the backstage to v. While it is closed, nodes report no presence, so no user is shown as away.
func (s *State) viewBackstage(v *View) {
	switch {
	case s.Backstage():
		v.Backstage = &ViewBackstage{Until: s.backstageUntil}
	case s.Phase == Scheduled:
		for u, p := range v.Participants {
			p.Away = nil
			v.Participants[u] = p
		}
	}
}

// backstageDue returns when the backstage closes, or the zero time if it is not open.
func (s *State) backstageDue() time.Time {
	if !s.Backstage() {
		return time.Time{}
	}
	return s.backstageUntil
}

// nextMicEpoch returns the epoch of u's next microphone session. A session that opens backstage skips one epoch and
// sends on the skipped one until the room is live. No mixer subscribes to that stream; see desired.Room.
func (s *State) nextMicEpoch(u rotunda.UserID) rotunda.Epoch {
	if s.Backstage() {
		return s.MicEpoch(u) + 2
	}
	return s.MicEpoch(u) + 1
}

func (OpenBackstage) decide(d *draft) error {
	if d.Phase != Scheduled {
		return fmt.Errorf("the room has already started: %w", ErrConflict)
	}
	if until := d.now.Add(BackstageMax); until.Sub(d.backstageUntil) >= backstageRenewal {
		d.emit(EventBackstageOpened{Until: until})
	}
	return nil
}

func (CloseBackstage) decide(d *draft) error {
	if d.Backstage() {
		d.closeBackstage(d.emit)
	}
	return nil
}

// closeBackstage closes the backstage and ends its sessions in the log. Nodes do not report presence in a scheduled
// room without a backstage, so the users would otherwise stay listed as connected.
func (d *draft) closeBackstage(emit func(EventBackstageClosed)) {
	var nodes []rotunda.NodeID
	for _, p := range d.stage {
		nodes = append(nodes, p.Nodes...)
		if p.Live {
			nodes = append(nodes, p.Node)
		}
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	emit(EventBackstageClosed{})
	for _, node := range nodes[:min(len(nodes), backstageNodesMax)] {
		d.emitAsNode(EventGone{Node: node})
	}
}

func init() {
	declare[EventBackstageOpened]("backstage_opened", public)
	declare[EventBackstageClosed]("backstage_closed", public|urgent)
}

// EventBackstageOpened opens or extends the backstage.
type EventBackstageOpened struct{ period }

func (e EventBackstageOpened) apply(s *State, _ Header) { s.backstageUntil = e.Until }

// EventBackstageClosed closes the backstage.
type EventBackstageClosed struct{}

func (EventBackstageClosed) apply(s *State, _ Header) { s.backstageUntil = time.Time{} }
