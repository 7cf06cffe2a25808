import type { Line } from "./line.ts";

/**
 * Voice says what happens to the user's speech. The page's words, the microphone's track and the audio that is kept for the
 * recording all follow this one value.
 */
export type Voice =
  | "off" // no microphone is connected
  | "muted" // nothing is sent or kept
  | "live"
  | "silent" // live, but the device delivers no signal
  | "connecting" // unmuted, and the room has yet to confirm that, or the connection is being replaced
  | "unheard" // unmuted, but the audio reaches nobody
  | "kept"; // like unheard, but this device keeps the audio for the recording

/** VoiceFacts is the part of a session's state that determines the Voice. SessionState documents the fields. */
export interface VoiceFacts {
  microphone: string;
  voice: Line;
  held: boolean;
  unconfirmed: boolean;
  interrupted: boolean;
  stalled: boolean;
  silent: boolean;
  restarts: boolean;
  keeping: boolean;
  noSignal: boolean;
}

/** deriveVoice returns the Voice. muted is whether this device or the room has muted the user. */
export function deriveVoice(facts: VoiceFacts, muted: boolean, pushToTalk: boolean): Voice {
  if (facts.microphone !== "on") return "off";
  if ((muted && !facts.unconfirmed) || facts.interrupted || (pushToTalk && !facts.held)) return "muted";
  if (muted) return "connecting";
  if (facts.stalled) return facts.keeping ? "kept" : "unheard";
  if (facts.voice.at !== "up" || facts.silent || facts.restarts) return "connecting";
  return facts.noSignal ? "silent" : "live";
}

/** isOpen reports whether the microphone's track is enabled. */
export const isOpen = (voice: Voice): boolean => voice !== "off" && voice !== "muted";

/** A page that has not run for this long was asleep. A node ends a speaker's session after the same time. */
export const sleepMs = 10_000;
/** After this long without a connection, a speaker no longer expects to be heard. */
const offlineMs = 60_000;

/** Absence detects a sleep or a long outage. It needs the wall clock, because performance.now may stop during sleep. */
export class Absence {
  #awake = Infinity;
  #online = Infinity;

  /** observe reports each absence once. polled says that the next call follows within about a second unless the device sleeps. */
  observe(now: number, polled: boolean, offline: boolean): boolean {
    const absent = now - this.#awake >= sleepMs || now - this.#online >= offlineMs;
    this.#awake = polled ? now : Infinity;
    this.#online = offline && !absent ? Math.min(this.#online, now) : Infinity;
    return absent;
  }
}
