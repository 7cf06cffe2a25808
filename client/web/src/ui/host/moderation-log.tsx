import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Decision } from "../../client/core/room-api.ts";
import type { View } from "../../client/core/view.ts";
import { talkShares } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { localName } from "../../text/language-name.ts";
import { clock, list, percent, span, text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useApp } from "../shared/hooks.ts";
import { knownName, shownName, useNames } from "../shared/names.ts";

/** Longest record that is read at once. */
const eventsMax = 1_000;

/** RecordSheet is who decided what about the room and its people, the newest first. */
export function RecordSheet({ session, view, close }: { session: Session; view: View; close: () => void }): JSX.Element {
  const app = useApp();
  const [events, setEvents] = useState<Decision[] | null>(null);
  useEffect(() => {
    void app.attempt(async () => {
      const all: Decision[] = [];
      for (let next = "", more = true; more && all.length < eventsMax; more = next !== "") {
        const page = await session.api.record(next);
        all.push(...page.events);
        next = page.next;
      }
      setEvents(all);
    });
  }, []);
  useNames(session, [...new Set(events?.flatMap(({ user, name }) => (user && !name ? [user] : [])))]);
  const told = events && describe(events, view, (user) => knownName(app, session, user));
  return (
    <Dialog title={text.record.title} close={close}>
      {told?.length === 0 && <p class="soft">{text.record.none}</p>}
      <ol class="record">
        {told?.map(({ event, who, what }) => (
          <li key={event.seq}>
            <time class="soft fine" dateTime={event.at}>
              {clock(event.at)}
            </time>
            <span>
              <bdi class="row-name" translate={false}>{who}</bdi> <bdi>{what}</bdi>
              {event.reason && (
                <bdi class="soft record-reason">{event.reason}</bdi>
              )}
            </span>
          </li>
        ))}
      </ol>
    </Dialog>
  );
}

/**
 * describe returns the entries of the log, newest first, with the names that users had at the time. An event without names gets the
 * last ones that the log has recorded, or else the user's current name, or else one from a later event.
 */
function describe(events: readonly Decision[], view: View, currentName: (user: string) => string | undefined): Array<{ event: Decision; who: string; what: string }> {
  const names = new Map<string, string>();
  const nameOf = (user: string) => names.get(user) || currentName(user) || events.find((event) => event.user === user && event.name)?.name || text.record.someone;
  let policy: Decision["policy"];
  const entries = events.flatMap((event) => {
    if (event.by && event.byName) names.set(event.by, event.byName);
    if (event.user && event.name) names.set(event.user, event.name);
    const changed = view.history?.find(({ seq }) => seq === event.seq)?.changed ?? [];
    const what = (event.type === "edited" && editWords(event, changed, policy)) || words(event, nameOf);
    policy = event.policy ?? policy;
    return what === null ? [] : [{ event, who: actor(event, nameOf), what }];
  });
  return entries.reverse();
}

/** editWords says what an edit has changed, or returns "" if that is unknown. before is the previous policy. */
function editWords({ title = "", policy }: Decision, changed: readonly string[], before: Decision["policy"]): string {
  const { create, record } = text;
  const settings = policy && before ? Object.keys({ ...before, ...policy }).filter((name) => policy[name] !== before[name]) : [];
  const fields = [...changed.filter((name) => name !== "policy"), ...(changed.includes("mode") ? [] : settings)]; // a mode brings its own policy
  if (fields.join() === "title") return record.retitled({ title });
  if (fields.join() === "questions") return (policy?.["questions"] ?? "off") === "off" ? record.questionsOff : record.questionsOn;
  const labels: Record<string, string> = {
    title: create.name, description: record.description, rules: text.room.rules, mode: create.mode, tags: record.tags, language: create.spoken,
    startsAt: create.begins, requests: create.requests, questions: text.questions.title, quality: text.host.quality, loudnessCeiling: text.moderation.ceiling,
  };
  return fields.length === 0 ? "" : record.changed({ what: list([...new Set(fields.map((name) => labels[name] ?? text.host.settings))]) });
}

