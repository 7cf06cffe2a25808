import type { Json } from "./merge-patch.ts";
import { mergePatch } from "./merge-patch.ts";
import type { AudiencePolicy, CurrentQuestion, Poll, QuestionPolicy } from "./questions.ts";

/** Who can find and enter a room. */
export type Visibility = "public" | "unlisted" | "private";

export type Role = "listener" | "speaker" | "cohost" | "host";

/** Somebody on stage. */
export interface Participant {
  name: string;
  role: Role;
  muted: boolean;
  ssrc: number; // the CSRC under which this person is heard
  live: boolean; // a microphone is connected
  node?: string;
  since?: string;
  lost?: string; // when the microphone's connection timed out
  away?: string | null; // nowhere connected since
  bot?: boolean;
  avatar?: string; // the picture's path when the user came on stage, or "" for none; if it is missing, the profile's applies
  silenced?: boolean; // the user cannot unmute until a moderator allows it
  exempt?: boolean; // from the loudness ceiling
  captioned?: boolean; // the user's device captions their speech
  lookalike?: boolean; // the name resembles that of a host or co-host
}

/** Somebody who asks to speak. */
export interface SpeakRequest {
  name: string;
  at: string;
  order: number;
  note?: string;
  bot?: boolean;
  newGuest?: boolean;
  avatar?: string; // as in Participant
  lookalike?: boolean;
  bannedName?: boolean; // a banned user had this name; only for the host and co-hosts
  bannedNetwork?: boolean; // a banned user came from this network; only for the host and co-hosts
}

/** How many ask to speak, and what is known of how long that takes. */
export interface Waiting {
  waiting: number;
  eachSeconds?: number | null; // missing: nothing is known
  since?: string | null; // the first in line waits since
  nextAt?: string | null; // in rotation: when the present turn ends
}

/** Somebody who was removed. */
export interface Removal {
  at: string;
  ban: boolean;
  reason?: string; // for the person and for hosts
  name?: string; // for hosts
}

/** How people take turns, and whose turn it is. */
export interface Rotation {
  turnSeconds: number;
  warnSeconds: number;
  user: string; // "": nobody's turn
  began: string | null;
  until: string | null;
  warned: boolean;
}

/** A link that the room shows, or that waits for a host. */
export interface Pin {
  url: string;
  note: string;
  user: string;
  name: string;
  at: string; // when it was proposed
  approved: boolean;
  place: number;
}

/** What somebody was warned of. */
export interface Warning {
  count: number;
  reason: string;
  public: boolean;
  name?: string; // missing: the room does not know
}

/** Another host's request to send their listeners to this room. */
export interface HandoffRequest {
  user: string;
  name: string;
  title?: string; // of their room, if it is public
  listeners: number;
  status: "pending" | "accepted" | "declined" | "expired";
  until: string;
}

/** A link or URL that is valid only while its creator is a host or co-host. */
export type LinkKind = "invitationLink" | "speakerLink" | "captionUrl";

/** Who may ask to speak. */
export type Asking = "everyone" | "list" | "invited" | "closed";

/** The interval between the occurrences of a recurring room. */
export type RepeatRule = "daily" | "weekly" | "biweekly" | "monthly";

/** The schedule of a recurring room. */
export interface Repeat {
  rule: RepeatRule;
  timeZone: string; // an IANA name
  localTime: string; // the regular date and time of this occurrence in timeZone, such as 2026-12-24T19:00:00
  day?: number; // the day of the month of a monthly series
  host: string; // the owner of the series
}

