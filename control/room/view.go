package room

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"rotunda"
)

// View is a room as everybody sees it: the answer of GET /v1/rooms/{room} and the snapshot of the event feed. People are
// keyed by user id, so that changes travel as JSON merge patches (RFC 7396).
type View struct {
	ID           rotunda.RoomID                     `json:"id"`
	Seq          uint64                             `json:"seq"`
	State        Phase                              `json:"state"`
	Title        string                             `json:"title"`
	Description  string                             `json:"description"`
	Rules        string                             `json:"rules"`
	Mode         Mode                               `json:"mode"`
	Tags         []string                           `json:"tags"`
	Language     string                             `json:"language"`
	StartsAt     *time.Time                         `json:"startsAt"`
	CreatedAt    time.Time                          `json:"createdAt"`
	StartedAt    *time.Time                         `json:"startedAt"`
	EndedAt      *time.Time                         `json:"endedAt"`
	Host         rotunda.UserID                     `json:"host"`
	Home         rotunda.NodeID                     `json:"home"`
	Epoch        rotunda.Epoch                      `json:"epoch"`
	Participants map[rotunda.UserID]ViewParticipant `json:"participants"`
	Requests     map[rotunda.UserID]ViewRequest     `json:"requests"`
	Removed      map[rotunda.UserID]ViewRemoval     `json:"removed" doc:"Recent removals and the latest 200 bans that the caller may see, by user ID. listRoomBans has all bans."`
	Policy       Policy                             `json:"policy"`
	Queue        Wait                               `json:"queue" doc:"The length of the speaker queue and the estimated wait."`
	Place        int                                `json:"place,omitempty" doc:"The caller's position in the queue, starting at 1. Set in the event stream with brief=true." example:"12"`

	MoreBans int `json:"moreBans,omitempty" doc:"The number of older bans that removed omits. Only the host, co-hosts and webhooks see this." example:"30"`

	WasPublic bool `json:"wasPublic,omitempty" doc:"Whether this unlisted room, or its series, has been public." example:"true"`

	OwnTitle string `json:"ownTitle,omitempty" doc:"The room's own title, while title is that of a chapter." example:"Tides and salt"`

	RulesVersion uint64                            `json:"rulesVersion" doc:"Increases each time the rules change." example:"1"`
	Askers       []rotunda.UserID                  `json:"askers" nullable:"false" doc:"The users who may ask to speak when policy.requests is list."`
	Locked       bool                              `json:"locked" doc:"Whether the room is closed to new listeners." example:"false"`
	Floor        rotunda.UserID                    `json:"floor" doc:"The user whose microphone is open, if the policy allows only one." example:""`
	HeldUntil    *time.Time                        `json:"heldUntil" doc:"When the room will end unless a user who can become host connects."`
	Refreshed    *ViewRefresh                      `json:"refreshed,omitempty" doc:"The most recent announcement of the room's topic."`
	Rotation     *ViewRotation                     `json:"rotation,omitempty" doc:"The speaker rotation, if one is running."`
	SpeakerLink  *ViewLink                         `json:"speakerLink,omitempty" doc:"The speaker link, if one exists. Its key is not included."`
	Invitations  map[rotunda.UserID]ViewInvitation `json:"invitations" doc:"Pending invitations to the stage, by user ID. A listener sees only their own."`
	Pins         map[PinID]ViewPin                 `json:"pins" doc:"The pinned links, by ID."`
	Warnings     map[rotunda.UserID]ViewWarning    `json:"warnings" doc:"Public warnings and private warnings that the caller may see, by user ID."`
	History      []Revision                        `json:"history" nullable:"false" doc:"Recent changes to the room's details, oldest first."`
	Talk         map[rotunda.UserID]ViewTalk       `json:"talk" doc:"Talk time of the 100 users who spoke most, by user ID."`
	Regions      []rotunda.Region                  `json:"regions,omitempty" nullable:"false" doc:"The regions that the room's audio and content are restricted to. Omitted if the room is unrestricted." example:"[\"eu-west\"]"`
	Hitless      Hitless                           `json:"hitless,omitempty" enum:"program,off" doc:"Redundancy between nodes: program uses two paths and off uses one. If omitted, each node uses its own configuration." example:"off"`
	External     string                            `json:"externalId,omitempty" doc:"The external ID set when the room was created, if any." example:"lesson-42"`
	Visibility   Visibility                        `json:"visibility" enum:"public,unlisted,private" doc:"Who can find and enter the room." example:"public"`
	Admission    *ViewAdmission                    `json:"admission,omitempty" doc:"Who may enter a private room. Only its host and co-hosts see this."`
	Recording    *ViewRecording                    `json:"recording,omitempty" doc:"The state of the recording. Omitted if the room was never recorded."`
	ErasedAt     *time.Time                        `json:"erasedAt,omitempty" doc:"When the room's names and text were erased."`
	Audience     []Heads                           `json:"audience,omitempty" doc:"Up to 120 samples of the listener count. Visible to the host after the room has ended."`
	Totals       *ViewTotals                       `json:"totals,omitempty" doc:"How many users attended, spoke and reacted. Visible to the host after the room has ended. Omitted if they were not counted."`
	Waits        *Waits                            `json:"waits,omitempty" doc:"How many listeners waited for a place. Visible to the host and co-hosts after the room has ended. Omitted if none did."`
	SpokeSeconds Seconds                           `json:"spokeSeconds" doc:"The total talk time of all speakers, in seconds. Counted only while the room is recorded, or has a listener or several users on stage." example:"1520"`

	Exempted []rotunda.UserID `json:"exempted,omitempty" nullable:"false" doc:"Listeners who will have no loudness ceiling on stage. Hidden from the others."`
	Silenced []rotunda.UserID `json:"silenced,omitempty" nullable:"false" doc:"Listeners who cannot unmute on stage. Hidden from the others."`

	Raid *ViewRaid `json:"raid,omitempty" doc:"Set while raid protection is on. Requests to speak are then closed, whatever the policy says."`

	StandIn StandIn `json:"standIn,omitzero" required:"false" doc:"Set if the host has the role only because the owner was away or was removed."`

	Bots map[rotunda.UserID]ViewBot `json:"bots,omitempty" doc:"The connected bots, by user ID, including those that only listen."`

	Revoked map[Credential]ViewRevoked `json:"revoked,omitempty" doc:"The links that ended because their creator is no longer a host or co-host, or because of a ban, under the keys invitationLink, speakerLink and captionUrl. An entry remains until the link is replaced. Only the host and co-hosts see this."`

	Captions       *ViewCaptions       `json:"captions,omitempty" doc:"Set if the room has live captions or is set up to receive them."`
	Interpretation *ViewInterpretation `json:"interpretation,omitempty" doc:"Set if the room has interpretation channels."`

	Questions *ViewQuestions `json:"questions,omitempty" doc:"Set if the room accepts written questions, or has done so."`
	Poll      *Poll          `json:"poll,omitempty" doc:"The poll that everyone sees. It stays after it closes, until the host hides it or opens another."`
	Polls     int            `json:"polls,omitempty" doc:"The number of polls so far." example:"2"`

	Attendance      *ViewAttendance                   `json:"attendance,omitempty" doc:"Set if the room keeps track of which signed-in users listen, and for how long. Clients must tell their users."`
	Backstage       *ViewBackstage                    `json:"backstage,omitempty" doc:"Set while the users on the stage of a scheduled room can hear each other."`
	Handoff         *ViewHandoff                      `json:"handoff,omitempty" doc:"Set if the host ended the room and sent its listeners to another room."`
	HandoffRequests map[rotunda.UserID]HandoffRequest `json:"handoffRequests,omitempty" doc:"Recent requests to send listeners to this room, by user ID. Only the host and co-hosts see this."`

	Cancelled bool   `json:"cancelled,omitempty" doc:"Whether the room ended without having started. Its state is ended." example:"true"`
	Repeat    Repeat `json:"repeat,omitzero" required:"false" doc:"The schedule of a recurring room. Omitted after the series has stopped or the next occurrence has been created."`
	Series    string `json:"series,omitempty" doc:"An identifier that all occurrences of a recurring room share." example:"q1Zk3v9q7m2x4abC"`

	Origin rotunda.NodeID `json:"origin,omitempty" doc:"The node whose URL links to the room have. See origins in getDoor." example:"eu-west-1"`

	Show     rotunda.UserID `json:"show,omitempty" doc:"The show that owns the room, if there is one." example:"show_k3v7q7m2x4abk3v7q7m2x4abcd"`
	ShowName string         `json:"showName,omitempty" doc:"The name of that show." example:"Tide Tables"`

	OperatorEnd OperatorEnd `json:"operatorEnd,omitzero" required:"false" doc:"Set if an operator has ended the room. Only its host and co-hosts see this."`

	SeriesRecorded bool `json:"seriesRecorded,omitempty" doc:"Whether later occurrences are created with recording on." example:"true"`
}

