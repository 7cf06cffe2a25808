package room

import (
	"slices"

	"rotunda"
)

// Right is one cell of the permission table.
type Right string

// The rights.
const (
	Never Right = "–"
	Own   Right = "own"   // on oneself
	Below Right = "below" // on oneself and on people of a lower role
	Owner Right = "owner" // only the user who started the recording
	Any   Right = "yes"   // on anybody, or on the room
)

// Permission is one row of the permission table: who may give a command. A higher role is not assumed to have the
// rights of a lower one; the row says so.
type Permission struct {
	Command  string
	Listener Right // everybody who is not on stage
	Speaker  Right
	Cohost   Right
	Host     Right
	System   Right // the node itself
	Note     string
}

// The one table of who may do what. Notes are conditions on the state or the argument, which Decide checks besides.
var permissions = []Permission{
	//  command      listener speaker cohost host  system  note
	{"create", Any, Any, Any, Any, Never, "the creator becomes host, unless a back end names one"},
	{"start", Never, Never, Never, Any, Any, "while scheduled"},
	{"end", Never, Never, Never, Any, Any, "for good"},
	{"backstage_open", Never, Any, Any, Any, Never, "while scheduled"},
	{"backstage_close", Never, Never, Any, Any, Any, ""},
	{"handoff_request", Any, Any, Any, Any, Never, "by the host of another live room; this room must be live, public and unlocked"},
	{"handoff_accept", Never, Never, Never, Any, Never, "a pending request"},
	{"handoff_decline", Own, Own, Own, Any, Never, "users can cancel their own request; the host can also block later requests"},
	{"handoff", Never, Never, Never, Any, Never, "ends the room; the other room's host must have accepted"},
	{"erase", Never, Never, Never, Any, Any, "permanently deletes names and text; ends the room"},
	{"forget", Never, Never, Never, Never, Any, "applies the deletion of a user; also after the end"},
	{"move_to_show", Any, Any, Any, Any, Never, "by the owner of the room, its series and its recording; also after the end"},
	{"leave_show", Never, Never, Never, Never, Any, "a user has left the team of the room's show"},
	{"edit", Never, Never, Any, Any, Never, "title, description, rules, mode, tags, language, who may ask, policy"},
	{"repeat", Never, Never, Never, Any, Any, "sets or stops the schedule of a recurring room; only the owner changes a series, and a node can only stop it"},
	{"repeat_next", Never, Never, Never, Never, Any, "links an ended room to its next occurrence"},
	{"admission", Never, Never, Any, Any, Any, "visibility, and who may enter a private room; also after the end"},
	{"refresh", Never, Never, Any, Any, Never, "announces the topic again; only while live"},
	{"lock", Never, Never, Any, Any, Any, "blocks new listeners; current listeners stay"},
	{"unlock", Never, Never, Any, Any, Never, ""},
	{"request", Own, Own, Own, Own, Never, "if the policy allows it; once; for an invited user, same as accept"},
	{"withdraw", Own, Own, Own, Own, Any, "a node withdraws the request of a user who has left"},
	{"approve", Never, Never, Any, Any, Never, "a pending request; the user joins the stage muted"},
	{"deny", Never, Never, Any, Any, Never, "a pending request"},
	{"deny_all", Never, Never, Any, Any, Never, "all pending requests"},
	{"invite", Never, Never, Any, Any, Never, "a user who is not on stage; for a user who asked, same as approve"},
	{"accept", Own, Own, Own, Own, Never, "an invitation; arrives on stage muted"},
	{"decline", Own, Own, Any, Any, Any, "an invitation; the host and co-hosts can cancel it, and a node cancels it when the user has left"},
	{"link_open", Never, Never, Any, Any, Never, "the speaker link; replaces the previous one"},
	{"link_close", Never, Never, Any, Any, Any, ""},
	{"link_take", Own, Own, Own, Own, Never, "requires the key; creates an invitation if the link's creator may still invite"},
	{"role", Own, Own, Below, Any, Never, "oneself only downwards; others to a role below one's own; the host may hand over"},
	{"mute", Own, Own, Below, Any, Any, "with hold, silences another user, but never the host"},
	{"unmute", Own, Own, Own, Own, Never, "nobody opens another's microphone; not while silenced; under a floor lock one at a time"},
	{"mute_all", Never, Never, Any, Any, Any, "everybody of a lower role, except interpreters"},
	{"unsilence", Never, Never, Below, Any, Any, "never oneself; the user stays muted"},
	{"exempt", Never, Never, Any, Any, Never, "from the loudness ceiling, until the user leaves the stage"},
	{"raid_start", Never, Never, Any, Any, Any, "silences everyone below co-host, closes requests and keeps new guests out"},
	{"raid_end", Never, Never, Any, Any, Any, ""},
	{"warn", Never, Never, Below, Below, Any, "never oneself, never the host; too many trigger the policy's sanction"},
	{"remove", Never, Never, Below, Below, Any, "never oneself; the host by the node only; from all rooms of the host by the host only"},
	{"unban", Never, Never, Any, Any, Any, ""},
	{"report", Any, Any, Any, Any, Never, "to the operator; no one in the room is notified; also after the end"},
	{"pin", Never, Own, Own, Own, Never, "a speaker's waits for approval"},
	{"pin_approve", Never, Never, Any, Any, Never, ""},
	{"pin_move", Never, Never, Any, Any, Never, ""},
	{"unpin", Own, Own, Any, Any, Any, "one's own, shown or not; a node removes a banned user's, also after the end"},
	{"record", Never, Never, Never, Any, Never, "if the operator allows it; everyone is notified, and only users who consent are recorded"},
	{"record_stop", Never, Never, Any, Any, Any, ""},
	{"record_edit", Owner, Owner, Owner, Owner, Never, "also after the end"},
	{"record_keep", Never, Never, Never, Never, Any, "used between nodes"},
	{"record_drop", Owner, Owner, Owner, Owner, Any, "after the end"},
	{"record_agree", Own, Own, Own, Own, Never, "to be recorded; adds withdrawal keys, also after the end"},
	{"record_refuse", Own, Own, Own, Own, Any, "also deletes audio that was already recorded; also after the end"},
	{"attendance_ready", Never, Never, Never, Never, Any, "announces the attendance report, after the end"},
	{"captions", Never, Never, Any, Any, Never, "the caption settings; the same users may post captions"},
	{"caption_url", Never, Never, Any, Any, Never, "creates, replaces or revokes the caption URL"},
	{"caption_language", Never, Never, Never, Never, Any, "the first caption in a language was posted"},
	{"caption_problems", Never, Never, Never, Never, Any, "the recognizer or the translation server has failed or recovered"},
	{"captioning", Never, Own, Own, Own, Never, "whether one's device captions one's speech; during a microphone session"},
	{"question_open", Never, Never, Never, Never, Any, "a listener writes the first question, and the host has chosen no policy"},
	{"question_show", Never, Never, Any, Any, Never, "makes a written question the current one; while live"},
	{"question_hide", Never, Never, Any, Any, Any, "the current question"},
	{"question_answer", Never, Never, Any, Any, Never, "adds a chapter; while live"},
	{"question_remove", Never, Never, Any, Any, Any, "a question that was shown or answered; also after the end"},
	{"poll_open", Never, Never, Any, Any, Never, "one at a time; while live"},
	{"poll_count", Never, Never, Never, Never, Any, "the totals of the open poll"},
	{"poll_close", Never, Never, Any, Any, Any, "records the final counts; also after the end"},
	{"poll_hide", Never, Never, Any, Any, Any, "the current poll, once it is closed"},
	{"poll_remove", Never, Never, Any, Any, Any, "deletes a poll and its results; also after the end"},
	{"language_add", Never, Never, Any, Any, Never, "an interpretation channel"},
	{"language_remove", Never, Never, Any, Any, Never, "its interpreters become listeners"},
	{"interpreter_assign", Never, Never, Any, Any, Never, "a listener, who is invited, or a speaker, who is muted"},
	{"interpreter_remove", Own, Own, Any, Any, Never, "the user becomes a listener"},
	{"rotate", Never, Never, Any, Any, Never, "while live"},
	{"rotation_next", Never, Never, Any, Any, Never, "ends the present turn"},
	{"rotation_extend", Never, Never, Any, Any, Never, "the present turn"},
	{"rotation_stop", Never, Never, Any, Any, Never, "whoever has a turn stays on stage"},
	{"publish", Never, Own, Own, Own, Never, "while live or backstage"},
	{"unpublish", Own, Own, Own, Own, Any, ""},
	{"claim", Own, Own, Own, Own, Never, "an operator's grant in the token; counts once"},
	{"present", Never, Never, Never, Never, Any, "a person on stage is connected to a node"},
	{"report_run", Never, Never, Never, Never, Any, "a speaker's node reports the frames that the recording should have"},
	{"absent", Never, Never, Never, Never, Any, "a user on stage has disconnected from a node"},
	{"bot", Never, Never, Never, Never, Any, "a bot has connected to a node or disconnected from it"},
	{"restart", Never, Never, Never, Never, Any, "a node came back without its sessions"},
	{"lost", Never, Never, Never, Never, Any, "a node is dead"},
	{"stand_by", Never, Never, Never, Never, Any, "the home names its standby"},
	{"take_home", Never, Never, Never, Never, Any, "the home was silent; by the standby"},
	{"hand_over", Never, Never, Never, Never, Any, "to the standby; by the home"},
	{"speaking", Never, Never, Never, Never, Any, "talk time, by the room's home"},
	{"tick", Never, Never, Never, Never, Any, "runs the timers that are due"},
}

