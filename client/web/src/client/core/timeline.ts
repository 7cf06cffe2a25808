// The timeline of a replay: what is shown at a position, and how edits map to wall-clock times. Positions are in seconds.
import type { Chapter, ChapterName, Cut, Recorded, RecordingEdit, Span } from "./recorded.ts";
import { placeOfTime, timeOf } from "./recorded.ts";

/** How far the skip buttons and the arrow keys move. */
export const stepSeconds = 15;
/** The shortest replay that trimming can leave. */
export const trimMin = 1;
/** This long after the start of a chapter, "previous" restarts that chapter. */
const restartAfter = 3;
/** A media element may round a position down, so an entry counts as reached this much early. */
const tolerance = 0.05;

export const clamp = (value: number, min: number, max: number): number => Math.max(min, Math.min(max, value));

/** current returns the last of the sorted entries that starts at or before a position. */
export function current<T extends { from: number }>(entries: readonly T[], position: number): T | undefined {
  return entries.findLast(({ from }) => from <= position + tolerance);
}

/** next returns the first of the sorted entries that starts after a position. */
export function next<T extends { from: number }>(entries: readonly T[], position: number): T | undefined {
  return entries.find(({ from }) => from > position + tolerance);
}

/** previousChapter returns the position that "previous" leads to. */
export const previousChapter = (recorded: Recorded, position: number): number => current(recorded.chapters, position - restartAfter)?.from ?? 0;

/**
 * speakersOf returns the speakers in the order of their first turns. It uses only the turns of the file, so it omits
 * users who were trimmed out, never consented or have withdrawn.
 */
export function speakersOf({ turns }: Recorded): Array<{ user: string; name: string }> {
  return [...new Map(turns.map(({ user, name = "" }) => [user, { user, name }])).values()];
}

/** speakingAt returns the users who speak at a position. */
export function speakingAt({ turns, pauses }: Recorded, position: number): string[] {
  const covers = ({ from, until }: Span) => from <= position + tolerance && position < until;
  return pauses.some(covers) ? [] : turns.filter(covers).map(({ user }) => user);
}

/** placed returns pins with their positions, in order. A pin from after the end is placed at the end, unless the recording is trimmed. */
export function placed<T extends { at: string }>(recorded: Recorded, pins: readonly T[]): Array<T & { from: number }> {
  return pins
    .slice()
    .sort((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .map((pin) => ({ ...pin, from: placeOfTime(recorded, Date.parse(pin.at)) }))
    .filter(({ from }) => from <= recorded.duration || !recorded.cut)
    .map((pin) => ({ ...pin, from: Math.min(pin.from, recorded.duration) }));
}

/** carriedOver returns the position in after that has the same audio as a position in before, or the nearest one. */
export function carriedOver(before: Recorded, after: Recorded, position: number): number {
  return Math.min(after.duration, placeOfTime(after, Date.parse(timeOf(before, position))));
}

/** retimed converts spans from positions in one file of a room to positions in another. */
export function retimed<T extends Span>(before: Recorded, after: Recorded, spans: readonly T[]): readonly T[] {
  return before === after
    ? spans
    : spans.map((span) => ({ ...span, from: carriedOver(before, after, span.from), until: carriedOver(before, after, span.until) }));
}

/** moved returns a trim range with one of its ends moved as near to a position as possible. */
export function moved(range: Span, end: keyof Span, position: number, duration: number): Span {
  return end === "from" ? { ...range, from: clamp(position, 0, range.until - trimMin) } : { ...range, until: clamp(position, range.from + trimMin, duration) };
}

/** trimTo returns the edit that keeps only a range. It omits an end that has not moved. */
export function trimTo(recorded: Recorded, { from, until }: Span): RecordingEdit {
  return { ...(from > 0 && { begins: timeOf(recorded, from) }), ...(until < recorded.duration && { ends: timeOf(recorded, until) }) };
}

/** cutOut returns the edit that removes a range. */
export function cutOut(recorded: Recorded, { from, until }: Span): RecordingEdit {
  return { addCuts: [{ from: timeOf(recorded, from), until: timeOf(recorded, until) }] };
}

/** outermost returns the cuts that are not inside another. Undoing one of the others would restore nothing. */
export function outermost(cuts: readonly Cut[]): Cut[] {
  const inside = (a: Cut, b: Cut) => a !== b && Date.parse(b.from) <= Date.parse(a.from) && Date.parse(a.until) <= Date.parse(b.until);
  return cuts.filter((cut) => !cuts.some((other) => inside(cut, other)));
}

/** editable returns those of the sorted chapters that the file contains, with their positions. An edit must keep the others. */
export function editable(recorded: Recorded, all: readonly ChapterName[]): Chapter[] {
  const chapters = all.map((chapter) => ({ ...chapter, from: placeOfTime(recorded, Date.parse(chapter.at)) }));
  return chapters.filter(({ from }, i) => from < recorded.duration && from !== chapters[i + 1]?.from);
}

/**
 * chaptersEdit returns the edit that saves chapters, without the untitled ones. To the API an empty list means the
 * default chapters, so "no chapters" is saved as one chapter that has the room's title.
 */
export function chaptersEdit(recorded: Recorded, all: readonly ChapterName[], roomTitle: string): RecordingEdit {
  const chapters = all.map(({ at, title }) => ({ at, title: title.trim() })).filter(({ title }) => title !== "");
  return { chapters: chapters.length > 0 ? chapters : [{ at: recorded.began, title: [...roomTitle].slice(0, chapterTitleMax).join("") }] };
}

/** The API's limits on chapters. */
export const chapterTitleMax = 120;
export const chaptersMax = 100;

/** hasChapters reports whether a recording has chapters other than one with the room's title. */
export function hasChapters({ chapters }: Recorded, roomTitle: string): boolean {
  return chapters.some(({ from, title }) => from > 0 || !roomTitle.startsWith(title));
}

/** speakerChanges returns the turns that begin with another speaker than the one before. */
export function speakerChanges({ turns }: Recorded): Recorded["turns"] {
  return turns.filter(({ user }, i) => user !== turns[i - 1]?.user);
}