// ViewParticipant is a person with a role on stage.
type ViewParticipant struct {
	Name  string         `json:"name"`
	Role  rotunda.Role   `json:"role"`
	Muted bool           `json:"muted"`
	SSRC  rotunda.SSRC   `json:"ssrc"`
	Live  bool           `json:"live"` // has a mic session
	Node  rotunda.NodeID `json:"node"` // where; empty: never had one
	Since time.Time      `json:"since"`

	Lost *time.Time `json:"lost,omitempty" doc:"When the connection of the user's microphone timed out. Omitted once it has reconnected." example:"2026-11-23T12:11:12Z"`
	Away *time.Time `json:"away" doc:"When the user lost their last connection."`
	Bot  bool       `json:"bot,omitempty" doc:"Whether the user is a bot." example:"true"`

	Avatar *string `json:"avatar,omitempty" example:"" doc:"The path of the picture that the user joined with. Empty if none. If omitted, use the profile's."`

	Silenced  bool `json:"silenced,omitempty" example:"true" doc:"Whether the user cannot unmute until a moderator allows it."`
	Exempt    bool `json:"exempt,omitempty" example:"true" doc:"Whether a moderator has exempted the user from the loudness ceiling."`
	Captioned bool `json:"captioned,omitempty" example:"true" doc:"Whether the user's device captions their speech."`
	Lookalike bool `json:"lookalike,omitempty" example:"true" doc:"Whether the name looks like that of a host or co-host who outranks the user."`
}

