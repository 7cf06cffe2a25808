import { assignment, interprets } from "./interpretation.ts";
import type { Change, LinkKind, Role, View } from "./view.ts";
import { beginsTurn, moderates, onStage, roleOf } from "./view.ts";

/** Something that happened in the room and that a person is told, on the screen or by a screen reader. */
export type News =
  | { is: "raised"; name: string } // somebody asks to speak; told to those who can approve
  | { is: "on-stage"; name: string }
  | { is: "off-stage"; name: string }
  | { is: "you-on-stage" }
  | { is: "you-off-stage" }
  | { is: "you-denied"; reason: string } // "": none was given
  | { is: "you-muted"; reason: string } // by somebody else
  | { is: "you-auto-muted"; name?: string } // by the room's policy: the microphone connected, or the named user took the floor
  | { is: "you-invited"; language?: string } // language is set for an invitation to interpret
  | { is: "you-interpret"; language: string } // the user is muted, and now speaks into this channel
  | { is: "you-relieved"; name: string } // muted because the other interpreter took over
  | { is: "language-removed"; language: string } // the user's audio language was removed, and the original plays
  | { is: "you-role"; role: Role } // another one on stage
  | { is: "you-warned"; reason: string }
  | { is: "warned"; name: string; reason: string } // before everybody; "": the room does not know the name
  | { is: "your-turn"; seconds: number }
  | { is: "your-turn-ends" }
  | { is: "pin-proposed"; name: string } // told to those who can approve
  | { is: "your-pin-declined" }
  | { is: "link-revoked-by-ban" }
  | { is: "link-revoked"; link: LinkKind; name: string } // its creator is no longer a host or co-host; name is "" if unknown
  | { is: "started" }
  | { is: "locked" }
  | { is: "unlocked" }
  | { is: "recorded" }
  | { is: "unrecorded" }
  | { is: "refreshed"; title: string }
  | { is: "retitled"; title: string }
  | { is: "ended"; next?: string } // next is the room to which the host sends the listeners
  | { is: "mic-gone" } // the device was unplugged, or its battery is empty
  | { is: "mic-away" } // the user was muted after a sleep or a minute without a connection
  | { is: "mic-usual" } // the chosen one is not there, the browser's choice is used
  | { is: "mic-taken" }; // the system has given it to something else

/**
 * newsOf compares two views around one change. It tells what matters to `me` and to everybody, and leaves out what people
 * see for themselves, such as a mute in a room of twenty. previous is the change before this one.
 */
export function newsOf(before: View, after: View, change: Change | null, me: string | undefined, previous?: Change | null): News[] {
  if (before.id !== after.id) return [];
  if (after.state === "ended") return before.state === "ended" ? [] : [{ is: "ended", ...(after.handoff && after.host !== me && { next: after.handoff.room }) }];
  const news: News[] = ofRoom(before, after);
  const was = roleOf(before, me);
  const now = roleOf(after, me);
  if (me !== undefined) {
    const language = assignment(after, me);
    const reassigned = language !== interprets(before, me);
    if (language && onStage(now) && reassigned) news.push({ is: "you-interpret", language });
    else if (!onStage(was) && onStage(now) && !beginsTurn(before, after, me)) news.push({ is: "you-on-stage" });
    if (onStage(was) && !onStage(now)) news.push({ is: "you-off-stage" });
    if (before.requests[me] && !after.requests[me] && !onStage(now) && change?.by !== me) news.push({ is: "you-denied", reason: reasonOf(change, "denied", me) });
    const [mine, mineBefore] = [after.participants[me], before.participants[me]];
    if (mine?.muted && mineBefore && !mineBefore.muted && change?.by !== me && !reassigned) news.push(ofMute(after, change, me, previous));
    if (onStage(was) && onStage(now) && was !== now) news.push({ is: "you-role", role: now });
    if (!before.invitations[me] && after.invitations[me]) news.push({ is: "you-invited", ...(language && { language }) });
    const declined = Object.entries(before.pins).some(([id, pin]) => pin.user === me && !pin.approved && !after.pins[id]);
    if (declined && change?.by !== me && onStage(now)) news.push({ is: "your-pin-declined" });
    news.push(...ofTurn(before, after, me));
  }
  news.push(...ofWarnings(before, after, me));
  for (const [user, person] of Object.entries(after.participants)) {
    if (user !== me && !before.participants[user] && !assignment(after, user)) news.push({ is: "on-stage", name: person.name });
  }
  for (const [user, person] of Object.entries(before.participants)) {
    const interpreted = assignment(before, user) || (previous?.type === "interpreter_removed" && previous.user === user);
    if (user !== me && !after.participants[user] && !interpreted) news.push({ is: "off-stage", name: person.name });
  }
  if (moderates(now)) {
    const more = change === null || change.type === "requested"; // else those come into sight who have asked for long
    for (const [user, request] of Object.entries(after.requests)) {
      if (more && user !== me && !before.requests[user]) news.push({ is: "raised", name: request.name });
    }
    for (const [id, pin] of Object.entries(after.pins)) {
      if (!pin.approved && pin.user !== me && !before.pins[id]) news.push({ is: "pin-proposed", name: pin.name });
    }
    if (moderates(was)) news.push(...ofLinks(before, after, me)); // a new co-host also receives the older entries
  }
  return news;
}

