// Package room is the room itself: who is on stage, who asked, who is muted, removed or banned, what it is called and
// where it is mixed. It is pure: an append-only list of events and the fold over them.
//
// Decide may refuse and changes nothing; Apply may change and never refuses. Whoever decides appends the events to the
// room's log (package eventlog) under the condition that nobody appended in between; every node applies the log in its
// order, and so every node has the same state at the same sequence number. The invariant, checked by
// CheckInvariants: a room has exactly one host, nobody who is banned is on stage or in the queue, nobody comes on stage
// with an open microphone, and every list has a bound.
//
// Who may do what is one table, Permissions; the code asks it and the documentation prints it.
//
// Nothing happens by itself: Deadline says when something is due, and whoever is first to command Tick then does it. So
// the host's role passes on, turns end and dead rooms end by events, at one sequence number, on all nodes.
//
// While the log is away, Restrict decides what only takes away. Such facts are laid over a state (Overlay) until the log
// has them (Adopt), by one rule that does not mind their order.
//
// A State is not safe for concurrent use while Apply runs. Package control hands out states that are never applied to
// again: those may be read from any goroutine.
package room

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/sanitize"
)

// The refusals. Every error of Decide wraps ErrForbidden, ErrConflict or ErrInvalid.
var (
	// ErrForbidden: this person may not do that here.
	ErrForbidden = errors.New("not allowed")
	// ErrBanned is the ErrForbidden of a person who is banned from the room.
	ErrBanned = fmt.Errorf("banned from this room: %w", ErrForbidden)
	// ErrConflict: the command does not fit the state that the room is in.
	ErrConflict = errors.New("conflicts with the room's state")
	// ErrFull is the ErrConflict of a stage or a queue that has no place left.
	ErrFull = fmt.Errorf("limit reached: %w", ErrConflict)
	// ErrEnded is the ErrConflict of a room that is over.
	ErrEnded = fmt.Errorf("the room has ended: %w", ErrConflict)
	// ErrNotLive is the ErrConflict of a room that has not started yet.
	ErrNotLive = fmt.Errorf("the room is not live: %w", ErrConflict)
	// ErrInvalid: the command itself is malformed; the text says which field and what is allowed.
	ErrInvalid = errors.New("invalid")
)

// Phase is where a room is in its life. The values are those of the label state of rotunda_rooms.
type Phase string

// The phases, in their only order.
const (
	Scheduled Phase = "scheduled"
	Live      Phase = "live"
	Ended     Phase = "ended"
)

// Bounds of a room. They are inclusive.
const (
	StageMax   = 100     // people on stage whatever the policy says
	StageUsual = 20      // policy.speakersMax where none is given
	QueueMax   = 5_000   // requests waiting
	BansMax    = 5_000   // banned people
	removalMax = 256     // removals without a ban that are remembered, the latest ones
	barsMax    = 4 << 10 // bytes of the list of people banned from all rooms of the host: every node keeps it of every room
	spentMax   = 5_000   // people whose grants no longer count
	voicesMax  = 2_000   // people whose time on stage is remembered, the latest ones
)

// voice is what stays with a person once they have been on stage: for the room's life, unless voicesMax others came after.
type voice struct {
	ssrc  rotunda.SSRC
	epoch rotunda.Epoch // of the latest publication
	left  uint64        // the event with which they left the stage last; 0: never
	talk  Talk          `snapshot:",embed"`
	name  string        // with which they left it
	bot   bool          // came on stage as a bot, or opened their latest microphone as one

	device   string // Device.ID of the latest publication; empty: unknown
	network  string // see Actor.Network
	silenced bool   // by a Mute with Hold
}

// Participant is a person with a role on stage.
type Participant struct {
	User  rotunda.UserID
	Name  string
	Role  rotunda.Role // Speaker, Cohost or Host
	Muted bool
	SSRC  rotunda.SSRC
	Live  bool           // has a mic session
	Node  rotunda.NodeID // where the latest mic session is or was; empty: never had one
	Epoch rotunda.Epoch  // of the latest mic session; 0: never had one
	Since time.Time      // on stage since
	Lost  time.Time      `json:",omitzero"` // when the latest mic session timed out; zero if it did not

	Appointed uint64           // the event that made a co-host; 0: is none
	Nodes     []rotunda.NodeID // where they are connected, sorted; never changed in place
	Away      time.Time        // nowhere connected since; zero: connected, or not heard of yet

	Avatar  *string `json:",omitempty"` // the Actor.Avatar with which the user asked or joined
	Exempt  bool    `json:",omitempty"` // from the loudness ceiling
	Counted bool    `json:",omitempty"` // the node of the latest mic session reports its runs
	Trusted bool    `json:",omitempty"` // may unmute during the current raid

	Captioned bool `json:",omitempty"` // the device of the latest mic session captions the user's speech

	Session   rotunda.Session `json:",omitempty"` // of the latest mic session
	Skeletons Skeletons       `json:"-"`          // of Name
}

