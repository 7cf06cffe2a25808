/** A time in what was recorded, in seconds from its beginning. */
interface Span {
  from: number;
  until: number;
}

/** A time in which somebody talks. */
export interface Turn extends Span {
  user: string;
  name?: string;
}

export interface Chapter {
  from: number;
  at: string; // the time of day
  title: string;
}

/** Who may hear a recording: whoever has the link, everybody, or its owner. */
export type Access = "link" | "public" | "private";

/** What is in a recording, as a node says it. */
export interface Recorded {
  began: string; // the time of day at its beginning
  duration: number;
  access: Access;
  cut: boolean;
  chapters: Chapter[];
  pauses: Span[];
  /** Silence that was removed, in file order: length seconds at the position at. Older nodes do not send it. */
  skips?: { at: number; length: number }[];
  /** False if parts are missing because a node is unreachable. */
  complete?: boolean;
  turns: Turn[];
}

/** What a host changes of a recording; times are times of day. */
export interface RecordingEdit {
  begins?: string;
  ends?: string;
  whole?: boolean;
  access?: Access;
  chapters?: { at: string; title: string }[];
}

/** heardAgain is how much of a pause is left at each end: a word does not begin with a bang. */
const heardAgain = 0.4;

/** afterPause is the place where somebody is heard next, if nobody is at this one. */
export function afterPause(pauses: readonly Span[], at: number): number | null {
  const pause = pauses.find(({ from, until }) => at >= from + heardAgain && at < until - heardAgain);
  return pause ? pause.until - heardAgain : null;
}

/** timeOf is the time of day at a place of a recording; links to a moment go by it, since places move when somebody takes their voice out. */
export function timeOf(recorded: Recorded, place: number): string {
  const removed = (recorded.skips ?? []).reduce((sum, { at, length }) => (at <= place ? sum + length : sum), 0);
  return new Date(Date.parse(recorded.began) + (place + removed) * 1000).toISOString();
}

/** placeOfMoment is the place that a link to a moment leads to: `?t=` and the seconds since 1970. It is 0 where the link has none, or one outside. */
export function placeOfMoment(recorded: Recorded, search: string): number {
  let place = Number(new URLSearchParams(search).get("t") ?? Number.NaN) - Date.parse(recorded.began) / 1000;
  for (const { at, length } of recorded.skips ?? []) if (place > at) place = Math.max(at, place - length);
  return place > 0 && place < recorded.duration ? place : 0;
}

/** momentOf is what such a link ends with. */
export const momentOf = (recorded: Recorded, place: number): string => `?t=${Math.floor(Date.parse(timeOf(recorded, place)) / 1000)}`;

/** Line is one line of a recording's list: a chapter, or somebody who begins to talk. */
export type Line = { from: number; chapter: string } | { from: number; talks: string };

/** linesOf lists chapters and turns in the order of time. */
export function linesOf({ chapters, turns }: Recorded): Line[] {
  const lines: Line[] = [...chapters.map(({ from, title }) => ({ from, chapter: title })), ...turns.map(({ from, name, user }) => ({ from, talks: name ?? user }))];
  return lines.sort((a, b) => a.from - b.from || Number("talks" in a) - Number("talks" in b));
}