/** ofLinks reports the links that have just ended. */
function ofLinks(before: View, after: View, me: string | undefined): News[] {
  const news: News[] = [];
  let banned = false;
  for (const link of Object.keys(after.revoked ?? {}) as LinkKind[]) {
    const { user, name = "", at, ban } = after.revoked![link]!;
    if (at === before.revoked?.[link]?.at) continue;
    if (ban) banned ||= !Object.values(before.revoked ?? {}).some((other) => other.at === at); // one ban can end two links
    else if (user !== me) news.push({ is: "link-revoked", link, name });
  }
  return banned ? [...news, { is: "link-revoked-by-ban" }] : news;
}

/** reasonOf is why that was done to somebody, where the change says so: nobody else, hosts aside, is told. */
function reasonOf(change: Change | null, type: string, user: string): string {
  return (change?.type === type && change.user === user && change.reason) || "";
}

/**
 * ofMute explains a mute that the user did not request. The room mutes an interpreter either directly after their
 * microphone connects, or for a handover. change is null after a reconnect.
 */
function ofMute(view: View, change: Change | null, me: string, previous?: Change | null): News {
  const automatic = change && !change.by && !change.reason;
  const connected = previous?.type === "published" && previous.user === me;
  const language = assignment(view, me);
  const partner = Object.entries(view.participants).find(([user]) => language && user !== me && assignment(view, user) === language)?.[1];
  if (partner && (change ? automatic && change.type === "muted" && !connected : !partner.muted)) return { is: "you-relieved", name: partner.name };
  const by = view.participants[change?.by ?? ""];
  if (by?.role === "speaker" && view.policy?.floorLock) return { is: "you-auto-muted", name: by.name }; // a speaker can mute others in no other way
  return automatic ? { is: "you-auto-muted" } : { is: "you-muted", reason: reasonOf(change, "muted", me) };
}

/** ofRoom is what changed for everybody at once. */
function ofRoom(before: View, after: View): News[] {
  const news: News[] = [];
  if (before.state === "scheduled" && after.state === "live") news.push({ is: "started" });
  if (before.title !== after.title) news.push({ is: "retitled", title: after.title });
  if (!before.locked !== !after.locked) news.push({ is: after.locked ? "locked" : "unlocked" });
  const records = ({ state, recording }: View) => state !== "scheduled" && recording?.on === true; // nothing is recorded before the start
  if (records(before) !== records(after)) news.push({ is: records(after) ? "recorded" : "unrecorded" });
  if (after.refreshed && after.refreshed.at !== before.refreshed?.at) news.push({ is: "refreshed", title: after.title });
  return news;
}

function ofTurn(before: View, after: View, me: string): News[] {
  const [was, is] = [before.rotation, after.rotation];
  if (is?.user !== me) return [];
  if (beginsTurn(before, after, me)) return [{ is: "your-turn", seconds: is.turnSeconds }];
  return is.warned && !was?.warned ? [{ is: "your-turn-ends" }] : [];
}

/** ofWarnings tells the one who is warned, and everybody where the host wanted that. Others who may know read it on the person. */
function ofWarnings(before: View, after: View, me: string | undefined): News[] {
  const news: News[] = [];
  for (const [user, warning] of Object.entries(after.warnings)) {
    if (warning.count <= (before.warnings[user]?.count ?? 0)) continue;
    if (user === me) news.push({ is: "you-warned", reason: warning.reason });
    else if (warning.public) news.push({ is: "warned", name: after.participants[user]?.name ?? warning.name ?? "", reason: warning.reason });
  }
  return news;
}
