/** A time range of a recording, in seconds from its start. */
interface Span {
  from: number;
  until: number;
}

/** A time range in which one person talks. */
export interface Turn extends Span {
  user: string;
  name?: string;
}

export interface Chapter {
  from: number;
  at: string; // wall-clock time
  title: string;
}

/** Who may play a recording: anyone with the link, everyone, or only its owner. */
export type Access = "link" | "public" | "private";

/** The metadata of a recording, as returned by a node. */
export interface Recorded {
  began: string; // wall-clock time of its start
  duration: number;
  access: Access;
  cut: boolean;
  chapters: Chapter[];
  pauses: Span[];
  /**
   * The silences that were removed, in file order. Each entry means that `length` seconds were removed at position
   * `at`. Older nodes do not send this field.
   */
  skips?: { at: number; length: number }[];
  /** False if parts are missing because a node is unreachable. */
  complete?: boolean;
  turns: Turn[];
}

/** A host's edit of a recording. All times are wall-clock times. */
export interface RecordingEdit {
  begins?: string;
  ends?: string;
  whole?: boolean;
  access?: Access;
  chapters?: { at: string; title: string }[];
}

/** Seconds kept at each end of a skipped pause, so that speech does not start abruptly. */
const pauseMargin = 0.4;

/** afterPause returns the position to skip to if at is inside a pause, and null otherwise. */
export function afterPause(pauses: readonly Span[], at: number): number | null {
  const pause = pauses.find(({ from, until }) => at >= from + pauseMargin && at < until - pauseMargin);
  return pause ? pause.until - pauseMargin : null;
}

/**
 * timeOf returns the wall-clock time of a position in a recording. Links use it because positions shift when a speaker
 * withdraws their audio.
 */
export function timeOf(recorded: Recorded, place: number): string {
  const removed = (recorded.skips ?? []).reduce((sum, { at, length }) => (at <= place ? sum + length : sum), 0);
  return new Date(Date.parse(recorded.began) + (place + removed) * 1000).toISOString();
}

/**
 * placeOfMoment returns the position for a link's `?t=` parameter, which is in Unix seconds. It returns 0 if the
 * parameter is missing or outside the recording.
 */
export function placeOfMoment(recorded: Recorded, search: string): number {
  let place = Number(new URLSearchParams(search).get("t") ?? Number.NaN) - Date.parse(recorded.began) / 1000;
  for (const { at, length } of recorded.skips ?? []) if (place > at) place = Math.max(at, place - length);
  return place > 0 && place < recorded.duration ? place : 0;
}

/** momentOf returns the query string that links to a position. */
export const momentOf = (recorded: Recorded, place: number): string => `?t=${Math.floor(Date.parse(timeOf(recorded, place)) / 1000)}`;

/** Line is one entry in a recording's index: a chapter, or the start of a speaker's turn. */
export type Line = { from: number; chapter: string } | { from: number; talks: string };

/** linesOf returns the chapters and turns in chronological order. */
export function linesOf({ chapters, turns }: Recorded): Line[] {
  const lines: Line[] = [...chapters.map(({ from, title }) => ({ from, chapter: title })), ...turns.map(({ from, name, user }) => ({ from, talks: name ?? user }))];
  return lines.sort((a, b) => a.from - b.from || Number("talks" in a) - Number("talks" in b));
}
