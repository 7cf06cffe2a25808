package room

import (
	"time"

	"rotunda"
)

// EventType says what happened. It is also the name of the event in the event feed.
type EventType string

// The event types. A node may meet others, written by a newer version: Apply counts them and changes nothing else.
const (
	EventCreated   EventType = "created"        // Details, User = host, Name, SSRC, Node = home, Fence, Hitless, External, Origin, Admission, Setup
	EventStarted   EventType = "started"        //
	EventEnded     EventType = "ended"          // Reason, Operator, Totals, Count as of EventSpoke
	EventErased    EventType = "erased"         // Note ("record": the moderation record stays)
	EventEdited    EventType = "edited"         // Details, without the fields in Unchanged; HostName
	EventSeries    EventType = "series_changed" // Series, whole, or RecordSeries
	EventRefreshed EventType = "refreshed"      // Joined
	EventLocked    EventType = "locked"         // Note (Lock.Key)
	EventUnlocked  EventType = "unlocked"       //

	EventBackstageOpened EventType = "backstage_opened" // Until
	EventBackstageClosed EventType = "backstage_closed" //

	EventHandoffRequested EventType = "handoff_requested" // User, Name, Note = the source's title, Count = its listeners, Source, Until
	EventHandoffAccepted  EventType = "handoff_accepted"  // User, Until
	EventHandoffDeclined  EventType = "handoff_declined"  // User
	EventHandoffsBlocked  EventType = "handoffs_blocked"  //
	EventHandedOff        EventType = "handed_off"        // Room

	EventRequested  EventType = "requested"         // User, Name, Note, NewGuest
	EventWithdrawn  EventType = "withdrawn"         // User
	EventApproved   EventType = "approved"          // User, Name, SSRC, Note (ByLink or nothing)
	EventDenied     EventType = "denied"            // User, Reason
	EventDeniedAll  EventType = "denied_all"        // Count: everybody who waited
	EventInvited    EventType = "invited"           // User, Note (ByLink or nothing)
	EventAccepted   EventType = "accepted"          // User, Name, SSRC
	EventDeclined   EventType = "declined"          // User; By the person invited, or who took it back
	EventAdmission  EventType = "admission_changed" // Admission
	EventLinkOpened EventType = "link_opened"       // Note = proof of the key
	EventLinkClosed EventType = "link_closed"       //

	EventRole      EventType = "role"      // User, Name, SSRC, Role, Former
	EventClaimed   EventType = "claimed"   // User, Name, SSRC, Role, Former
	EventSucceeded EventType = "succeeded" // User = the new host, Former, Reason = SuccessionAway, …

	EventMuted    EventType = "muted"     // User, Reason, Hold
	EventUnmuted  EventType = "unmuted"   // User
	EventMutedAll EventType = "muted_all" // Users
	EventWarned   EventType = "warned"    // User, Name, Reason, Public, Count
	EventRemoved  EventType = "removed"   // User, Name, Ban, Bar, Reason
	EventSettled  EventType = "settled"   // nothing: a fact of this id changed nothing by the time it came to the log
	EventUnbanned EventType = "unbanned"  // User
	EventReported EventType = "reported"  // User (may be empty), Reason, Note

	EventForgotten EventType = "forgotten" // User, Until = the time of the user's deletion

	EventUnsilenced  EventType = "unsilenced"   // User
	EventExempted    EventType = "exempted"     // User
	EventUnexempted  EventType = "unexempted"   // User
	EventRaidStarted EventType = "raid_started" //
	EventRaidEnded   EventType = "raid_ended"   //

	EventPublished   EventType = "published"   // User, Node, Epoch of the mic, Device
	EventUnpublished EventType = "unpublished" // User, Epoch of the mic
	EventHomed       EventType = "homed"       // Node, Epoch of the program
	EventStandby     EventType = "standby"     // Node, Epoch of the program that it may begin; no Node: nobody stands by
	EventPresent     EventType = "present"     // User, Node
	EventAbsent      EventType = "absent"      // User, Node; no Node: never came
	EventGone        EventType = "gone"        // Node: all that it held
	EventHeld        EventType = "held"        //
	EventSpoke       EventType = "spoke"       // Talk, Totals, Count = listeners and one more; 0: not known

	EventBotConnected    EventType = "bot_connected"    // User, Name, Node, Note = BotAccess
	EventBotDisconnected EventType = "bot_disconnected" // User, Node

	EventPinProposed EventType = "pin_proposed" // Pin, User, Name, URL, Note
	EventPinned      EventType = "pinned"       // Pin; of somebody who needs nobody's approval: User, Name, URL, Note too
	EventPinMoved    EventType = "pin_moved"    // Pin, Place
	EventUnpinned    EventType = "unpinned"     // Pin

	EventRecording        EventType = "recording_started"   // Owner
	EventRecordingStopped EventType = "recording_stopped"   //
	EventRecordDropped    EventType = "recording_deleted"   //
	EventRecordEdited     EventType = "recording_edited"    // Edition
	EventRecordKept       EventType = "recording_kept"      // Node
	EventRecordReady      EventType = "recording_ready"     // Reason (ReadyIncomplete or nothing), Duration
	EventRecordMeasured   EventType = "recording_measured"  // Duration
	EventRecordAgreed     EventType = "recording_agreed"    // User, Name, Count = version of the words
	EventRecordRefused    EventType = "recording_refused"   // User
	EventRecordKey        EventType = "recording_key_added" // User, Note = hash of a withdrawal key

	EventAttendanceReady EventType = "attendance_ready" //
	EventCaptions        EventType = "captions_changed" // Captions, whole

	EventQuestionShown    EventType = "question_shown"    // Question
	EventQuestionHidden   EventType = "question_hidden"   //
	EventQuestionAnswered EventType = "question_answered" // Question, with the title and the start of its chapter
	EventQuestionRemoved  EventType = "question_removed"  // Question.ID

	EventPollOpened  EventType = "poll_opened"  // Poll
	EventPollCounted EventType = "poll_counted" // PollTotals, without Counts if they are hidden
	EventPollClosed  EventType = "poll_closed"  // PollTotals
	EventPollHidden  EventType = "poll_hidden"  //
	EventPollRemoved EventType = "poll_removed" // PollTotals.ID

	EventLanguageAdded       EventType = "language_added"       // Language
	EventLanguageRemoved     EventType = "language_removed"     // Language
	EventInterpreterAssigned EventType = "interpreter_assigned" // User, Name, Language
	EventInterpreterRemoved  EventType = "interpreter_removed"  // User, Name, Language

	EventRotationStarted EventType = "rotation_started" // Turn, Warn
	EventRotationStopped EventType = "rotation_stopped" //
	EventTurn            EventType = "turn"             // User, Name, SSRC, Until
	EventTurnWarned      EventType = "turn_warned"      // User
	EventTurnExtended    EventType = "turn_extended"    // User, Until
	EventTurnEnded       EventType = "turn_ended"       // User
)

