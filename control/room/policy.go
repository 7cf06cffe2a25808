package room

import (
	"cmp"
	"fmt"
	"time"
)

// Mode is a preset of a room's policy.
type Mode string

// The modes.
const (
	Discussion Mode = "discussion" // everybody may ask
	Questions  Mode = "qa"         // everybody may ask; whoever connects a microphone is muted
	Lecture    Mode = "lecture"    // the queue is closed; whoever connects a microphone is muted
	Rotating   Mode = "rotation"   // everybody may ask, and gets a turn; one open microphone at a time
)

// Policy is what the host allows.
type Policy struct {
	SpeakersMax int    `json:"speakersMax" doc:"The maximum number of users on stage, including the host." example:"20"` // 1 to StageMax
	CohostsMax  int    `json:"cohostsMax" doc:"The maximum number of co-hosts." example:"4"`                             // 0 to StageMax
	Requests    Asking `json:"requests" doc:"Who may ask to speak." example:"everyone"`
	FloorLock   bool   `json:"floorLock" doc:"Whether only one microphone may be open at a time." example:"false"`
	// MuteOnEntry: a new microphone session is muted, also of somebody who had unmuted an earlier one, unless it takes that
	// one's place while it lasts: who changes over to another node goes on as they were. Whoever comes on
	// stage is muted in any case.
	MuteOnEntry bool     `json:"muteOnEntry" doc:"Whether microphones start muted when they connect. An unmuted microphone that moves to another node stays unmuted." example:"false"`
	Reactions   Reacting `json:"reactions" doc:"Who may react." example:"everyone"`
	WarningsMax int      `json:"warningsMax" doc:"The number of warnings that triggers the sanction. 0 disables the sanction." example:"3"` // 0 to warningsMax
	Sanction    Sanction `json:"sanction" doc:"The action taken when a user reaches warningsMax." example:"remove"`
	Turn        Seconds  `json:"turnSeconds" doc:"The length of a turn in rotation, in seconds." example:"120"`                                               // turnMin to turnMax
	HostHold    Seconds  `json:"hostHoldSeconds" doc:"How long the host can be disconnected before the role passes to a successor, in seconds." example:"30"` // 5 s to 1 h
	HoldMax     Seconds  `json:"holdMaxSeconds" doc:"How long the room stays open while no one on stage can become host, in seconds." example:"300"`          // 10 s to 24 h
	ReturnMax   Seconds  `json:"returnMaxSeconds" doc:"How long a disconnected host can still regain the role by returning, in seconds." example:"600"`       // 0 to 24 h

	ArriveMax Seconds `json:"arriveMaxSeconds" doc:"How long a room that has started waits for the first user to connect to the stage, in seconds." example:"3600"` // 1 min to 24 h

	// The following fields are omitted until they are set, so that older nodes can still read the policies of other rooms.
	Questions       QuestionPolicy `json:"questions,omitempty" enum:"off,manual,automatic" doc:"Whether listeners can write questions, and whether a host must approve them. If omitted, it is manual in the mode qa and off otherwise." example:"manual"`
	Participation   Participation  `json:"participation,omitempty" enum:"everyone,established,accounts" doc:"Who may write questions, vote and ask to speak. established excludes new guests, and accounts excludes all guests. If omitted, everyone may." example:"established"`
	NewGuestMinutes int            `json:"newGuestMinutes,omitempty" doc:"For how many minutes a guest's identity counts as new. If omitted, it is 10." example:"10"`
	Quality         Quality        `json:"quality,omitempty" enum:"economy,standard,studio" doc:"The audio quality. If omitted, it is the operator's default. The operator's ceiling can lower it." example:"economy"`

	Ceiling Ceiling `json:"loudnessCeiling,omitempty" enum:"on,off" doc:"Whether speakers below co-host are limited to -14 LUFS. If omitted, it is on." example:"off"`
}

// Asking says who may ask to speak.
type Asking string

// The values of Policy.Requests.
const (
	Everyone Asking = "everyone"
	Listed   Asking = "list"    // the people in Details.Askers
	Invited  Asking = "invited" // whoever has been invited, whatever they said to it
	Closed   Asking = "closed"
)

// Reacting says who may react.
type Reacting string

// The values of Policy.Reactions.
const (
	ReactAll    Reacting = "everyone"
	ReactStage  Reacting = "stage" // people on stage
	ReactNobody Reacting = "nobody"
)

// Sanction is what follows too many warnings.
type Sanction string

// The values of Policy.Sanction.
const (
	SanctionMute   Sanction = "mute" // somebody who is not on stage is removed
	SanctionRemove Sanction = "remove"
	SanctionBan    Sanction = "ban"
)

// Seconds is a time span as policies and events have it.
type Seconds int64

// Duration returns s as the standard library has it.
func (s Seconds) Duration() time.Duration { return time.Duration(s) * time.Second }

