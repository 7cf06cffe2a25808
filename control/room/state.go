package room

import (
	"time"

	"rotunda"
)

// State is a room at one sequence number. The exported fields, including those of the parts, are for reading.
//
// A field is saved and cloned by its declaration. Snapshots store it under its name, starting in lower case, or under the key in its
// snapshot tag. Clone copies the maps that are fields of a part. Clones share all other maps, slices and pointers, so those must never
// be changed in place. Listeners see only what View lists. A field with a user's name, picture or text must also be cleared by EventForgotten.
// The next occurrence of a series inherits every field that has no series tag; see series_inherit.go.
type State struct {
	ID        rotunda.RoomID `snapshot:"id" series:"-"`
	Seq       uint64         `series:"-"` // of the last applied event; 0 if the room does not exist yet
	Phase     Phase          `series:"-"`
	CreatedAt time.Time      `series:"-"`
	StartedAt time.Time      `series:"-"` // zero until the room starts
	EndedAt   time.Time      `series:"-"` // zero until the room ends

	OperatorEnd OperatorEnd `series:"-"` // set if an operator has ended the room
	Erased      Erased      `series:"-"`
	Setup       Setup
	Series      Series `series:"partly"`

	fixedPart
	showPart
	detailsPart
	hostPart  `series:"-"`
	stagePart `series:"partly"`
	queuePart `series:"-"`
	admissionPart
	moderationPart
	placementPart `series:"-"`
	recordingPart `series:"-"`
	contentPart
	audiencePart `series:"-"`
}

// fixedPart holds the options that never change after a room's creation. The next occurrence of a series inherits them.
type fixedPart struct {
	Fence    rotunda.Fence // the regions that the room is restricted to; empty if it is unrestricted
	Hitless  Hitless
	External string         `snapshot:"externalId"` // the ID that the room has in the back end that created it
	Origin   rotunda.NodeID // the node whose URL the room's links have if the mesh has no public name; may be empty
}

// detailsPart describes the room. The next occurrence of a series inherits Details; see OwnerSettings.
type detailsPart struct {
	Details      Details
	RulesVersion uint64     `series:"-"` // counts the changes of Details.Rules
	Refreshed    Refreshed  `series:"-"`
	history      []Revision `series:"-"` // the latest changes of Details, oldest first
	titles       titles     `series:"-"`
}

// hostPart holds the host and the state of their succession.
type hostPart struct {
	Host      rotunda.UserID
	HostSince time.Time
	StandIn   StandIn
	HeldSince time.Time // set while the host is disconnected and no user on stage can succeed them
	formers   []former  // the hosts who lost the role by being away, earliest first
}

// stagePart holds the users who are or were on stage.
type stagePart struct {
	Rotation       Rotation // zero if none is running
	stage          map[rotunda.UserID]Participant
	voices         map[rotunda.UserID]voice
	epochFloor     rotunda.Epoch                   // the highest microphone epoch of the users who were dropped from voices
	spokeAt        time.Time                       // of the latest report of talk time
	spent          map[rotunda.UserID]rotunda.Role // a user's grants up to this role no longer count
	spentAll       bool                            // spent is full, so no grant of any other user counts
	backstageUntil time.Time                       // zero if the backstage is closed; use Backstage, which also checks the phase
}

// queuePart holds the requests to speak and the invitations to the stage.
type queuePart struct {
	Link    SpeakerLink
	queue   speakerQueue
	asked   uint64 // the number of requests so far
	pace    pace
	invited map[rotunda.UserID]Invitation
}

// admissionPart determines who may enter the room.
type admissionPart struct {
	Admission Admission
	LockedAt  time.Time            `series:"-"` // zero if the room is open to new listeners
	lockKey   string               `series:"-"` // Lock.Key while the room is locked
	opened    openings             `series:"-"`
	entrants  *tree[entrant]       `series:"partly"`
	issues    map[Credential]issue `series:"partly"`
}

// moderationPart holds the measures that apply to users.
type moderationPart struct {
	RaidSince time.Time                  `series:"-"` // zero while raid protection is off
	removed   removals                   `series:"partly"`
	warnings  map[rotunda.UserID]Warning `series:"-"`
	exempted  map[rotunda.UserID]bool    `series:"-"` // the users who will be exempt from the loudness ceiling when they come on stage
	reports   int                        `series:"-"` // the number of reports so far
	reporters map[rotunda.UserID]int     `series:"-"` // the number of reports by each user
	adopted   []string                   `series:"-"` // the IDs of the latest offline decisions in the log, oldest first
	forgotten []forgotten                `series:"-"` // the deletions of users that the room has applied, oldest first
}

// placementPart holds the nodes that serve the room.
type placementPart struct {
	Home    rotunda.NodeID // the node that mixes the program
	Epoch   rotunda.Epoch  // of the program; increases when the home moves
	Standby Standby        // the node that takes over if the home fails; zero if there is none
	Edges   Edges
	given   rotunda.Epoch // the highest epoch of the program that any node was assigned
}

// recordingPart holds the recording and the speakers' consent to it.
type recordingPart struct {
	Recording Recording
	agreed    map[rotunda.UserID]Consent
}

// contentPart holds what the room offers besides the program.
type contentPart struct {
	Questions      WrittenQuestions `series:"-"`
	Polls          Polls            `series:"-"`
	Captions       Captions
	Interpretation Interpretation
	pins           map[PinID]Pin `series:"-"`
	pinned         uint64        `series:"-"` // the number of pins so far
}

// audiencePart holds what the room knows about its listeners.
type audiencePart struct {
	Attendance Attendance
	audience   []Heads
	totals     Totals
	bots       map[rotunda.UserID]Bot
	handoffs   handoffs
}

// New returns the state before the first event of a room.
func New(id rotunda.RoomID) *State { return &State{ID: id} }