// EventTypes are all that this version writes, in the order above.
func EventTypes() []EventType {
	return []EventType{
		EventCreated, EventStarted, EventEnded, EventErased, EventEdited, EventSeries, EventRefreshed, EventLocked, EventUnlocked,
		EventBackstageOpened, EventBackstageClosed, EventHandoffRequested, EventHandoffAccepted, EventHandoffDeclined, EventHandoffsBlocked, EventHandedOff,
		EventRequested, EventWithdrawn,
		EventApproved, EventDenied, EventDeniedAll, EventInvited, EventAccepted, EventDeclined, EventAdmission, EventLinkOpened, EventLinkClosed, EventRole, EventClaimed,
		EventSucceeded, EventMuted, EventUnmuted, EventMutedAll, EventWarned, EventRemoved, EventSettled, EventUnbanned, EventReported,
		EventForgotten, EventUnsilenced, EventExempted, EventUnexempted, EventRaidStarted, EventRaidEnded,
		EventPublished, EventUnpublished, EventHomed, EventStandby, EventPresent, EventAbsent, EventGone, EventHeld, EventSpoke,
		EventBotConnected, EventBotDisconnected,
		EventPinProposed, EventPinned, EventPinMoved, EventUnpinned, EventRecording, EventRecordingStopped, EventRecordDropped, EventRecordEdited, EventRecordKept, EventRecordReady, EventRecordMeasured, EventRecordAgreed, EventRecordRefused, EventRecordKey, EventAttendanceReady, EventCaptions,
		EventQuestionShown, EventQuestionHidden, EventQuestionAnswered, EventQuestionRemoved,
		EventPollOpened, EventPollCounted, EventPollClosed, EventPollHidden, EventPollRemoved,
		EventLanguageAdded, EventLanguageRemoved, EventInterpreterAssigned, EventInterpreterRemoved, EventRotationStarted, EventRotationStopped, EventTurn, EventTurnWarned,
		EventTurnExtended, EventTurnEnded,
	}
}

