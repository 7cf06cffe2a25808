/** A time range of a recording, in seconds from its start. */
export interface Span {
  from: number;
  until: number;
}

/** A time range in which one person talks. */
export interface Turn extends Span {
  user: string;
  name?: string;
}

export interface ChapterName {
  at: string; // wall-clock time
  title: string;
}

export interface Chapter extends ChapterName {
  from: number;
}

/** Who may play a recording: anyone with the link, everyone, or only its owner. */
export type Access = "link" | "public" | "private";

/** The metadata of a recording, as returned by a node. */
export interface Recorded {
  began: string; // wall-clock time of its start
  duration: number;
  size?: number; // of the Ogg file, in bytes
  expires?: string;
  access: Access;
  cut: boolean;
  chapters: Chapter[];
  /** All chapters, including those outside the trim. Only the owner receives them. */
  allChapters?: ChapterName[];
  /** The show notes, in Markdown. */
  notes?: string;
  pauses: Span[];
  /**
   * The silences and cuts that were removed, in file order. Each entry means that `length` seconds were removed at position
   * `at`.
   */
  skips?: { at: number; length: number }[];
  /** False if parts are missing because a node is unreachable. */
  complete?: boolean;
  /** Whether the node can make MP3 files. */
  mp3?: boolean;
  /** Whether the node has the MP3 file already. */
  mp3Ready?: boolean;
  /** The periods that no node recorded. */
  gaps?: ReadonlyArray<{ from: string; until: string }>;
  /** The interpretation channels that have recorded audio. */
  languages?: string[];
  /** The passages that speakers uploaded after an outage. Only the owner receives them. */
  uploads?: ReadonlyArray<{ id: string; user: string; name?: string; from: number; length: number; dropped: boolean }>;
  turns: Turn[];
}

/** A host's edit of a recording. All times are wall-clock times. */
export interface RecordingEdit {
  begins?: string;
  ends?: string;
  whole?: boolean;
  access?: Access;
  chapters?: ChapterName[];
  dropUploads?: string[];
  restoreUploads?: string[];
  addCuts?: Cut[];
  removeCuts?: Cut[];
  title?: string;
  description?: string;
}

/** A passage that the owner has cut from a recording, in wall-clock times. */
export interface Cut {
  from: string;
  until: string;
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
 * placeOfTime returns the position of a wall-clock time, which is in Unix milliseconds. It is 0 for a time before the
 * start, and exceeds the duration for a time after the end.
 */
export function placeOfTime(recorded: Recorded, time: number): number {
  let place = Math.max(0, time - Date.parse(recorded.began)) / 1000;
  for (const { at, length } of recorded.skips ?? []) if (place > at) place = Math.max(at, place - length);
  return place;
}

/**
 * placeOfMoment returns the position for a link's `?t=` parameter, which is in Unix seconds. It returns 0 if the
 * parameter is missing or outside the recording.
 */
export function placeOfMoment(recorded: Recorded, search: string): number {
  const place = placeOfTime(recorded, Number(new URLSearchParams(search).get("t") ?? Number.NaN) * 1000);
  return place > 0 && place < recorded.duration ? place : 0;
}

/** momentOf returns the query string that links to a position. */
export const momentOf = (recorded: Recorded, place: number): string => `?t=${Math.floor(Date.parse(timeOf(recorded, place)) / 1000)}`;

/** passageOf returns the query string that links to a passage. Its ends are rounded outwards to whole seconds. */
export const passageOf = (recorded: Recorded, { from, until }: Span): string =>
  `${momentOf(recorded, from)}&end=${Math.ceil(Date.parse(timeOf(recorded, until)) / 1000)}`;

/** placeOfPassage returns the passage that a link's parameters `t` and `end` select, or null if no part of it is in the recording. */
export function placeOfPassage(recorded: Recorded, search: string): Span | null {
  const place = (name: string) => Math.min(recorded.duration, placeOfTime(recorded, Number.parseFloat(new URLSearchParams(search).get(name) ?? "") * 1000));
  const [from, until] = [place("t"), place("end")];
  return from < until ? { from, until } : null;
}

/** lacksPassage reports whether a link selects a passage of which nothing is left in the recording. */
export function lacksPassage(recorded: Recorded, search: string): boolean {
  const time = (name: string) => Number.parseFloat(new URLSearchParams(search).get(name) ?? "");
  return time("t") < time("end") && placeOfPassage(recorded, search) === null;
}