/** actor is the name of whoever decided. By the link for speakers somebody comes of their own accord, though its maker invites them. */
function actor(event: Decision, nameOf: (user: string) => string): string {
  const user = byLink(event) ? event.user : event.by;
  return user ? nameOf(user) : text.record.nobody;
}

function byLink(event: Decision): boolean {
  return (event.type === "invited" || event.type === "approved") && event.note === "link";
}

/** words is a decision in words; null for one that is about machines and not about people. */
function words(event: Decision, nameOf: (user: string) => string): string | null {
  const say = text.record;
  const name = event.user ? nameOf(event.user) : "";
  if (byLink(event)) return say.linkUsed;
  switch (event.type) {
    case "created":
    case "started":
      return say.started;
    case "ended":
      return say.ended;
    case "edited":
      return say.edited({ title: event.title ?? "" });
    case "refreshed":
      return say.refreshed;
    case "locked":
      return say.locked;
    case "unlocked":
      return say.unlocked;
    case "recording_started":
      return say.recorded;
    case "recording_stopped":
      return say.unrecorded;
    case "approved":
      return say.approved({ name });
    case "denied":
      return say.denied({ name });
    case "denied_all":
      return say.denied({ name: say.everybody });
    case "invited":
      return say.invited({ name });
    case "declined": // by the one who was invited it is no decision about anybody
      return event.by === event.user ? null : say.uninvited({ name });
    case "accepted":
      return say.accepted;
    case "role":
    case "claimed":
      return say.role({ name, role: text.roles[event.role ?? "listener"] });
    case "succeeded":
      return say.succeeded({ name });
    case "muted":
      return event.by === event.user ? null : event.hold ? say.silenced({ name }) : say.muted({ name });
    case "muted_all":
      return say.muted({ name: say.everybody });
    case "warned":
      return say.warned({ name });
    case "removed":
      return event.ban ? say.banned({ name }) : say.removed({ name });
    case "unbanned":
      return say.unbanned({ name });
    case "pinned":
      return say.pinned;
    case "unpinned":
      return say.unpinned;
    case "rotation_started":
      return say.rotation;
    case "rotation_stopped":
      return say.rotationEnd;
    case "turn_extended":
      return say.turnExtended({ name });
    case "turn_ended":
      return say.turnEnded({ name });
    case "link_opened":
      return say.linkMade;
    case "link_closed":
      return say.linkTaken;
    default:
      return moreWords(event, name);
  }
}

function moreWords(event: Decision, name: string): string | null {
  switch (event.type) {
    case "unsilenced":
      return text.record.released({ name });
    case "exempted":
      return text.record.exempted({ name });
    case "unexempted":
      return text.record.limited({ name });
    case "raid_started":
      return text.record.raid;
    case "raid_ended":
      return text.record.raidEnd;
    case "interpreter_assigned":
      return text.interpretation.logAssigned({ name, language: localName(event.language ?? "") });
    case "interpreter_removed":
      return text.interpretation.logUnassigned({ name });
    default:
      return null;
  }
}

/** TalkSheet is how much of the time that people were heard each has had. */
export function TalkSheet({ view, close }: { view: View; close: () => void }): JSX.Element {
  return (
    <Dialog title={text.host.talk} close={close}>
      <TalkList view={view} />
    </Dialog>
  );
}

/** TalkList is the same as a list. */
export function TalkList({ view }: { view: View }): JSX.Element {
  const shares = talkShares(view);
  if (shares.length === 0) return <p class="soft">{text.host.talkNone}</p>;
  return (
    <ul class="talk">
      {shares.map(({ user, name, seconds, share }) => (
        <li key={user}>
          <bdi class="row-name" translate={false}>{shownName(name)}</bdi>
          <span class="soft">{text.host.share({ percent: percent(share), time: span(seconds) })}</span>
          <progress max={1} value={share} aria-label={shownName(name)} />
        </li>
      ))}
    </ul>
  );
}
