package room

import (
	"cmp"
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

// Policy is what the host allows. Each field is the only declaration of its setting: PolicyEdit, validation and the OpenAPI
// schemas derive from its tags, which Setting describes.
type Policy struct {
	SpeakersMax int    `json:"speakersMax" range:"1,100" doc:"The maximum number of users on stage, including the host." example:"20"`
	CohostsMax  int    `json:"cohostsMax" range:"0,100" doc:"The maximum number of co-hosts." example:"4"`
	Requests    Asking `json:"requests" enum:"everyone,list,invited,closed" doc:"Who may ask to speak." example:"everyone"`
	FloorLock   bool   `json:"floorLock" doc:"Whether only one microphone may be open at a time. In the mode rotation, it applies only while turns run." example:"false"`
	// MuteOnEntry: a new microphone session is muted, also of somebody who had unmuted an earlier one, unless it takes that
	// one's place while it lasts: who changes over to another node goes on as they were. Whoever comes on
	// stage is muted in any case.
	MuteOnEntry bool     `json:"muteOnEntry" doc:"Whether microphones start muted when they connect. An unmuted microphone that moves to another node stays unmuted." example:"false"`
	Reactions   Reacting `json:"reactions" oneOf:"everyone,stage,nobody" doc:"Who may react." example:"everyone"`
	WarningsMax int      `json:"warningsMax" range:"0,100" doc:"The number of warnings that triggers the sanction. 0 disables the sanction." example:"3"`
	Sanction    Sanction `json:"sanction" oneOf:"mute,remove,ban" doc:"The action taken when a user reaches warningsMax." example:"remove"`
	Turn        Seconds  `json:"turnSeconds" range:"10,3600" doc:"The length of a turn in rotation, in seconds." example:"120"`
	HostHold    Seconds  `json:"hostHoldSeconds" range:"5,3600" doc:"How long the host can be disconnected before the role passes to a successor, in seconds." example:"30"`
	HoldMax     Seconds  `json:"holdMaxSeconds" range:"10,86400" doc:"How long the room stays open while no one on stage can become host, in seconds." example:"300"`
	ReturnMax   Seconds  `json:"returnMaxSeconds" range:"0,86400" doc:"How long a disconnected host can still regain the role by returning, in seconds." example:"600"`

	ArriveMax Seconds `json:"arriveMaxSeconds" range:"60,86400" doc:"How long a room that has started waits for the first user to connect to the stage, in seconds." example:"3600" editDoc:"How long a room that has started waits for the first user to connect to the stage, in seconds. Defaults to one hour."`

	// The following fields are omitted until they are set, in the log and in the API.
	Questions       QuestionPolicy `json:"questions,omitempty" enum:"off,manual,automatic" doc:"Whether listeners can write questions, and whether a host must approve them. If omitted, it is manual in the mode qa. Otherwise it is off, but while everyone may ask to speak, the first question sets it to manual." example:"manual" editDoc:"Whether listeners can write questions, and whether a host must approve them. Defaults to manual in the mode qa. Otherwise it is off, but while everyone may ask to speak, the first question sets it to manual."`
	Participation   Participation  `json:"participation,omitempty" enum:"everyone,established,accounts" doc:"Who may write questions, vote and ask to speak. established excludes new guests, and accounts excludes all guests. If omitted, everyone may." example:"established" editDoc:"Who may write questions, vote and ask to speak. established excludes new guests, and accounts excludes all guests. Defaults to everyone."`
	NewGuestMinutes int            `json:"newGuestMinutes,omitempty" range:"1,10080" doc:"For how many minutes a guest's identity counts as new. If omitted, it is 10." example:"10" editDoc:"For how many minutes a guest's identity counts as new. Defaults to 10."`
	Quality         Quality        `json:"quality,omitempty" reset:"default" enum:"economy,standard,studio" doc:"The audio quality. If omitted, it is the operator's default. The operator's ceiling can lower it." example:"economy" editDoc:"The audio quality. Set it to default to use the operator's setting. GET /v1/door has that setting and the highest allowed value."`

	Ceiling Ceiling `json:"loudnessCeiling,omitempty" enum:"on,off" doc:"Whether speakers below co-host are limited to -14 LUFS over 3 s and -10 LUFS over 400 ms. If omitted, it is on." example:"off" editDoc:"Whether speakers below co-host are limited to -14 LUFS over 3 s and -10 LUFS over 400 ms."`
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