// ViewRequest is a request to speak; the queue's order is that of Order.
type ViewRequest struct {
	Name  string    `json:"name"`
	At    time.Time `json:"at"`
	Order uint64    `json:"order"`
	Note  string    `json:"note"`
	Bot   bool      `json:"bot,omitempty" doc:"Whether the user is a bot." example:"true"`

	NewGuest bool `json:"newGuest,omitempty" doc:"Whether the user was a new guest at the time of the request. See policy.newGuestMinutes." example:"true"`

	Avatar *string `json:"avatar,omitempty" example:"" doc:"The path of the picture that the user asked with. Empty if none. If omitted, use the profile's."`

	Lookalike     bool `json:"lookalike,omitempty" example:"true" doc:"Whether the name looks like that of the host or a co-host."`
	BannedName    bool `json:"bannedName,omitempty" example:"true" doc:"Whether this new guest's name looks like a banned user's. Only moderators see this."`
	BannedNetwork bool `json:"bannedNetwork,omitempty" example:"true" doc:"Whether this new guest has a banned user's network. Only moderators see this."`
}

// ViewRemoval is a person who was taken out of the room.
type ViewRemoval struct {
	At     time.Time `json:"at"`
	Ban    bool      `json:"ban"`
	Reason string    `json:"reason,omitempty" doc:"The host's reason. Visible to the removed user and to hosts." example:"Third time."`
	Name   string    `json:"name,omitempty" doc:"The user's name at the time. Visible to hosts. Omitted if unknown." example:"Eve"`
}