/** View is what everybody sees of a room: GET /v1/rooms/{room}, and the feed's snapshot. */
export interface View {
  id: string;
  seq: number;
  state: "scheduled" | "live" | "ended";
  title: string;
  ownTitle?: string; // the room's own title, while title is that of a chapter
  description?: string;
  rules?: string;
  mode?: string;
  tags?: string[];
  language?: string;
  regions?: string[]; // the only ones that it is in; not there: it may be anywhere
  createdAt?: string;
  startedAt?: string | null;
  endedAt?: string | null;
  host: string;
  show?: string; // the show that owns the room
  showName?: string;
  standIn?: { for: string; role: "speaker" | "cohost" }; // set if the host only stands in for the owner; role is their earlier one
  home?: string;
  participants: Record<string, Participant>;
  requests: Record<string, SpeakRequest>;
  removed: Record<string, Removal>; // with only the latest 200 bans
  moreBans?: number; // the number of older bans, for hosts
  policy?: {
    speakersMax?: number; requests?: Asking; reactions?: "everyone" | "stage" | "nobody"; turnSeconds?: number; quality?: AudioQuality;
    floorLock?: boolean;
    loudnessCeiling?: "on" | "off"; // the default is on
  } & AudiencePolicy;
  askers?: string[];
  startsAt?: string | null;
  origin?: string; // the node whose URL the room's links have, if the mesh has no public name
  operatorEnd?: { reason?: string }; // set for the host and co-hosts if an operator has ended the room
  history?: Array<{ seq: number; changed: string[] }>; // the latest edits
  cancelled?: boolean; // the room ended without having started
  repeat?: Repeat;
  series?: string; // shared by all occurrences of a recurring room
  seriesRecorded?: boolean; // later occurrences are created with recording on
  queue?: Waiting;
  place?: number; // the reader's own place in the queue
  rulesVersion?: number;
  locked?: boolean;
  raid?: { since: string }; // set while raid protection is on; requests are then closed, whatever the policy says
  heldUntil?: string | null;
  rotation?: Rotation;
  refreshed?: { at: string; joined: number };
  visibility?: Visibility;
  wasPublic?: boolean; // the unlisted room has been listed
  admission?: { signedIn: boolean; members: string[]; link: string; retired?: boolean }; // of a private room, for its host and co-hosts; link is the hash of the key
  speakerLink?: { by: string; at: string } | null;
  revoked?: Partial<Record<LinkKind, { user: string; name?: string; at: string; ban?: boolean }>>; // ended by a ban or with their creator's role; for moderators
  floor?: string; // the user whose microphone is open, while only one may be
  silenced?: string[]; // listeners who cannot unmute on stage; only they and moderators see this
  exempted?: string[]; // listeners who will have no loudness ceiling on stage
  invitations: Record<string, { by: string; at: string }>;
  pins: Record<string, Pin>;
  warnings: Record<string, Warning>;
  talk: Record<string, { name?: string; spokeSeconds: number; bot?: boolean }>;
  bots?: Record<string, { name: string; separateVoices: boolean }>; // the connected bots, by user
  /** Set if the room has captions or is set up to receive them. */
  captions?: {
    languages: string[];
    recognizer: boolean;
    url: boolean;
    devices?: string; // the spoken language, while the speakers' devices caption their speech
    translations?: string[];
    recognizerProblem?: string;
    failingTranslations?: string[];
  };
  interpretation?: { languages: string[]; interpreters: Record<string, string> }; // interpreters maps users, also those off stage, to languages
  questions?: { policy: QuestionPolicy; current?: CurrentQuestion }; // set if the room accepts written questions, or has done so
  poll?: Poll; // the poll that everyone sees
  polls?: number; // how many the room has had
  listeners?: number;
  backstage?: { until: string }; // set while the users on the stage of a scheduled room can hear each other
  handoff?: { room: string }; // the room to which the host sent the listeners at the end
  handoffRequests?: Record<string, HandoffRequest>; // by user; only for the host and co-hosts
  attendance?: { owner: string; ready: boolean }; // set if the room keeps track of which signed-in users listen; tell them so
  totals?: { attended: number; spoke: number; reacted: number }; // distinct users; for the host, after the end
  waits?: { waited: number; gaveUp: number; longestSeconds: number }; // for the host and co-hosts, after the end
  audience?: Heads[]; // for the host, once the room is over
  recording?: {
    on: boolean; since: string; agreed: string[]; cut?: boolean; access?: "public" | "private"; owner?: string; ownerName?: string;
    shared?: boolean; suspended?: boolean; title?: string; description?: string; cuts?: Array<{ from: string; until: string }>;
    limited?: Record<string, string>; // the speakers whose consent prevents keeping the replay, with their names
  }; // not there: it was never recorded
}

/** Heads is how many listened at a time. */
export interface Heads {
  at: string;
  listeners: number;
}

/** A change as the feed sends it. */
export interface Change {
  seq: number;
  type: string;
  by?: string;
  user?: string;
  reason?: string;
  patch?: Json;
}

/** asView fills what an answer may leave out, so that the rest of the client need not ask. */
export function asView(raw: unknown): View {
  const view = raw as View;
  return {
    ...view,
    participants: view.participants ?? {},
    requests: view.requests ?? {},
    removed: view.removed ?? {},
    invitations: view.invitations ?? {},
    pins: view.pins ?? {},
    warnings: view.warnings ?? {},
    talk: view.talk ?? {},
  };
}

/** follow applies a change. It answers the view as it was when the change is already in it. */
export function follow(view: View, change: Change): View {
  if (change.seq <= view.seq) return view;
  const next = asView(mergePatch(view as unknown as Json, change.patch ?? {}));
  return { ...next, seq: change.seq };
}

const rank: Record<Role, number> = { listener: 1, speaker: 2, cohost: 3, host: 4 };

/** roleOf is what a person is in the room; everybody who is not on stage listens. */
export function roleOf(view: View, user: string | undefined): Role {
  return (user !== undefined && view.participants[user]?.role) || "listener";
}

/** onStage reports whether people of the role may be heard. */
export function onStage(role: Role): boolean {
  return rank[role] >= rank.speaker;
}

/** moderates reports whether the role may run the room. */
export function moderates(role: Role): boolean {
  return rank[role] >= rank.cohost;
}

/** outranks reports whether one role may act on the other. */
export function outranks(role: Role, other: Role): boolean {
  return rank[role] > rank[other];
}

