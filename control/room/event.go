package room

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"rotunda"
)

// Event is one entry of a room's log.
type Event struct {
	Header
	Body Body // nil in the zero Event
}

// Header holds the fields that all events have.
type Header struct {
	Seq     uint64         `json:"seq"`
	ID      string         `json:"id,omitempty"` // unique; set by the node that appends the event
	At      time.Time      `json:"at"`
	By      rotunda.UserID `json:"by,omitempty"`      // empty: a node or a manager
	ByName  string         `json:"byName,omitempty"`  // the name that By had, if By is a moderator
	Team    bool           `json:"team,omitempty"`    // By has acted as a member of the team of the room's show
	Fact    bool           `json:"fact,omitempty"`    // an offline decision; At is when it was made
	Request string         `json:"request,omitempty"` // the request ID in the logs of the node that appends the event
}

// Body says what happened. Each type of event is a struct in the file of its command, which passes it to declare. A body is never
// modified after it was emitted. It may also implement preparer, concealer and offlineDecision.
type Body interface {
	// apply changes the state. It never refuses.
	apply(*State, Header)
}

// EventType is the name of a type of event in the log, the feeds and the webhooks.
type EventType string

// traits determine how nodes treat the events of one type.
type traits uint8

const (
	public        traits = 1 << iota // everyone may see it; otherwise only its user, its author, the host, the co-hosts and the operator
	privateReason                    // the public does not see its Reason
	privateName                      // the public does not see its Name
	operatorOnly                     // no user may see it, whatever their role
	urgent                           // see Event.Urgent
	recorded                         // it is always in the moderation record; see Event.Recorded
)

// eventKind describes one type of event.
type eventKind struct {
	name   EventType
	traits traits
	shown  []shownField
	entry  func(Event, EventType) any
	decode func(data []byte, strict bool) (Event, error)
}

// These indexes do not change after initialization.
var (
	kindByName  = map[EventType]*eventKind{}
	kindByBody  = map[reflect.Type]*eventKind{}
	unknownKind = newEventKind[EventUnknown]("", public)
)

func newEventKind[B Body](name EventType, t traits) *eventKind {
	return &eventKind{name, t, shownFields(reflect.TypeFor[B]()), entryOf[B], decodeEntry[B]}
}

// declare registers a type of event.
func declare[B Body](name EventType, t traits) {
	if kindByName[name] != nil {
		panic("room: two events have the name " + name)
	}
	kindByName[name] = newEventKind[B](name, t)
	kindByBody[reflect.TypeFor[B]()] = kindByName[name]
}

// EventTypes returns the types of event that this version writes, sorted.
func EventTypes() []EventType { return slices.Sorted(maps.Keys(kindByName)) }

func (e Event) kind() *eventKind {
	if e.Body == nil || e.Is[EventUnknown]() {
		return unknownKind
	}
	k := kindByBody[reflect.TypeOf(e.Body)]
	if k == nil {
		panic("room: event without a call of declare: " + reflect.TypeOf(e.Body).String())
	}
	return k
}

// Is reports whether e has the type B.
func (e Event) Is[B Body]() bool {
	_, ok := e.Body.(B)
	return ok
}

// Type returns the name of e's type, or "" for the zero Event.
func (e Event) Type() EventType {
	unknown, ok := e.Body.(EventUnknown)
	if ok {
		return unknown.Kind
	}
	return e.kind().name
}

// User returns the user whom e concerns, or "".
func (e Event) User() rotunda.UserID {
	b, ok := e.Body.(interface{ subject() rotunda.UserID })
	if !ok {
		return ""
	}
	return b.subject()
}

// Urgent reports whether e changes who is heard, admitted or recorded. Core nodes send such events to each other directly, in
// addition to the log.
func (e Event) Urgent() bool { return e.kind().traits&urgent != 0 }

// Recorded reports whether e belongs to the moderation record, which survives compaction. Besides the types that are declared as
// recorded, it has every ban, every silencing, and every action on several users or on another user.
func (e Event) Recorded() bool {
	v := e.View()
	return e.kind().traits&recorded != 0 || v.Ban || v.Hold || len(v.Users) > 0 || v.User != "" && v.By != "" && v.User != v.By
}

// EventUnknown is an event that a newer version wrote. It changes nothing, but passes through to the feeds and the moderation record.
type EventUnknown struct {
	Kind EventType `json:"-"`
	EventFields
}

func (EventUnknown) apply(*State, Header) {}

// Events embed the following groups of fields.
type (
	// target is the user whom an event concerns.
	target struct {
		User rotunda.UserID `json:"user,omitempty"`
	}
	// named is a target with their display name.
	named struct {
		target
		Name string `json:"name,omitempty"`
	}
	// affected is a named user whose name emit looks up for the moderation record, unless they are the actor.
	affected struct{ named }
	// seat is a user who comes on stage, or who gets another role there.
	seat struct {
		named
		SSRC rotunda.SSRC `json:"ssrc,omitempty"`
	}
	// identity holds the fields of the Actor who asks to speak or joins the stage. The bot mark outlasts the bot's connection.
	identity struct {
		Bot     bool    `json:"bot,omitempty"`
		Avatar  *string `json:"avatar,omitempty"`
		Network string  `json:"network,omitempty"`
	}
	// cause is a user's text, or one of the reasons that the event's comment names.
	cause struct {
		Reason string `json:"reason,omitempty"`
	}
	// scope marks a change that applies to this occurrence of a recurring room only. See Actor.Confined.
	scope struct {
		Confined bool `json:"confined,omitempty"`
	}
	// atNode is the node that an event concerns.
	atNode struct {
		Node rotunda.NodeID `json:"node,omitempty"`
	}
	// period holds the end time that an event sets or extends.
	period struct {
		Until time.Time `json:"until,omitzero"`
	}
)

func (t target) subject() rotunda.UserID { return t.User }

func (a *affected) prepare(d *draft) { a.fillName(d) }

func (n *named) fillName(d *draft) {
	if n.Name == "" && n.User != d.by() {
		n.Name = d.called(n.User, "")
	}
}

func (a Actor) identity() identity { return identity{a.Bot, a.Avatar, a.Network} }