// ViewRecording is what everybody may know of a room's recording.
type ViewRecording struct {
	Title       string  `json:"title,omitempty" doc:"The replay's own title. If omitted, the room's title applies." example:"Spring tides"`
	Description *string `json:"description,omitempty" doc:"The replay's own description. If omitted, the room's description applies." example:"With Bob."`
	Cuts        []Cut   `json:"cuts,omitempty" nullable:"false" doc:"The passages that the owner has cut, sorted by start time. They may overlap."`

	On        bool             `json:"on" doc:"Whether the room is being recorded." example:"true"`
	Suspended bool             `json:"suspended,omitempty" doc:"Whether recording is off because no node can store it. It resumes automatically unless it is stopped." example:"false"`
	Since     time.Time        `json:"since" doc:"When recording was last started or stopped." example:"2026-11-23T12:01:00Z"`
	Access    Access           `json:"access,omitempty" doc:"Who can play the recording: everyone (public), only its owner (private) or, if omitted, anyone with the link." example:"public"`
	Shared    bool             `json:"shared,omitempty" doc:"Whether the owner has chosen that the link of a public room plays the recording after the end." example:"true"`
	Cut       bool             `json:"cut,omitempty" doc:"Whether the recording is trimmed." example:"true"`
	Ready     bool             `json:"ready,omitempty" doc:"Whether the event recording_ready has occurred." example:"true"`
	Agreed    []rotunda.UserID `json:"agreed" nullable:"false" doc:"The users who consented to be recorded. No one else is recorded." example:"[\"g_7h2k9m4p\"]"`

	Limited map[rotunda.UserID]string `json:"limited,omitempty" doc:"For the host and co-hosts of an open room: the names of the other speakers whose consent does not cover a kept replay, by user ID."`

	Owner     rotunda.UserID `json:"owner" doc:"The room's show, or else its host when recording first started. Only the owner and the room's back end can edit, publish and delete the recording." example:"g_7h2k9m4p"`
	OwnerName string         `json:"ownerName,omitempty" doc:"The owner's name at that time." example:"Ada"`
}

// ViewRefresh is the latest time that a room told everybody anew what it is about.
type ViewRefresh struct {
	At     time.Time      `json:"at" doc:"The time of the event." example:"2026-11-23T12:20:00Z"`
	By     rotunda.UserID `json:"by" doc:"The user who made the change." example:"g_7h2k9m4p"`
	Joined int            `json:"joined" doc:"The number of users who joined since the previous refresh." example:"12"`
}

// ViewRotation is a rotation and its present turn.
type ViewRotation struct {
	TurnSeconds Seconds        `json:"turnSeconds" doc:"How long a turn lasts, in seconds." example:"120"`
	WarnSeconds Seconds        `json:"warnSeconds" doc:"How many seconds before the end of a turn the speaker is warned." example:"10"`
	User        rotunda.UserID `json:"user" doc:"The user whose turn it is. Empty if there is none." example:"g_7h2k9m4p"`
	Began       *time.Time     `json:"began" doc:"When the turn began."`
	Until       *time.Time     `json:"until" doc:"When the turn ends."`
	Warned      bool           `json:"warned" doc:"Whether the turn is nearly over." example:"false"`
}

// ViewLink is the link by which people come to the stage.
type ViewLink struct {
	By rotunda.UserID `json:"by" doc:"The user who created the link. Its invitations are sent in this user's name." example:"g_7h2k9m4p"`
	At time.Time      `json:"at" doc:"The time of the event." example:"2026-11-23T12:02:00Z"`
}

// ViewInvitation is an invitation that waits for an answer.
type ViewInvitation struct {
	By rotunda.UserID `json:"by" doc:"The user who sent the invitation." example:"g_7h2k9m4p"`
	At time.Time      `json:"at" doc:"The time of the event." example:"2026-11-23T12:03:00Z"`
}

// ViewPin is a link that the room shows or, where the reader may know, that waits for approval.
type ViewPin struct {
	URL      string         `json:"url" doc:"An http or https link." example:"https://example.org/tides"`
	Note     string         `json:"note" doc:"A description of the link." example:"The tide table."`
	User     rotunda.UserID `json:"user" doc:"The user who proposed the link." example:"g_7h2k9m4p"`
	Name     string         `json:"name" doc:"That user's display name." example:"Ada"`
	At       time.Time      `json:"at" doc:"The time of the event." example:"2026-11-23T12:09:00Z"`
	Approved bool           `json:"approved" doc:"Whether the link is approved and visible to everyone." example:"true"`
	Place    int            `json:"place" doc:"The sort key. The lowest value comes first." example:"1"`
}

// viewTalkMax is how many people's talk time a view has: those who spoke most.
const viewTalkMax = 100

