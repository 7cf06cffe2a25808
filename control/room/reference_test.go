package room

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const referenceFile = "../../docs/reference/events.md"

var updateReference = flag.Bool("update", false, "write "+referenceFile)

const referenceIntro = "# Room events\n\n" +
	"<!-- Generated from control/room/reference_test.go by \"make reference\". Do not edit. -->\n\n" +
	"Every change to a room is an event in its log. Event feeds and webhooks use the same type names.\n\n" +
	"## Fields\n\n" +
	"| Field | Meaning |\n|---|---|\n" +
	"| `room`, `externalId` | The room's ID, and its external ID if it has one. A room's own feed omits both. |\n" +
	"| `type` | The event type. Ignore unknown types, because new versions may add some. |\n" +
	"| `seq`, `at` | The event's position in the room's log, and its time. |\n" +
	"| `by` | The user who caused the event. It is absent if a node or a back end did. |\n" +
	"| `user`, `reason`, `count`, `joined` | Present in some events, as described below. |\n" +
	"| `patch` | A JSON merge patch (RFC 7396) that updates the room, as `GET /v1/rooms/{room}` returns it without a token. |\n" +
	"| `cut` | Set if a webhook omits a patch that is too large. Fetch the room instead. |\n\n" +
	"The examples are complete webhook bodies; their schema is `RoomChange` in [openapi.json](openapi.json). Webhooks and `GET /v1/events` contain\n" +
	"only what every listener may see, so they deliver some events as `withheld`. They can also deliver a `snapshot` with the room's whole `state` in\n" +
	"place of events that are no longer stored. `rotunda webhooks test` sends the type `test`, which has only `at`.\n"

// afterTheEnd lists the events that can follow EventEnded.
var afterTheEnd = []EventType{
	"spoke", "recording_ready", "recording_measured", "attendance_ready", "series_changed", "recording_kept",
	"recording_edited", "recording_refused", "recording_key_added", "recording_deleted",
	"poll_closed", "poll_removed", "question_removed", "admission_changed", "link_closed", "reported", "unbanned", "settled",
	"unpinned", "forgotten", "erased", "show_changed",
}

const referenceAfterTheEnd = "\n## Events after the end\n\n" +
	"`ended` occurs once, and the room never becomes live again. These events can follow it, some of them weeks later and in no fixed order:\n\n%s.\n"

type eventDoc struct {
	event       EventType
	description string
}