// PolicyEdit changes a policy; nil fields stay as they are.
type PolicyEdit struct {
	SpeakersMax *int
	CohostsMax  *int
	Requests    *Asking
	FloorLock   *bool
	MuteOnEntry *bool
	Reactions   *Reacting
	WarningsMax *int
	Sanction    *Sanction
	Turn        *Seconds
	HostHold    *Seconds
	HoldMax     *Seconds
	ReturnMax   *Seconds
	ArriveMax   *Seconds

	Questions       *QuestionPolicy
	Participation   *Participation
	NewGuestMinutes *int
	Quality         *Quality
	Ceiling         *Ceiling
}

func (p Policy) with(e PolicyEdit) Policy {
	set(&p.SpeakersMax, e.SpeakersMax)
	set(&p.CohostsMax, e.CohostsMax)
	set(&p.Requests, e.Requests)
	set(&p.FloorLock, e.FloorLock)
	set(&p.MuteOnEntry, e.MuteOnEntry)
	set(&p.Reactions, e.Reactions)
	set(&p.WarningsMax, e.WarningsMax)
	set(&p.Sanction, e.Sanction)
	set(&p.Turn, e.Turn)
	set(&p.HostHold, e.HostHold)
	set(&p.HoldMax, e.HoldMax)
	set(&p.ReturnMax, e.ReturnMax)
	set(&p.ArriveMax, e.ArriveMax)
	set(&p.Questions, e.Questions)
	set(&p.Participation, e.Participation)
	set(&p.NewGuestMinutes, e.NewGuestMinutes)
	set(&p.Quality, e.Quality)
	set(&p.Ceiling, e.Ceiling)
	return p
}

// set is an assignment where there is something to assign.
func set[T any](to *T, from *T) {
	if from != nil {
		*to = *from
	}
}

func (m Mode) known() bool { return m == Discussion || m == Questions || m == Lecture || m == Rotating }

// usual is the policy of a new room in mode m.
func (m Mode) usual() Policy {
	return m.preset(Policy{
		SpeakersMax: StageUsual, CohostsMax: 4, Reactions: ReactAll, WarningsMax: 3, Sanction: SanctionRemove, Turn: 120,
		HostHold: 30, HoldMax: 5 * 60, ReturnMax: 10 * 60, ArriveMax: 60 * 60,
	})
}

// preset is p with what the mode is about. Places and times stay as they are.
func (m Mode) preset(p Policy) Policy {
	p.Requests = Everyone
	if m == Lecture {
		p.Requests = Closed
	}
	p.FloorLock = m == Rotating
	p.MuteOnEntry = m == Lecture || m == Questions
	return p
}

// filled is p with the usual values where it has none that are possible: events of an older version lack what is new.
func (p Policy) filled() Policy {
	usual := Discussion.usual()
	p.SpeakersMax = cmp.Or(p.SpeakersMax, usual.SpeakersMax)
	p.Requests = cmp.Or(p.Requests, usual.Requests)
	p.Reactions = cmp.Or(p.Reactions, usual.Reactions)
	p.Sanction = cmp.Or(p.Sanction, usual.Sanction)
	p.Turn = cmp.Or(p.Turn, usual.Turn)
	p.HostHold = cmp.Or(p.HostHold, usual.HostHold)
	p.HoldMax = cmp.Or(p.HoldMax, usual.HoldMax)
	p.ArriveMax = cmp.Or(p.ArriveMax, usual.ArriveMax)
	return p
}

// check returns the first thing that is wrong with p.
func (p Policy) check() error {
	for _, n := range []struct {
		field           string
		value, min, max int64
	}{
		{"speakersMax", int64(p.SpeakersMax), 1, StageMax},
		{"cohostsMax", int64(p.CohostsMax), 0, StageMax},
		{"warningsMax", int64(p.WarningsMax), 0, warningsMax},
		{"turnSeconds", int64(p.Turn), int64(turnMin), int64(turnMax)},
		{"hostHoldSeconds", int64(p.HostHold), 5, 3600},
		{"holdMaxSeconds", int64(p.HoldMax), 10, 24 * 3600},
		{"returnMaxSeconds", int64(p.ReturnMax), 0, 24 * 3600},
		{"arriveMaxSeconds", int64(p.ArriveMax), 60, 24 * 3600},
	} {
		if n.value < n.min || n.value > n.max {
			return fmt.Errorf("policy.%s: %w: %d to %d", n.field, ErrInvalid, n.min, n.max)
		}
	}
	switch p.Requests {
	case Everyone, Listed, Invited, Closed:
	default:
		return fmt.Errorf("policy.requests: %w: must be everyone, list, invited or closed", ErrInvalid)
	}
	switch p.Reactions {
	case ReactAll, ReactStage, ReactNobody:
	default:
		return fmt.Errorf("policy.reactions: %w: must be everyone, stage or nobody", ErrInvalid)
	}
	switch p.Sanction {
	case SanctionMute, SanctionRemove, SanctionBan:
	default:
		return fmt.Errorf("policy.sanction: %w: must be mute, remove or ban", ErrInvalid)
	}
	return cmp.Or(p.checkAudience(), p.Quality.check(), p.Ceiling.check())
}