// ViewTalk is how much of the room's time a person has had, whether on stage still or not.
type ViewTalk struct {
	Name         string  `json:"name,omitempty" doc:"The user's most recent name on stage." example:"Ada"`
	SpokeSeconds Seconds `json:"spokeSeconds" doc:"The user's talk time, in seconds. Counted only while the room is recorded, or has a listener or several users on stage." example:"310"`
	Turns        int     `json:"turns" doc:"The number of turns that the user has had." example:"2"`
	TurnSeconds  Seconds `json:"turnSeconds" doc:"The total length of the user's completed turns, in seconds." example:"240"`
	Bot          bool    `json:"bot,omitempty" doc:"Whether the user is a bot." example:"true"`
}

// ViewWarning is what a person was warned of.
type ViewWarning struct {
	Count  int       `json:"count" doc:"The number of warnings so far." example:"1"`
	At     time.Time `json:"at" doc:"When the latest warning was given." example:"2026-11-23T12:11:00Z"`
	Reason string    `json:"reason" doc:"The reason for the latest warning." example:"Let others finish."`
	Public bool      `json:"public" doc:"Whether the warning is visible to everyone." example:"false"`
	Name   string    `json:"name,omitempty" doc:"The user's name at the time. Omitted if unknown." example:"Eve"`
}

// View returns the room as everybody sees it, whoever they are. It shares nothing with the state.
func (s *State) View() View { return s.ViewFor("") }

// ViewFor returns the room as u sees it: with the warnings and proposed pins that are u's own or, for the host and
// co-hosts, everybody's. It shares nothing with the state.
func (s *State) ViewFor(u rotunda.UserID) View { return s.ViewAs(Reader{User: u}) }

// ViewAs is ViewFor, for somebody who may read in brief.
func (s *State) ViewAs(r Reader) View {
	u, line := r.User, s.queueFor(r)
	v := View{
		ID: s.ID, Seq: s.Seq, State: s.Phase, Title: s.Details.Title, Description: s.Details.Description,
		Rules: s.Details.Rules, Mode: s.Details.Mode, Tags: append([]string{}, s.Details.Tags...), Language: s.Details.Language,
		StartsAt: unlessZero(s.Details.StartsAt), CreatedAt: s.CreatedAt, StartedAt: unlessZero(s.StartedAt),
		EndedAt: unlessZero(s.EndedAt), Host: s.Host, Home: s.Home, Epoch: s.Epoch, Policy: s.Details.Policy, Queue: line.Queue,
		Place: line.Place, Requests: line.Requests, OwnTitle: s.titles.Room,
		Participants: make(map[rotunda.UserID]ViewParticipant, len(s.stage)),
		RulesVersion: s.RulesVersion, Askers: append([]rotunda.UserID{}, s.Details.Askers...), Locked: s.Locked(), Floor: s.Floor(),
		HeldUntil: unlessZero(s.HeldUntil()), Talk: map[rotunda.UserID]ViewTalk{}, History: append([]Revision{}, s.history...),
	}
	similar := s.lookalikes()
	for u, p := range s.stage {
		v.Participants[u] = ViewParticipant{
			Name: p.Name, Role: p.Role, Muted: p.Muted, SSRC: p.SSRC, Live: p.Live, Node: p.Node, Since: p.Since, Away: unlessZero(p.Away), Bot: s.IsBot(u),
			Lost: unlessZero(p.Lost), Avatar: clonePointer(p.Avatar), Silenced: s.Silenced(u), Exempt: p.Exempt,
			Lookalike: similar.has(u, p.Role, p.Skeletons), Captioned: p.Captioned && p.Live && s.Captions.Devices,
		}
	}
	for i, t := range s.Talk() {
		v.SpokeSeconds += seconds(t.Spoke)
		if i < viewTalkMax {
			v.Talk[t.User] = ViewTalk{Name: t.Name, SpokeSeconds: seconds(t.Spoke), Turns: t.Turns, TurnSeconds: seconds(t.Held), Bot: s.IsBot(t.User)}
		}
	}
	s.viewMore(&v, u)
	s.viewAdmission(&v, u)
	s.viewRevoked(&v, u)
	s.viewListeners(&v, u)
	s.viewHandoffs(&v, u)
	s.viewBackstage(&v)
	s.viewAttendance(&v)
	s.viewBots(&v)
	s.viewCaptions(&v)
	s.viewInterpretation(&v)
	s.viewQuestions(&v)
	s.viewPoll(&v)
	return v
}

