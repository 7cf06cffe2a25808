// The objects that a CDN serves of a room. Package internal/hlswire describes them.
import type { Edge } from "./api.ts";
import type { Caption } from "./captions.ts";
import type { QuestionState } from "./questions.ts";
import type { Source } from "./speaking.ts";
import type { View } from "./view.ts";

export const segmentMs = 2_000;
const stepMs = 100;
const silentLevel = 127;
/** SegmentCaption is a line of the caption stream. The readers of its fallback languages receive it too. */
export type SegmentCaption = Pick<Caption, "id" | "lang" | "end"> & { fallback?: string[] };

/** Playback starts this far behind the live audio. */
const startDelayMs = 3_900;
/** A segment should arrive when the buffer, including that segment, holds between these amounts. The delay is up to a second more. */
const bufferMinMs = 4_000;
const bufferMaxMs = 4_700;

/** SegmentState is an anonymous listener's view of a room during one segment. */
export interface SegmentState {
  writer: string;
  number: number;
  time: string;
  views: Array<{ at: number; room: View }>;
  presence: { listeners: number; hls: number; questions: number; reactions?: Record<string, number> };
  questions?: Omit<QuestionState, "status">;
  captions?: SegmentCaption[];
  speech?: Record<string, number[]>;
  withdrawn?: number[];
  weight: number;
}

/** Head describes a room's newest segment. */
export interface Head {
  state?: SegmentState;
  position: number;
  nodes?: Edge[];
  locked?: boolean;
}

/** Cursor names the next segment, and the time in it at which playback starts. */
export interface Cursor {
  writer: string;
  number: number;
  offsetMs: number;
}

export const urlOf = (cdn: string, room: string, name: string): string => `${cdn}/cdn/rooms/${room}/${name}`;

/** viewOf returns the newest view in a head. */
export const viewOf = (head: Head | undefined): View | undefined => head?.state?.views.at(-1)?.room;

/**
 * cursorOf returns where to continue, given the head of a live room. It keeps a previous cursor that is near, so that no audio is
 * skipped or repeated.
 */
export function cursorOf({ state, position }: Head, previous?: Cursor): Cursor {
  const start = position - startDelayMs;
  const number = Math.floor(start / segmentMs);
  const writer = state?.writer ?? "";
  return previous && Math.abs(previous.number - number) <= 4 ? { ...previous, writer } : { writer, number, offsetMs: start % segmentMs };
}

/** stateOf returns the state in a segment's first box. A segment of silence has none. */
export async function stateOf(segment: ArrayBuffer): Promise<SegmentState | undefined> {
  const box = new DataView(segment);
  if (box.getUint32(4) !== 0x75_75_69_64) return undefined; // "uuid"
  const json = new Blob([segment.slice(24, box.getUint32(0))]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(json).json() as Promise<SegmentState>;
}

/** sourcesAt returns the speakers at a time in a segment that begins at startMs, as a WebRTC receiver would report them. */
export function sourcesAt({ speech = {} }: SegmentState, startMs: number, timeMs: number): Source[] {
  const step = Math.floor((timeMs - startMs) / stepMs);
  return Object.entries(speech)
    .filter(([, levels]) => (levels[step] ?? silentLevel) < silentLevel)
    .map(([ssrc, levels]) => ({ source: Number(ssrc), timestamp: startMs + step * stepMs, audioLevel: 10 ** (-levels[step]! / 20) }));
}

/** speechEnd returns when the last of the given speakers stops in a segment that begins at startMs, or 0 if none of them speaks. */
export function speechEnd({ speech = {} }: SegmentState, startMs: number, ssrcs: readonly number[]): number {
  const steps = Math.max(0, ...ssrcs.map((ssrc) => (speech[ssrc] ?? []).findLastIndex((level) => level < silentLevel) + 1));
  return steps > 0 ? startMs + steps * stepMs : 0;
}

/** rateOf returns the speed of playback that brings the buffer to its target, given its length when a segment has just arrived. */
export function rateOf(bufferMs: number): number {
  if (bufferMs > bufferMaxMs) return bufferMs > bufferMaxMs + 1_000 ? 1.2 : 1.06;
  return bufferMs < bufferMinMs ? 0.96 : 1;
}
