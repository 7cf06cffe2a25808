/** A control accepts taps once it has been on the screen, in one place and with one meaning, for this long. */
export const settleMs = 500;

/** A shorter move does not put another control under the finger. */
const movePx = 16;

export type Point = readonly [x: number, y: number];

/** A Sighting is a control as the user sees it. */
export interface Sighting {
  meaning: string;
  screen: Point; // its position in the viewport
  layout: Point; // its position without scrolling and transforms
}

const apart = (a: Point, b: Point) => Math.hypot(a[0] - b[0], a[1] - b[1]) > movePx;

/**
 * isNew reports whether a control has appeared, changed its meaning or moved. Scrolling and animations change only one of the two
 * positions, so they are not moves. Numbers are not part of the meaning, because counts and clocks change constantly.
 */
export function isNew(before: Sighting | undefined, now: Sighting): boolean {
  const words = ({ meaning }: Sighting) => meaning.replace(/\p{N}/gu, "");
  return !before || words(before) !== words(now) || (apart(before.screen, now.screen) && apart(before.layout, now.layout));
}