// Event is one fact of a room's history. It is one flat struct, as it stands in the log; which fields count follows from
// Type. Fields of a newer version are lost when an older one reads it, and the log keeps them.
type Event struct {
	Seq    uint64                     `json:"seq"`
	ID     string                     `json:"id,omitempty"` // unique; set by whoever appends
	At     time.Time                  `json:"at"`
	By     rotunda.UserID             `json:"by,omitempty"` // empty: the node itself
	Type   EventType                  `json:"type"`
	User   rotunda.UserID             `json:"user,omitempty"`
	Users  []rotunda.UserID           `json:"users,omitempty"`
	Name   string                     `json:"name,omitempty"`
	Role   rotunda.Role               `json:"role,omitempty"`
	Former rotunda.Role               `json:"former,omitempty"` // what the host before becomes; empty: Cohost
	SSRC   rotunda.SSRC               `json:"ssrc,omitempty"`
	Node   rotunda.NodeID             `json:"node,omitempty"`
	Edge   bool                       `json:"edge,omitempty"` // Node is an edge
	Epoch  rotunda.Epoch              `json:"epoch,omitempty"`
	Ban    bool                       `json:"ban,omitempty"`
	Bar    rotunda.UserID             `json:"bar,omitempty"` // the ban is for all rooms of this host
	Public bool                       `json:"public,omitempty"`
	Bot    bool                       `json:"bot,omitempty"`  // User is a bot; see draft.markBot
	Fact   bool                       `json:"fact,omitempty"` // decided while the log was away; At is when that was
	Count  int                        `json:"count,omitempty"`
	Joined int                        `json:"joined,omitempty"`
	Pin    PinID                      `json:"pin,omitempty"`
	Place  int                        `json:"place,omitempty"` // in the list of pins, from 1
	URL    string                     `json:"url,omitempty"`
	Turn   Seconds                    `json:"turn,omitempty"`
	Warn   Seconds                    `json:"warn,omitempty"`
	From   time.Time                  `json:"from,omitzero"`
	Until  time.Time                  `json:"until,omitzero"`
	Talk   map[rotunda.UserID]Seconds `json:"talk,omitempty"`
	Totals Totals                     `json:"totals,omitzero"`
	Note   string                     `json:"note,omitempty"`
	Reason string                     `json:"reason,omitempty"`

	Request string `json:"request,omitempty"` // whose id the logs of the node have; set by whoever appends

	Details  *Details       `json:"details,omitempty"`
	Fence    rotunda.Fence  `json:"fence,omitempty"`
	Hitless  Hitless        `json:"hitless,omitempty"`
	External string         `json:"externalId,omitempty"`
	Origin   rotunda.NodeID `json:"origin,omitempty"`
	Edit     *RecordingEdit `json:"edition,omitempty"`
	Operator bool           `json:"operator,omitempty"` // an operator has ended the room

	Room   rotunda.RoomID `json:"room,omitempty"`   // the target of a handoff
	Source string         `json:"source,omitempty"` // the hash of the ID of a handoff's source

	Language string `json:"language,omitempty"` // of an interpretation channel
	Device   string `json:"device,omitempty"`   // Device.ID of a microphone session

	Hold   bool   `json:"hold,omitempty"`   // an EventMuted also silences User
	ByName string `json:"byName,omitempty"` // the name that By had, if By is a moderator

	// The following fields are those of the Actor who asks to speak or joins the stage. An inherited ban also has Network.
	Avatar     *string   `json:"avatar,omitempty"`
	Network    string    `json:"network,omitempty"`
	GuestSince time.Time `json:"guestSince,omitzero"`

	// Confined marks a change that applies to this occurrence of a recurring room only. See Actor.Confined.
	Confined bool `json:"confined,omitempty"`

	TitleScope   TitleScope `json:"titleScope,omitempty"`
	RecordSeries *bool      `json:"recordSeries,omitempty"` // the new value of Setup.Record

	// Unchanged names the long fields that Details omits because the edit leaves them as they are.
	Unchanged []string `json:"unchanged,omitempty"`

	// Duration is the length of the recording; 0 if it is unknown.
	Duration Seconds `json:"duration,omitempty"`
	// KeptBytes is the size of a replay that an EventRecordEdited keeps. See KeepRecording.
	KeptBytes int64 `json:"keptBytes,omitempty"`
	// CutOut lists the speakers whose consent that event does not extend. See Consent.CutOut.
	CutOut []rotunda.UserID `json:"cutOut,omitempty"`
	// Keep is the retention period that the user of an EventRecordAgreed has consented to; 0 if it is unknown.
	Keep Seconds `json:"keep,omitempty"`

	// WithdrawnAt is the original time of a withdrawal of consent that was repeated after a restore.
	WithdrawnAt time.Time `json:"withdrawnAt,omitzero"`

	// Counted and Session are those of Publish. Run and Position are those of ReportRun, whose event is an EventSettled.
	Counted  bool            `json:"counted,omitempty"`
	Session  rotunda.Session `json:"session,omitempty"`
	Run      *Run            `json:"run,omitempty"`
	Position uint64          `json:"position,omitempty"`

	NewGuest   bool        `json:"newGuest,omitempty"` // see State.IsNewGuest
	Question   *Question   `json:"question,omitempty"`
	Poll       *Poll       `json:"poll,omitempty"`
	PollTotals *PollTotals `json:"pollTotals,omitempty"`

	Admission *Admission `json:"admission,omitempty"`
	Entrants  Entrants   `json:"entrants,omitempty"` // added to the room's; the event of Enter is an EventSettled
	Series    *Series    `json:"series,omitempty"`
	Captions  *Captions  `json:"captions,omitempty"`
	Setup     Setup      `json:"setup,omitzero"`
	// Owner is the recording's owner. Older nodes do not know the field, so they make no snapshot that would lose it.
	Owner rotunda.UserID `json:"owner,omitempty"`
	// HostName is the host's new name, if it changes.
	HostName string `json:"hostName,omitempty"`
}

