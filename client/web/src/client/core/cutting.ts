// Choosing, previewing and measuring a passage of a replay. Positions are in seconds.
import type { Cut, Recorded, Span } from "./recorded.ts";

/** How much audio is played on each side of a joint. */
export const reviewSeconds = 3;
/** The least context that is shown on each side of a range. */
const marginMin = 5;
/** A media element may report a position this much before the one that it was sent to. */
const seekError = 0.25;

/** zoomTo returns the part of a recording to show while a range is chosen. The range takes at most half of it, unless the recording ends first. */
export function zoomTo({ from, until }: Span, duration: number): Span {
  const margin = Math.max(marginMin, (until - from) / 2);
  return { from: Math.max(0, from - margin), until: Math.min(duration, until + margin) };
}

/** previewStep returns what the preview of a cut does at a position: play on, skip the cut, pause after the joint, or end because the user has moved away. */
export function previewStep({ from, until }: Span, position: number): "play" | "skip" | "pause" | "end" {
  if (position < from - reviewSeconds - 1 || position > until + reviewSeconds + 1) return "end";
  if (position >= until + reviewSeconds) return "pause";
  return position >= from && position < until - seekError ? "skip" : "play";
}

/**
 * cutLength returns how much audio a cut removes. Its wall-clock times do not say that, because the recording omits long silences. The
 * result is undefined if the node has not measured the cut.
 */
export function cutLength({ cuts }: Recorded & { cuts?: ReadonlyArray<Cut & { length: number }> }, cut: Cut): number | undefined {
  return cuts?.find(({ from, until }) => Date.parse(from) === Date.parse(cut.from) && Date.parse(until) === Date.parse(cut.until))?.length;
}