// viewMore adds what only some rooms have, and what u may know.
func (s *State) viewMore(v *View, u rotunda.UserID) {
	v.ErasedAt, v.StandIn, v.Origin = unlessZero(s.Erased.At), s.StandIn, s.Origin
	v.Show, v.ShowName = s.Show, s.ShowName
	if u == s.AppointedHost() || u == ManagerReader || s.Moderates(u) {
		v.OperatorEnd = s.OperatorEnd
	}
	v.Cancelled, v.Repeat, v.Series = s.Cancelled(), s.Series.Repeat, s.Series.ID()
	v.SeriesRecorded, v.Waits = s.Series.Active() && s.Setup.Record, s.viewWaits(u)
	if s.Phase == Ended && (u == s.AppointedHost() || u == ManagerReader) {
		v.Audience, v.Totals = slices.Clone(s.audience), s.viewTotals()
	}
	if r := s.Recording; !r.Since.IsZero() {
		v.Recording = &ViewRecording{On: r.On, Since: r.Since, Access: r.Edit.Access, Cut: r.Edit.Trimmed(), Ready: r.Ready, Agreed: append([]rotunda.UserID{}, slices.Sorted(maps.Keys(s.agreed))...)}
		v.Recording.Suspended, v.Recording.Shared = r.Suspended, r.Edit.Shared
		v.Recording.Owner, v.Recording.OwnerName = s.RecordingOwner()
		s.viewReplay(v.Recording)
		s.viewLimitedConsents(v.Recording, u)
	}
	v.Regions, v.Hitless, v.External = append([]rotunda.Region(nil), s.Fence...), s.Hitless, s.External
	if s.Raided() {
		v.Raid = &ViewRaid{Since: s.RaidSince}
	}
	if r := s.Refreshed; !r.At.IsZero() {
		v.Refreshed = &ViewRefresh{At: r.At, By: s.orHost(r.By), Joined: r.Joined}
	}
	if r := s.Rotation; r.Turn > 0 {
		v.Rotation = &ViewRotation{
			TurnSeconds: r.Turn, WarnSeconds: r.Warn, User: r.User, Began: unlessZero(r.Began), Until: unlessZero(r.Until), Warned: r.Warned,
		}
	}
	if l := s.Link; l.Proof != "" {
		v.SpeakerLink = &ViewLink{By: s.orHost(l.By), At: l.At}
	}
}

func seconds(d time.Duration) Seconds { return Seconds(d / time.Second) }

func clonePointer[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}