// Permissions returns the table, one row per command, for documentation and tests.
func Permissions() []Permission { return slices.Clone(permissions) }

// right looks up the cell of one command and actor. The role is what counts after the token's limit.
func right(command string, role rotunda.Role, system bool) Right {
	for _, p := range permissions {
		if p.Command != command {
			continue
		}
		switch {
		case system:
			return p.System
		case role == rotunda.Host:
			return p.Host
		case role == rotunda.Cohost:
			return p.Cohost
		case role == rotunda.Speaker:
			return p.Speaker
		}
		return p.Listener
	}
	panic("room: command without a row in the permission table: " + command)
}

// effective is the role that counts for a: what the room gave, limited by what the token allows. The team of the room's show counts as its host.
func (s *State) effective(a Actor) rotunda.Role {
	if a.Manager || s.forShow(a) {
		return rotunda.Host
	}
	r := s.Role(a.User)
	if a.Role != rotunda.NoRole && a.Role.Rank() < r.Rank() {
		return a.Role
	}
	return r
}

// allowed asks the table whether a may give cmd in this state.
func (s *State) allowed(a Actor, cmd Command) bool {
	if a.Manager {
		return Manageable(cmd)
	}
	if s.reclaims(a, cmd) {
		return true
	}
	role, target := s.effective(a), cmd.subject(s, a)
	switch right(cmd.Name(), role, a.System) {
	case Any:
		return true
	case Own:
		return target == a.User
	case Below:
		return target == a.User || s.Role(target).Rank() < role.Rank()
	case Owner:
		return s.OwnsRecording(a)
	case Never:
		return false
	default:
		panic("room: unknown right")
	}
}