// Ask is a request to speak.
type Ask struct {
	User  rotunda.UserID
	Name  string
	At    time.Time
	Order uint64 // grows with every request of the room: the queue's order
	Note  string
	Bot   bool `json:",omitempty"` // the token that made the request has the claim "bot"

	NewGuest bool `json:",omitempty"` // see State.IsNewGuest

	// The following fields are those of the Actor.
	GuestSince time.Time `json:",omitzero"`
	Avatar     *string   `json:",omitempty"`
	Network    string    `json:",omitempty"`

	Skeletons Skeletons `json:"-"` // of Name
}

// Removal says that a person was taken out of the room.
type Removal struct {
	By  rotunda.UserID // empty: the node itself
	At  time.Time
	Ban bool           // refused everything in this room from then on
	Bar rotunda.UserID // the host who banned them from all of their rooms; empty: this room only

	Reason  string `json:",omitempty"` // as the host gave it
	Name    string `json:",omitempty"` // what the person was called
	Network string `json:",omitempty"` // see Actor.Network

	Confined  bool `json:",omitempty"` // the next occurrence does not inherit the ban
	Temporary bool `json:",omitempty"` // a stand-in made the ban, so it ends with the room

	Skeletons Skeletons `json:"-"` // of Name
}

// Role is u's role; whoever is not on stage is a Listener.
func (s *State) Role(u rotunda.UserID) rotunda.Role {
	if p, ok := s.stage[u]; ok {
		return p.Role
	}
	return rotunda.Listener
}

// Participant returns what is known of u; ok is false for people who are not on stage.
func (s *State) Participant(u rotunda.UserID) (p Participant, ok bool) {
	p, ok = s.stage[u]
	return p, ok
}

// Stage lists the people on stage by user id.
func (s *State) Stage() []Participant {
	stage := slices.Grow([]Participant(nil), len(s.stage))
	for _, u := range slices.Sorted(maps.Keys(s.stage)) { // sorting the participants would move much more memory
		stage = append(stage, s.stage[u])
	}
	return stage
}

// Queue lists the requests to speak, the oldest first.
func (s *State) Queue() []Ask { return s.queue.first(s.queue.n) }

// CanSpeak reports whether u may have a mic session now: on the stage of a live room or an open backstage, and not banned.
func (s *State) CanSpeak(u rotunda.UserID) bool {
	_, on := s.stage[u]
	return on && (s.Phase == Live || s.Backstage()) && !s.Banned(u)
}

// Audible reports whether what u says may be forwarded now: CanSpeak and not muted.
func (s *State) Audible(u rotunda.UserID) bool { return s.CanSpeak(u) && !s.Muted(u) }

// Muted reports whether u's microphone is shut. Whoever is not on stage is muted.
func (s *State) Muted(u rotunda.UserID) bool {
	p, ok := s.stage[u]
	return !ok || p.Muted
}

// BanError is the ErrBanned of somebody who may know why.
type BanError struct{ Reason string }

func (*BanError) Error() string { return ErrBanned.Error() }
func (*BanError) Unwrap() error { return ErrBanned }

// called is what the room knows u as, or the name given where it knows none: that of somebody who only listened.
func (s *State) called(u rotunda.UserID, given string) string {
	ask, _ := s.queue.get(u)
	return cmp.Or(s.stage[u].Name, ask.Name, s.voices[u].name, s.removed.of(u).Name, sanitize.Name(given))
}

// SSRC is u's identity on the wire in this room, from the first time on stage on; 0: never on stage, or long ago.
func (s *State) SSRC(u rotunda.UserID) rotunda.SSRC { return s.voices[u].ssrc }

// MicEpoch is the epoch of u's latest mic session in this room; 0: none yet.
func (s *State) MicEpoch(u rotunda.UserID) rotunda.Epoch { return s.voices[u].epoch }

// Spent reports whether a grant of role r in u's token no longer counts, because it was used or because the room has
// taken the stage away from u since.
func (s *State) Spent(u rotunda.UserID, r rotunda.Role) bool {
	spent, known := s.spent[u]
	return r.Rank() <= spent.Rank() || !known && s.spentAll
}