func unlessZero(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// Summary is a room in a list of rooms: what the lobby shows and a node's directory keeps of every room of the mesh.
type Summary struct {
	ID         rotunda.RoomID `json:"id"`
	Seq        uint64         `json:"seq"`
	State      Phase          `json:"state"`
	Title      string         `json:"title"`
	External   string         `json:"externalId,omitempty" doc:"The external ID set when the room was created." example:"lesson-42"`
	Mode       Mode           `json:"mode"`
	Tags       []string       `json:"tags"`
	Language   string         `json:"language"`
	StartsAt   *time.Time     `json:"startsAt"`
	CreatedAt  time.Time      `json:"createdAt"`
	StartedAt  *time.Time     `json:"startedAt"`
	EndedAt    *time.Time     `json:"endedAt"`
	Host       rotunda.UserID `json:"host"`
	HostName   string         `json:"hostName"`
	Home       rotunda.NodeID `json:"home"`
	Standby    rotunda.NodeID `json:"standby,omitempty" doc:"The node that takes over if the home node fails. Omitted if there is none." example:"lhr1"`
	Speakers   int            `json:"speakers"` // people on stage, with the host and without interpreters
	Locked     bool           `json:"locked" doc:"Whether the room is closed to new listeners." example:"false"`
	Replay     bool           `json:"replay,omitempty" doc:"Whether the recording is available to everyone." example:"true"`
	Visibility Visibility     `json:"visibility,omitempty" enum:"unlisted,private" doc:"Omitted for a public room." example:"unlisted"`
	Creator    rotunda.UserID `json:"creator,omitempty" doc:"The creator of an unlisted or private room, who can see it in lists." example:"ada"`
	Publisher  rotunda.UserID `json:"publisher,omitempty" doc:"The user whose podcast feed lists the recording, if that is not the host." example:"g_7h2k9m4p"`
	Owner      rotunda.UserID `json:"owner,omitempty" doc:"The room's owner, if the host is a stand-in." example:"ada"`
	// Recorded and RecordingOwner keep a recording in its owner's list. Logs of older versions have neither.
	Recorded        bool           `json:"recorded,omitempty" doc:"Whether the room has ended and has a recording, whoever may play it." example:"true"`
	RecordingReady  bool           `json:"recordingReady,omitempty" doc:"Whether the event recording_ready has occurred." example:"true"`
	RecordingOwner  rotunda.UserID `json:"recordingOwner,omitempty" doc:"The user who owns the recording, if that is not the host." example:"g_7h2k9m4p"`
	Duration        Seconds        `json:"duration,omitempty" doc:"The length of the recording in seconds, after trimming. Omitted until it has been measured." example:"602"`
	DurationPending bool           `json:"durationPending,omitempty" doc:"Whether the recording has changed and has yet to be measured again." example:"true"`
	Kept            Keeping        `json:"kept,omitzero" required:"false" doc:"Present if the replay is or was kept beyond the retention period."`
	ConsentedKeep   Seconds        `json:"consentedKeep,omitempty" doc:"The shortest retention that a speaker accepted, in seconds." example:"2592000"`
	Backstage       bool           `json:"backstage,omitempty" doc:"Whether the room is scheduled and its backstage is open." example:"true"`
	// RecordingOwnerName is missing in the summaries of releases up to 0.9.0.
	RecordingOwnerName string `json:"recordingOwnerName,omitempty" doc:"The name of recordingOwner, if it is known." example:"Ada"`
	// PublishedAt lets every node find the replays that are to be announced.
	PublishedAt time.Time `json:"publishedAt,omitzero" required:"false" doc:"When the replay first became available to everyone. Older replays lack it."`
	// RecordingPrivate lets the room stay in public lists, where its ID then gives no access to the recording.
	RecordingPrivate bool `json:"recordingPrivate,omitempty" doc:"Whether only its owner can play the recording." example:"true"`
	// AttendancePending lets every node find the reports that are still to be announced.
	AttendancePending bool `json:"attendancePending,omitempty" doc:"Whether the room has ended and the event attendance_ready has yet to occur." example:"true"`
	// Regions are those that the room's audio and content stay in. Nodes elsewhere do not list it.
	Regions []rotunda.Region `json:"regions,omitempty" nullable:"false" doc:"The regions that the room's audio and content are restricted to. Omitted if the room is unrestricted." example:"[\"eu-west\"]"`
	// Faces and Queue are what a list shows of a live room besides. Logs of older versions have neither.
	Faces []Face `json:"faces,omitempty" nullable:"false" doc:"The first four users who joined the stage, excluding the host."`
	Queue *Wait  `json:"queue,omitempty" doc:"The length of the speaker queue and the estimated wait. Omitted if the queue is empty."`
	// MoreSpeakers lets followers find the speakers who are not among Faces.
	MoreSpeakers []rotunda.UserID `json:"moreSpeakers,omitempty" nullable:"false" doc:"The next 16 users on stage after faces." example:"[\"g_7h2k9m4p\"]"`
	// Barred are the people whom this room's host has banned from all of their rooms. A node refuses them in every room of
	// that host (Actor.Barred).
	Barred []Bar `json:"barred,omitempty" nullable:"false" doc:"The users who are banned from all rooms of a host. Listeners do not see this."`

	Origin rotunda.NodeID `json:"origin,omitempty" doc:"The node whose URL links to the room have. See origins in getDoor." example:"eu-west-1"`

	Show     rotunda.UserID `json:"show,omitempty" doc:"The show that owns the room, if there is one." example:"show_k3v7q7m2x4abk3v7q7m2x4abcd"`
	ShowName string         `json:"showName,omitempty" doc:"The name of that show." example:"Tide Tables"`

	Cancelled bool   `json:"cancelled,omitempty" doc:"Whether the room ended without having started. Its state is ended." example:"true"`
	Repeat    Repeat `json:"repeat,omitzero" required:"false" doc:"The schedule of a recurring room. Omitted after the series has stopped or the next occurrence has been created."`
	Series    string `json:"series,omitempty" doc:"An identifier that all occurrences of a recurring room share." example:"q1Zk3v9q7m2x4abC"`
}

// Face is somebody on stage, as lists show them.
type Face struct {
	User rotunda.UserID `json:"user" doc:"The speaker's user ID." example:"g_7h2k9m4p"`
	Name string         `json:"name" doc:"The display name." example:"Ada"`
}

// facesMax is how many others than the host a summary names.
const facesMax = 4

// moreSpeakersMax is how many further speakers a summary lists by ID.
const moreSpeakersMax = 16

// faces lists those who have been on stage longest, without the host and the interpreters.
func (s *State) faces() (out []Face, more []rotunda.UserID) {
	type speaker struct {
		Face
		since time.Time
	}
	others := make([]speaker, 0, len(s.stage))
	for u, p := range s.stage {
		if u != s.Host && s.Interprets(u) == "" {
			others = append(others, speaker{Face{u, p.Name}, p.Since})
		}
	}
	slices.SortFunc(others, func(a, b speaker) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.User, b.User)) })
	for _, p := range others[:min(len(others), facesMax)] {
		out = append(out, p.Face)
	}
	for _, p := range others[len(out):min(len(others), facesMax+moreSpeakersMax)] {
		more = append(more, p.User)
	}
	return out, more
}