// eventDocs is the content of the reference page.
var eventDocs = []struct {
	title  string
	events []eventDoc
}{
	{"Room", []eventDoc{
		{"created", "The room was created. `user` is its host. A room without a start time is live at once, and has no `started` event."},
		{"started", "A scheduled room went live."},
		{"ended", "The room ended. `reason` says why, if a reason was given. `count` is as in `spoke`."},
		{"forgotten", "`user` was deleted, so the room no longer has their name and picture."},
		{"erased", "The room's names and text were erased."},
		{"edited", "The room's details changed, such as its title, rules or policy."},
		{"refreshed", "The room's topic was announced again for the `joined` listeners who arrived since the last time."},
		{"locked", "The room was locked. New users cannot join, but those already in it can reconnect."},
		{"unlocked", "The room was unlocked."},
		{"series_changed", "The schedule of a recurring room was set or stopped, its choice to record changed, or its next occurrence was created."},
		{"show_changed", "The room was moved to a show, that show was renamed, or a user who has left its team lost their rights in the room."},
		{"attendance_ready", "The attendance report of an ended room can be read at `GET /v1/rooms/{room}/attendance`."},
		{"admission_changed", "The rules for who may enter the room changed. `reason` is `ban` if a ban ended a private room's link, and `series` if the link ended in another occurrence."},
	}},
	{"Backstage", []eventDoc{
		{"backstage_opened", "The users on the stage of a scheduled room can hear each other for a limited time. The room is not live."},
		{"backstage_closed", "The backstage was closed or timed out. The room is still scheduled."},
	}},
	{"Handoff", []eventDoc{
		{"handoff_requested", "`user` asked to send `count` listeners to this room. Only they and the hosts see the event."},
		{"handoff_accepted", "The host accepted the request of `user`. Only they and the hosts see the event."},
		{"handoff_declined", "The request of `user` was declined or cancelled. Only they and the hosts see the event."},
		{"handoffs_blocked", "The room accepts no more requests. Only the hosts see the event."},
		{"handed_off", "The host sent the listeners to another room; the patch sets `handoff`. The event `ended` follows."},
	}},
	{"Stage", []eventDoc{
		{"requested", "`user` asked to speak and joined the queue."},
		{"withdrawn", "`user` withdrew their request to speak."},
		{"approved", "The request of `user` was approved. They are on stage, muted."},
		{"denied", "The request of `user` was denied."},
		{"denied_all", "All waiting requests were denied; `count` is their number."},
		{"invited", "`user` was invited to speak."},
		{"accepted", "`user` accepted an invitation. They are on stage, muted."},
		{"declined", "`user` declined an invitation, or it was revoked."},
		{"captions_changed", "The caption settings or the caption URL changed, captions began in a new language, or the recognizer or a translation failed or recovered."},
		{"captioned", "The device of `user` captions their speech, until their microphone connects again."},
		{"uncaptioned", "The device of `user` has stopped captioning their speech."},
		{"language_added", "An interpretation channel was added."},
		{"language_removed", "An interpretation channel was removed."},
		{"interpreter_assigned", "The user was assigned to an interpretation channel, and is muted."},
		{"interpreter_removed", "The user is no longer an interpreter. The events `role` and `removed` can also end an assignment."},
		{"link_opened", "A speaker link was created. Its holders can go on stage without approval."},
		{"link_closed", "The speaker link was revoked. `reason` is `role-ended` if its creator lost their role; `admission`, `captions` and `declined` use that reason too. It is `ban` after a ban from a private room."},
		{"role", "The role of `user` changed."},
		{"claimed", "`user` took the role that their token grants."},
		{"succeeded", "`user` became the host automatically; `reason` says why."},
		{"held", "The host is away and nobody can take over, so the room is on hold."},
	}},
	{"Moderation", []eventDoc{
		{"muted", "`user` was muted, or muted themselves. The patch sets `silenced` if they cannot unmute."},
		{"unmuted", "`user` was unmuted."},
		{"muted_all", "Several speakers were muted together."},
		{"unsilenced", "`user` may unmute again."},
		{"exempted", "`user` was exempted from the loudness ceiling."},
		{"unexempted", "The loudness ceiling applies to `user` again."},
		{"raid_started", "Raid protection was turned on. Everyone below co-host is silenced."},
		{"raid_ended", "Raid protection was turned off."},
		{"warned", "`user` received their warning number `count`. Unless the warning is public, only they and the hosts see the event, and webhooks deliver it as `withheld`."},
		{"removed", "`user` was removed from the room, and may also be banned from it."},
		{"unbanned", "`user` may join the room again."},
		{"reported", "A user or the room was reported. Only the operator sees the event."},
		{"settled", "A decision made while the control log was unavailable had no effect by the time it was written. " +
			"It also follows a speaker's turn in a recorded room, when their node has counted the audio, and a user's first use of a private room's link."},
	}},
	{"Media and presence", []eventDoc{
		{"published", "`user` started sending audio."},
		{"unpublished", "`user` stopped sending audio. `reason` is `lost` if the connection timed out."},
		{"homed", "Another node became the room's home."},
		{"standby", "The room's standby node changed."},
		{"present", "`user`, who is on stage, connected to a node."},
		{"absent", "`user`, who is on stage, disconnected from a node or never connected."},
		{"gone", "A node is gone, along with all of its connections to the room."},
		{"bot_connected", "The bot `user` connected to a node, or its access changed. `bots` in the patch shows whether it receives separate voices."},
		{"bot_disconnected", "The bot `user` disconnected from a node, or that node is gone."},
		{"spoke", "Periodic statistics, such as speaking times. `count` is the number of listeners plus one, and is absent if that number is unknown."},
	}},
	{"Pins", []eventDoc{
		{"pin_proposed", "`user` proposed a pin. Only they and the hosts see the event."},
		{"pinned", "A pin was added or approved."},
		{"pin_moved", "A pin moved to another position."},
		{"unpinned", "A pin was removed."},
	}},
	{"Questions and polls", []eventDoc{
		{"question_shown", "A [written question](../develop/questions.md) became the current one."},
		{"question_hidden", "The current question was hidden without an answer."},
		{"question_answered", "A question was marked as answered. The patch names it in `lastAnswered`."},
		{"question_removed", "A question that had been shown or answered was removed, together with its chapter."},
		{"poll_opened", "A poll opened."},
		{"poll_counted", "The open poll has more votes. The event occurs at most twice a second."},
		{"poll_closed", "The poll closed, and its counts are final. The patch omits the counts if they did not change."},
		{"poll_hidden", "The closed poll is no longer shown."},
		{"poll_removed", "A poll was deleted with its results."},
	}},
	{"Recording", []eventDoc{
		{"recording_started", "Recording started. `reason` is `storage` if it resumed automatically."},
		{"recording_stopped", "Recording stopped. `reason` is `storage` if it is suspended until a node can store it again."},
		{"recording_deleted", "The recording was deleted."},
		{"recording_edited", "The recording was trimmed, or its chapters, access or dropped uploads changed."},
		{"recording_kept", "Another node stores a copy of the recording."},
		{"recording_ready", "The recording of an ended room [can be downloaded](../develop/webhooks.md#download-the-recording). `reason` is `incomplete` if part of the audio was unreachable or not recorded."},
		{"recording_measured", "A node measured the recording again after a trim or a withdrawal. Room lists have the new `duration`."},
		{"recording_agreed", "`user` consented to be recorded. `count` is the version of the consent text."},
		{"recording_refused", "`user` refused or withdrew consent to be recorded. `withdrawnAt` is the original time, if a node repeats the event after a restore."},
		{"recording_key_added", "`user` registered a key with which they can withdraw consent later. Only they and the hosts see the event."},
	}},
	{"Timed turns", []eventDoc{
		{"rotation_started", "Timed turns started."},
		{"rotation_stopped", "Timed turns stopped."},
		{"turn", "The turn of `user` started."},
		{"turn_warned", "The turn of `user` is about to end."},
		{"turn_extended", "The turn of `user` was extended."},
		{"turn_ended", "The turn of `user` ended, and they left the stage."},
	}},
	{"Placeholder", []eventDoc{
		{EventWithheld, "Replaces an event that the reader may not see. It has no details, and is never stored."},
	}},
}

