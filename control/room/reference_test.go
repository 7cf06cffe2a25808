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
	"Each event has a `type`, a sequence number `seq` and a time `at`. `by` is the user who caused it, and is absent if a node\n" +
	"did. The descriptions name the fields of the stored event. Feeds and webhooks carry only `user`, `reason`, `count`, `joined`\n" +
	"and a `patch` to the room's state. Ignore unknown types, because new versions may add some.\n"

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
		{EventCreated, "The room was created. `user` is its host and `node` its home. It is live at once unless it has a start time."},
		{EventStarted, "A scheduled room went live."},
		{EventEnded, "The room ended; `reason` says why."},
		{EventErased, "The room's names and text were erased. If `note` is `record`, the moderation record was kept."},
		{EventEdited, "The room's details changed, such as its title, rules or policy."},
		{EventRefreshed, "The room's topic was announced again for listeners who joined recently."},
		{EventLocked, "The room was locked. New users cannot join, but those already in it can reconnect."},
		{EventUnlocked, "The room was unlocked."},
		{EventSeries, "The schedule of a recurring room was set or stopped, or its next occurrence was created."},
		{EventAttendanceReady, "The attendance report of an ended room can be read at `GET /v1/rooms/{room}/attendance`."},
		{EventAdmission, "The rules for who may enter the room changed."},
	}},
	{"Backstage", []eventDoc{
		{EventBackstageOpened, "The users on the stage of a scheduled room can hear each other until `until`. The room is not live."},
		{EventBackstageClosed, "The backstage was closed or timed out. The room is still scheduled."},
	}},
	{"Handoff", []eventDoc{
		{EventHandoffRequested, "`user` asked to send `count` listeners to this room. Only they and the hosts see the event."},
		{EventHandoffAccepted, "The host accepted the request of `user`. Only they and the hosts see the event."},
		{EventHandoffDeclined, "The request of `user` was declined or cancelled. Only they and the hosts see the event."},
		{EventHandoffsBlocked, "The room accepts no more requests. Only the hosts see the event."},
		{EventHandedOff, "The host sent the listeners to `room`; the patch sets `handoff`. The event `ended` follows."},
	}},
	{"Stage", []eventDoc{
		{EventRequested, "`user` asked to speak and joined the queue."},
		{EventWithdrawn, "`user` withdrew their request to speak."},
		{EventApproved, "The request of `user` was approved. They are on stage, muted."},
		{EventDenied, "The request of `user` was denied."},
		{EventDeniedAll, "All waiting requests were denied; `count` is their number."},
		{EventInvited, "`user` was invited to speak."},
		{EventAccepted, "`user` accepted an invitation. They are on stage, muted."},
		{EventDeclined, "`user` declined an invitation, or it was revoked."},
		{EventLinkOpened, "A speaker link was created. Its holders can go on stage without approval."},
		{EventLinkClosed, "The speaker link was revoked."},
		{EventRole, "The role of `user` changed to `role`."},
		{EventClaimed, "`user` took the role that their token grants."},
		{EventSucceeded, "`user` became the host automatically; `reason` says why."},
		{EventHeld, "The host is away and nobody can take over, so the room is on hold."},
	}},
	{"Moderation", []eventDoc{
		{EventMuted, "`user` was muted, or muted themselves."},
		{EventUnmuted, "`user` was unmuted."},
		{EventMutedAll, "The speakers in `users` were muted together."},
		{EventWarned, "`user` received a warning. Unless it is `public`, only they and the hosts see the event."},
		{EventRemoved, "`user` was removed from the room. With `ban`, they cannot return."},
		{EventUnbanned, "`user` may join the room again."},
		{EventReported, "A user or the room was reported. Only the operator sees the event."},
		{EventSettled, "A decision made while the control log was unavailable had no effect by the time it was written."},
	}},
	{"Media and presence", []eventDoc{
		{EventPublished, "`user` started sending audio through `node`."},
		{EventUnpublished, "`user` stopped sending audio."},
		{EventHomed, "`node` became the room's home, with a new `epoch`."},
		{EventStandby, "`node` became the room's standby. Without `node`, the room has no standby."},
		{EventPresent, "`user` is connected to `node`."},
		{EventAbsent, "`user` disconnected from `node`. Without `node`, they never connected."},
		{EventGone, "`node` is gone, along with all of its connections to the room."},
		{EventBotConnected, "The bot `user` connected to `node`, or its access changed. `note` is `voices` if it receives separate voices. The patch changes `bots`."},
		{EventBotDisconnected, "The bot `user` disconnected from `node`, or that node is gone."},
		{EventSpoke, "Periodic statistics. `talk` holds speaking times, `totals` the numbers of users who have attended and reacted so far, and `count` the number of listeners plus one (0 if unknown)."},
	}},
	{"Pins", []eventDoc{
		{EventPinProposed, "`user` proposed a pin. Only they and the hosts see the event."},
		{EventPinned, "A pin was added or approved."},
		{EventPinMoved, "A pin moved to position `place`, counted from 1."},
		{EventUnpinned, "A pin was removed."},
	}},
	{"Recording", []eventDoc{
		{EventRecording, "Recording started."},
		{EventRecordingStopped, "Recording stopped."},
		{EventRecordDropped, "The recording was deleted."},
		{EventRecordEdited, "The recording's edit changed; `edition` holds the new one."},
		{EventRecordKept, "`node` stores a copy of the recording."},
		{EventRecordReady, "The recording can be downloaded."},
		{EventRecordAgreed, "`user` consented to be recorded."},
		{EventRecordRefused, "`user` refused or withdrew consent to be recorded."},
		{EventRecordKey, "`user` registered a key with which they can withdraw consent later. Only they and the hosts see the event."},
	}},
	{"Timed turns", []eventDoc{
		{EventRotationStarted, "Timed turns started. `turn` is the length of a turn in seconds."},
		{EventRotationStopped, "Timed turns stopped."},
		{EventTurn, "The turn of `user` started and lasts until `until`."},
		{EventTurnWarned, "The turn of `user` is about to end."},
		{EventTurnExtended, "The turn of `user` was extended to `until`."},
		{EventTurnEnded, "The turn of `user` ended, and they left the stage."},
	}},
	{"Placeholder", []eventDoc{
		{EventWithheld, "Replaces an event that the reader may not see. It has only `seq` and `at`, and is never stored."},
	}},
}

// Every event type has exactly one description, and the reference page is up to date.
func TestReference(t *testing.T) {
	var b strings.Builder
	b.WriteString(referenceIntro)
	described := map[EventType]int{}
	for _, section := range eventDocs {
		fmt.Fprintf(&b, "\n## %s\n\n| Type | Description |\n|---|---|\n", section.title)
		for _, e := range section.events {
			if e.description != "" {
				described[e.event]++
			}
			fmt.Fprintf(&b, "| `%s` | %s |\n", e.event, e.description)
		}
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