/** stage lists the people on stage, the most powerful first, then the longest there. */
export function stage(view: View): Array<Participant & { user: string }> {
  return Object.entries(view.participants)
    .map(([user, person]) => ({ user, ...person }))
    .sort((a, b) => rank[b.role] - rank[a.role] || compare(a.since ?? "", b.since ?? "") || compare(a.user, b.user));
}

/** queue lists who asks to speak, in the order in which everybody sees them. */
export function queue(view: View): Array<SpeakRequest & { user: string }> {
  return Object.entries(view.requests)
    .map(([user, request]) => ({ user, ...request }))
    .sort((a, b) => a.order - b.order || compare(a.user, b.user));
}

/** place is the reader's position in the queue, from 1; 0 when not in it. */
export function place(view: View, reader: string | undefined): number {
  const listed = queue(view).findIndex((request) => request.user === reader) + 1;
  return listed > 1 ? (view.place ?? listed) : listed; // the first one is always listed
}

/** Requests that a node lists for hosts: where there are fewer, these are all. */
const listedMax = 100;

/** asking is how many ask to speak, as hosts and co-hosts see it. */
export function asking(view: View): number {
  const listed = Object.keys(view.requests).length;
  return listed < listedMax ? listed : Math.max(listed, view.queue?.waiting ?? 0);
}

/** isNext reports whether the next turn is this person's, where people take turns. */
export function isNext(view: View, user: string | undefined): boolean {
  return view.rotation !== undefined && place(view, user) === 1;
}

/** beginsTurn reports whether a turn of this person's has begun between two views. */
export function beginsTurn(before: View, after: View, user: string | undefined): boolean {
  const [was, is] = [before.rotation, after.rotation];
  return user !== undefined && is?.user === user && (was?.user !== user || was.began !== is.began);
}

/** expectedWait returns how many seconds the user at a position in the queue, from 1, still waits. It is known only while turns are timed. */
export function expectedWait({ queue, rotation }: Pick<View, "queue" | "rotation">, place: number, now: number): number | undefined {
  // The queue's summary arrives later than the start of a turn.
  const nextAt = rotation?.until ?? queue?.nextAt;
  const eachSeconds = rotation?.until && !queue?.nextAt ? rotation.turnSeconds : queue?.eachSeconds;
  if (!nextAt || !eachSeconds || place < 1) return undefined;
  return Math.max(0, Date.parse(nextAt) - now) / 1000 + (place - 1) * eachSeconds;
}

/** pins lists the links in the order in which everybody sees them, those that wait for a host last. */
export function pins(view: View): Array<Pin & { id: string }> {
  return Object.entries(view.pins)
    .map(([id, pin]) => ({ id, ...pin }))
    .sort((a, b) => Number(b.approved) - Number(a.approved) || a.place - b.place || compare(a.id, b.id));
}

/** mayAsk reports whether the room's policy lets this person ask to speak. */
export function mayAsk(view: View, user: string | undefined): boolean {
  switch (view.raid ? "closed" : view.policy?.requests) {
    case "closed":
    case "invited":
      return false;
    case "list":
      return user !== undefined && (view.askers ?? []).includes(user);
    default:
      return true;
  }
}

/** mayReact reports whether the room's policy lets somebody of the role react. */
export function mayReact(view: View, role: Role): boolean {
  switch (view.policy?.reactions) {
    case "nobody":
      return false;
    case "stage":
      return onStage(role);
    default:
      return true;
  }
}

/** A user who is banned from a room. */
export type Banned = Omit<Removal, "ban"> & { user: string };

/** bans lists the banned users, newest first. It takes from older those that the view has no room for. */
export function bans(view: View, older: readonly Banned[] = []): Banned[] {
  const listed = Object.entries(view.removed)
    .filter(([, { ban }]) => ban)
    .map(([user, removal]): Banned => ({ user, ...removal }))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at) || compare(a.user, b.user));
  const last = listed.at(-1);
  if (!last || !view.moreBans) return listed;
  return [...listed, ...older.filter(({ user, at }) => !view.removed[user] && (Date.parse(last.at) - Date.parse(at) || compare(user, last.user)) > 0)];
}

/** talkShares is who has had which share of the time that people were heard, the most first. */
export function talkShares(view: View): Array<{ user: string; name: string; seconds: number; share: number }> {
  const people = Object.entries(view.talk).map(([user, { name, spokeSeconds }]) => ({ user, name: view.participants[user]?.name ?? name ?? "", seconds: spokeSeconds }));
  const all = people.reduce((sum, { seconds }) => sum + seconds, 0);
  return people
    .filter(({ seconds }) => seconds > 0)
    .sort((a, b) => b.seconds - a.seconds || compare(a.user, b.user))
    .map((person) => ({ ...person, share: person.seconds / all }));
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** AudioQuality selects the bitrate of a room's audio. */
export type AudioQuality = "economy" | "standard" | "studio";
