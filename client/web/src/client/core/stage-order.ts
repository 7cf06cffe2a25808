import type { Participant } from "./view.ts";

/**
 * The number of positions at the front of the stage, which fill two rows on a phone. A stage with at most this many
 * people is never reordered.
 */
export const frontMax = 8;

/** How long a person must talk to move to the front. It is longer than a laugh or a "yes". */
const talkMs = 1_500;
/** Pauses up to this length count as continuous speech. */
const pauseMs = 1_000;
/** The minimum time between two changes of the order. */
const cooldownMs = 4_000;

/** When a person spoke, in ms. */
interface Speech {
  since: number; // start of the current or most recent speech
  last: number;
}

/** Places is the order of the people on stage, with the state needed to update it. */
export interface Places {
  readonly order: readonly string[]; // user IDs
  readonly speech: ReadonlyMap<string, Speech>;
  readonly moved: number; // time of the last move to the front, in ms
}

export const empty: Places = { order: [], speech: new Map(), moved: -Infinity };

/** A snapshot of the stage. */
interface Snapshot {
  people: readonly string[]; // in the room's order, host first
  speaking: readonly string[];
  now: number; // monotonic time in ms
  still: boolean; // freezes the order because the user is about to click on a person
}

/**
 * arrange returns the new display order of the people on stage, so that active speakers stay visible. The first
 * frontMax positions are the front. When someone further back has talked for talkMs, they swap places with the person
 * in the front who has been silent longest. All others keep their positions, and the first position never changes. New
 * people are appended. If the order is unchanged, the same array is returned.
 */
export function arrange(before: Places, { people, speaking, now, still }: Snapshot): Places {
  const here = new Set(people);
  const stay = before.order.filter((user) => here.delete(user));
  const order = stay.length === before.order.length && here.size === 0 ? before.order : [...stay, ...people.filter((user) => here.has(user))];
  const speech = new Map([...before.speech].filter(([user]) => order.includes(user)));
  for (const user of speaking) {
    const last = speech.get(user);
    speech.set(user, { since: last && now - last.last <= pauseMs ? last.since : now, last: now });
  }
  const next = { order, speech, moved: before.moved };
  if (still || now - before.moved < cooldownMs) return next;

  const begun = (user: string) => speech.get(user)?.since ?? Infinity;
  const promoted = order
    .slice(frontMax)
    .filter((user) => speaking.includes(user) && now - begun(user) >= talkMs)
    .sort((a, b) => begun(a) - begun(b))[0];
  const last = (user: string) => speech.get(user)?.last ?? -Infinity;
  const demoted = order
    .slice(1, frontMax)
    .filter((user) => !speaking.includes(user))
    .reverse()
    .sort((a, b) => (last(a) < last(b) ? -1 : last(a) > last(b) ? 1 : 0))[0];
  if (promoted === undefined || demoted === undefined) return next;
  return { order: order.map((user) => (user === promoted ? demoted : user === demoted ? promoted : user)), speech, moved: now };
}

/** How long a speaker whose connection has timed out is shown as reconnecting. */
export const reconnectMs = 60_000;
/** How long a speaker who is away keeps their position. It is enough to reload the page. */
const awayMs = 30_000;

/** hasLeft reports whether a speaker has been away for so long that the stage hides them. They keep their role. now is the node's time. */
export function hasLeft({ role, live, away, lost }: Participant, now: number): boolean {
  const reconnecting = now - Date.parse(lost ?? "") < reconnectMs;
  return role === "speaker" && !live && !reconnecting && now - Date.parse(away ?? "") >= awayMs;
}

/** keepOrder updates a list so that newcomers move no one. If still is true, those who have left keep their places. */
export function keepOrder<T extends { user: string }>(before: readonly T[], now: readonly T[], still: boolean): T[] {
  const newcomers = new Map(now.map((each) => [each.user, each]));
  const kept = before.flatMap((each) => {
    const current = newcomers.get(each.user);
    newcomers.delete(each.user);
    return current ?? (still ? each : []);
  });
  return [...kept, ...newcomers.values()].slice(0, Math.max(kept.length, now.length));
}