// Urgent reports whether events of this type change who is heard, admitted or recorded. Core nodes send them to each other directly,
// in addition to the log.
func (t EventType) Urgent() bool {
	switch t {
	case EventEnded, EventErased, EventUnlocked, EventAdmission, EventLinkClosed, EventRole, EventClaimed, EventSucceeded, EventTurnEnded,
		EventInterpreterRemoved, EventBackstageClosed, EventUnmuted, EventPublished, EventRaidEnded, EventUnsilenced, EventUnexempted,
		EventRecordRefused, EventRecordDropped, EventRecordEdited:
		return true
	}
	return restrictionByEvent[t].urgent
}

// Recorded reports whether e belongs to the moderation record: one user's actions on another, changes of host,
// the room's start and end, and changes to its rules and stage policy. These events survive compaction.
func (e Event) Recorded() bool {
	switch e.Type {
	case EventCreated, EventStarted, EventEnded, EventEdited, EventUnlocked, EventRaidEnded, EventSucceeded, EventReported, EventRefreshed,
		EventRotationStarted, EventRotationStopped, EventLinkOpened, EventLinkClosed, EventRecording, EventRecordDropped, EventRecordEdited,
		EventDeniedAll, EventErased:
		return true
	}
	return restrictionByEvent[e.Type].recorded || e.Ban || e.Hold || len(e.Users) > 0 || e.User != "" && e.By != "" && e.User != e.By
}

// Audience says who may know of an event, and of its content, beside the operator.
type Audience string

// The audiences.
const (
	ForAll       Audience = "all"       // the reasons for what was done to a person are theirs all the same
	ForConcerned Audience = "concerned" // whom it is about, who did it, host and co-hosts
	ForOperator  Audience = "operator"  // nobody else, whatever their role in the room
)

// Audience says who may know of e. The event feed and the moderation record hold to it.
func (e Event) Audience() Audience {
	switch {
	case e.Type == EventReported:
		return ForOperator
	case e.Type == EventWarned && !e.Public, e.Type == EventPinProposed, e.Type == EventRecordKey:
		return ForConcerned
	case e.Type == EventHandoffRequested, e.Type == EventHandoffAccepted, e.Type == EventHandoffDeclined, e.Type == EventHandoffsBlocked:
		return ForConcerned
	}
	return ForAll
}

// EventWithheld stands in the event feed for an event that is not for the reader.
const EventWithheld EventType = "withheld"

// For returns e as u may see it in the state after it: whole, without the reason that was given to somebody else, or only
// that something happened (EventWithheld, with Seq and At). An empty u is somebody of whom nothing is known.
func (e Event) For(s *State, u rotunda.UserID) Event {
	e.Series = nil // its seed is secret
	e.Network, e.GuestSince, e.Entrants = "", time.Time{}, nil
	e.Counted, e.Session, e.Run, e.Position = false, 0, nil, 0
	if e.Captions != nil {
		public := *e.Captions
		public.KeyHash, e.Captions = "", &public
	}
	to := e.Audience()
	if u != "" && to != ForOperator && (u == e.User || u == e.By || s.Moderates(u)) {
		return e
	}
	if to != ForAll || s.hides(e, u) {
		return Event{Seq: e.Seq, At: e.At, Type: EventWithheld}
	}
	e.Admission, e.Totals = nil, Totals{}
	e.Request = "" // who sends it may choose its words
	switch e.Type {
	case EventDenied, EventMuted:
		e.Reason = ""
	case EventRemoved, EventUnbanned:
		e.Name, e.Reason = "", ""
	}
	return e
}
