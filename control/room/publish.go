package room

import (
	"cmp"
	"fmt"
	"time"

	"rotunda"
)

// Publish says that the actor's mic session was opened at Node. The host's microphone brings the room's home with it.
type Publish struct {
	Node      rotunda.NodeID
	Edge      bool // Node is an edge
	Device    Device
	Session   rotunda.Session `json:",omitempty"`
	Counted   bool            // the node reports the session's runs; those of release 0.8.0 do not
	Reconnect bool            // the client reconnects automatically, so it must not replace another device
	Resumes   rotunda.Epoch   // if not 0, the session is the one with this epoch, which the log has dropped; see DroppedMic
}

// Unpublish says that User's mic session of that Epoch is over. It changes nothing where there is a newer one.
type Unpublish struct {
	User  rotunda.UserID // empty: the actor
	Epoch rotunda.Epoch
	Node  rotunda.NodeID // that held the session; empty: any
	Lost  bool           `json:",omitempty"` // the session timed out
}

func (Publish) Name() string   { return "publish" }
func (Unpublish) Name() string { return "unpublish" }

func (Publish) subject(_ *State, a Actor) rotunda.UserID { return a.User }
func (c Unpublish) subject(_ *State, a Actor) rotunda.UserID {
	return cmp.Or(c.User, a.User)
}

func (c Publish) decide(d *draft) error {
	if err := c.open(d); err != nil {
		return err
	}
	d.follow(d.actor.User)
	return nil
}

// open assigns the next epoch to the actor's new session.
func (c Publish) open(d *draft) error {
	if err := c.Node.Valid(); err != nil {
		return fmt.Errorf("node: %w: %v", ErrInvalid, err)
	}
	if d.Phase != Live && !d.Backstage() {
		return ErrNotLive
	}
	u := d.actor.User
	if err := d.checkDevice(u, c); err != nil {
		return err
	}
	moves := d.stage[u].Live || c.Resumes != 0 // to another node, say: that is no entry
	d.emit(Event{Type: EventPublished, User: u, Node: c.Node, Edge: c.Edge, Epoch: d.nextMicEpoch(u), Device: c.Device.ID, Counted: c.Counted, Session: c.Session})
	if d.Details.Policy.MuteOnEntry && !moves && !d.Muted(u) {
		d.emitAsNode(Event{Type: EventMuted, User: u})
	}
	return nil
}

// unpublishedLost is the Reason of an EventUnpublished whose session timed out.
const unpublishedLost = "lost"

func (c Unpublish) decide(d *draft) error {
	u := c.subject(d.State, d.actor)
	if p := d.stage[u]; p.Live && p.Epoch == c.Epoch && (c.Node == "" || c.Node == p.Node) {
		e := Event{Type: EventUnpublished, User: u, Epoch: c.Epoch}
		if c.Lost {
			e.Reason = unpublishedLost
		}
		d.emit(e)
	}
	return nil
}

func (s *State) applyPublished(e Event) {
	v := s.voices[e.User]
	v.epoch, v.device = e.Epoch, e.Device
	if !e.Fact { // an offline decision does not record whether the user is a bot
		v.bot = e.Bot
	}
	put(&s.voices, e.User, v)
	s.change(e.User, func(p *Participant) {
		p.Live, p.Node, p.Epoch, p.Session, p.Lost, p.Counted = true, e.Node, e.Epoch, e.Session, time.Time{}, e.Counted
	})
	s.applyPresent(e.User, e.Node)
}

func (s *State) applyUnpublished(e Event) {
	s.change(e.User, func(p *Participant) {
		if p.Live = p.Live && p.Epoch != e.Epoch; !p.Live && e.Reason == unpublishedLost {
			p.Lost = e.At
		}
	})
}