// Every event type has exactly one description and an example, and the reference page is up to date.
func TestReference(t *testing.T) {
	var b strings.Builder
	b.WriteString(referenceIntro)
	var late []string
	for _, event := range afterTheEnd {
		late = append(late, "`"+string(event)+"`")
	}
	fmt.Fprintf(&b, referenceAfterTheEnd, strings.Join(late, ", "))
	described, examples := map[EventType]int{}, webhookExamples(t)
	for _, section := range eventDocs {
		fmt.Fprintf(&b, "\n## %s\n\n| Type | Description |\n|---|---|\n", section.title)
		var bodies []string
		for _, e := range section.events {
			if e.description != "" {
				described[e.event]++
			}
			switch body := examples[e.event]; {
			case body == "":
				t.Errorf("event type %q has no example; add a step to exampleScenarios", e.event)
			case strings.Contains(body, `"type":"`+string(e.event)+`"`):
				bodies = append(bodies, body)
			default:
				e.description += " Webhooks deliver it as `withheld`."
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", e.event, e.description)
		}
		fmt.Fprintf(&b, "\n```jsonl\n%s\n```\n", strings.Join(bodies, "\n"))
	}
	for _, event := range append(EventTypes(), EventWithheld) {
		if n := described[event]; n != 1 {
			t.Errorf("event type %q has %d descriptions in eventDocs, want 1", event, n)
		}
	}
	want := b.String()
	if *updateReference {
		if err := os.WriteFile(referenceFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("%s is stale; run make reference (-want +got):\n%s", referenceFile, diff)
	}
}