// summarizeStage adds who is on stage and who waits for it, as far as the room's bars leave space for them: a summary has to fit the log.
func (s *State) summarizeStage(v *Summary) {
	left := barsMax - barsSize(v.Barred)
	fits := func(part any) bool {
		b, err := json.Marshal(part)
		left -= len(b) + len(`"queue":,`)
		return err == nil && left >= 0
	}
	if w := s.Wait(); w.Waiting > 0 && fits(w) {
		v.Queue = &w
	}
	faces, more := s.faces()
	if len(faces) > 0 && fits(faces) {
		v.Faces = faces
	}
	if len(more) > 0 && fits(map[string]any{"moreSpeakers": more}) {
		v.MoreSpeakers = more
	}
}

// Summary returns the room as lists show it. It shares nothing with the state.
func (s *State) Summary() Summary {
	v := Summary{
		ID: s.ID, Seq: s.Seq, State: s.Phase, Title: s.ReplayTitle(), External: s.External, Mode: s.Details.Mode,
		Tags: append([]string{}, s.Details.Tags...), Language: s.Details.Language, StartsAt: unlessZero(s.Details.StartsAt),
		CreatedAt: s.CreatedAt, StartedAt: unlessZero(s.StartedAt), EndedAt: unlessZero(s.EndedAt), Host: s.Host,
		HostName: s.stage[s.Host].Name, Home: s.Home, Standby: s.Standby.Node, Speakers: s.floorSize(), Locked: s.Locked(), Regions: slices.Clone(s.Fence), Barred: s.bars(),
	}
	v.Backstage, v.Owner, v.Origin = s.Backstage(), s.StandIn.For, s.Origin
	v.Show, v.ShowName = s.Show, s.ShowName
	if s.Visibility() != Public {
		v.Visibility, v.Creator = s.Visibility(), s.Admission.Creator
	}
	s.summarizeRecording(&v)
	if s.Phase == Live {
		s.summarizeStage(&v)
	}
	v.Cancelled, v.AttendancePending = s.Cancelled(), s.AwaitsAttendance()
	s.summarizeSeries(&v)
	return v
}

// Clone returns a copy that shares nothing with v.
func (v Summary) Clone() Summary {
	v.Tags, v.Barred, v.Regions, v.Faces = slices.Clone(v.Tags), slices.Clone(v.Barred), slices.Clone(v.Regions), slices.Clone(v.Faces)
	v.MoreSpeakers = slices.Clone(v.MoreSpeakers)
	if v.Queue != nil {
		w := *v.Queue
		v.Queue = &w
	}
	return v
}
