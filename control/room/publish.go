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
	Counted   bool            // the node reports the session's runs; always true, but 0.9.0 nodes read it
	Reconnect bool            // the client reconnects automatically, so it must not replace another device
	Resumes   rotunda.Epoch   // if not 0, the session is the one with this epoch, which the log has dropped; see DroppedMic
	// KeepsUnmute says that any unmute is newer than the session, so Policy.MuteOnEntry does not undo it.
	KeepsUnmute bool `json:",omitempty"`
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
	if err := c.open(d, ""); err != nil {
		return err
	}
	d.follow(d.actor.User)
	return nil
}

// open assigns the next epoch to the actor's new session.
func (c Publish) open(d *draft, previous rotunda.NodeID) error {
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
	d.emit(EventPublished{
		User: u, Node: c.Node, Edge: c.Edge, Epoch: d.nextMicEpoch(u), Device: c.Device.ID, Counted: c.Counted, Session: c.Session,
		Bot: d.actor.Bot || d.bots[u].Nodes[c.Node] != BotDisconnected, Previous: previous,
	})
	if d.Details.Policy.MuteOnEntry && !moves && !c.KeepsUnmute && !d.Muted(u) {
		d.emitAsNode(EventMuted{User: u})
	}
	return nil
}

// unpublishedLost is the Reason of an EventUnpublished whose session timed out.
const unpublishedLost = "lost"

func (c Unpublish) decide(d *draft) error {
	u := c.subject(d.State, d.actor)
	if p := d.stage[u]; p.Live && p.Epoch == c.Epoch && (c.Node == "" || c.Node == p.Node) {
		e := EventUnpublished{User: u, Epoch: c.Epoch}
		if c.Lost {
			e.Reason = unpublishedLost
		}
		d.emit(e)
	}
	return nil
}

func init() {
	declare[EventPublished]("published", public|urgent)
	declare[EventUnpublished]("unpublished", public)
}

// EventPublished opens a microphone session. Both sides of a partition may assign the same epoch, so a session is identified by its epoch
// and its node. An offline decision applies only to the session that it was made for, so in a conflict the side with the control log wins.
type EventPublished struct {
	connection
	Epoch    rotunda.Epoch   `json:"epoch,omitempty"`
	Device   string          `json:"device,omitempty"` // Device.ID
	Bot      bool            `json:"bot,omitempty"`
	Counted  bool            `json:"counted,omitempty"`
	Session  rotunda.Session `json:"session,omitempty"`
	Previous rotunda.NodeID  `json:"note,omitempty"` // the node of the previous session, in an offline decision
}

func (e EventPublished) apply(s *State, h Header) {
	s.trackOutage(h.At, func(p *Participant) bool {
		p.Live = p.Live || h.At.Sub(p.Lost) < time.Minute
		return p.User == e.User
	})
	v := s.voices[e.User]
	v.epoch, v.device = e.Epoch, e.Device
	if !h.Fact { // an offline decision does not record whether the user is a bot
		v.bot = e.Bot
	}
	put(&s.voices, e.User, v)
	s.noteEdge(e.connection)
	s.change(e.User, func(p *Participant) {
		p.Live, p.Lost = true, time.Time{}
		p.Node, p.Epoch = e.Node, e.Epoch
		p.Session, p.Counted, p.Captioned = e.Session, e.Counted, false
	})
	s.connect(e.User, e.Node)
}

func (e EventPublished) adopt(s *State, _ Header) (Body, bool) {
	p := s.stage[e.User]
	follows := e.Epoch == p.Epoch+1 && e.Previous == p.Node
	e.Bot, e.Previous = false, ""
	return e, follows && s.Phase == Live && s.CanSpeak(e.User) && e.Node.Valid() == nil
}

// EventUnpublished closes a microphone session. Only an offline decision names its node.
type EventUnpublished struct {
	target
	atNode
	cause
	Epoch rotunda.Epoch `json:"epoch,omitempty"`
}

func (e EventUnpublished) apply(s *State, h Header) {
	s.change(e.User, func(p *Participant) {
		p.Live = p.Live && p.Epoch != e.Epoch
		if !p.Live && e.Reason == unpublishedLost {
			p.Lost = h.At
		}
	})
}

func (e EventUnpublished) adopt(s *State, _ Header) (Body, bool) {
	p := s.stage[e.User]
	return e, p.Live && p.Epoch == e.Epoch && p.Node == e.Node && s.CanSpeak(e.User) && e.Node.Valid() == nil
}
