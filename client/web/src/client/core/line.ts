/**
 * Line is the life of one connection to a node: the room's feed, the sound, the microphone. The shells around sockets and
 * peer connections feed it; it decides what is shown and when to try again.
 */
export type Line =
  | { at: "off" } // not wanted
  | { at: "connecting"; attempt: number; full?: true; position?: number } // attempt 0 is the first time
  | { at: "up" }
  | { at: "waiting"; attempt: number; until: number; full?: true; position?: number } // lost; tries again at `until` (milliseconds, caller's clock); full: the node lives, and takes nobody else now
  | { at: "refused"; status: number }; // the node said no, and asking again would not help

export type LineEvent =
  | { is: "wanted" }
  | { is: "unwanted" }
  | { is: "opened" }
  | { is: "lost"; now: number; delay: number; full?: boolean; position?: number }
  | { is: "due" } // the wait is over, or there is a reason not to wait (the network came back)
  | { is: "refused"; status: number };

export const off: Line = { at: "off" };

/** advance is the next state. An event that means nothing in a state leaves it as it is. */
export function advance(line: Line, event: LineEvent): Line {
  if (event.is === "unwanted") return off;
  switch (line.at) {
    case "off":
    case "refused":
      return event.is === "wanted" ? { at: "connecting", attempt: 0 } : line;
    case "connecting":
      if (event.is === "opened") return { at: "up" };
      if (event.is === "refused") return { at: "refused", status: event.status };
      if (event.is === "lost") return { at: "waiting", attempt: line.attempt + 1, until: event.now + event.delay, ...crowding(event) };
      return line;
    case "up":
      if (event.is === "lost") return { at: "waiting", attempt: 1, until: event.now + event.delay, ...crowding(event) };
      if (event.is === "refused") return { at: "refused", status: event.status };
      return line;
    case "waiting":
      return event.is === "due" ? { at: "connecting", attempt: line.attempt, ...crowding(line) } : line;
  }
}

/** crowding returns the fields that say that a node is full, and the user's position in its line. */
function crowding({ full, position }: { full?: boolean; position?: number }): { full?: true; position?: number } {
  return { ...(full && { full: true }), ...(position && { position }) };
}

/** positionOf returns the user's position among those who wait for a place on the node, or 0 if they are not in line. */
export function positionOf(line: Line): number {
  return line.at === "connecting" || line.at === "waiting" ? (line.position ?? 0) : 0;
}

/** attempts counts the tries since the line was last up. */
export function attempts(line: Line): number {
  return line.at === "connecting" || line.at === "waiting" ? line.attempt : 0;
}

/** crowded reports whether the node has asked to wait because too many come at once. */
export function crowded(line: Line): boolean {
  return (line.at === "connecting" || line.at === "waiting") && line.full === true;
}

/** Phase is what a person is told about the connection: one calm word for several lines. */
export type Phase = "preview" | "connecting" | "live" | "reconnecting" | "ended";

/**
 * phaseOf folds the lines into one word. A room that has ended is not a fault, and a feed that is being looked up again does
 * not matter until it has failed twice, nor one for which there is no place: the sound is what people came for.
 */
export function phaseOf(lines: { feed: Line; sound: Line; ended: boolean; silent?: boolean }): Phase {
  const { feed, sound, ended, silent } = lines;
  if (ended) return "ended";
  if (silent) return "reconnecting"; // the browser takes up to ten seconds to notice
  if (positionOf(sound) > 0) return "connecting";
  switch (sound.at) {
    case "off":
      return attempts(feed) > 1 && !crowded(feed) ? "reconnecting" : "preview";
    case "connecting":
      return sound.attempt === 0 ? "connecting" : "reconnecting";
    case "up":
      return attempts(feed) > 1 && !crowded(feed) ? "reconnecting" : "live";
    case "waiting":
    case "refused":
      return "reconnecting";
  }
}
