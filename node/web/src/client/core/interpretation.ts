import type { View } from "./view.ts";

/** The volume of the floor while an interpreter speaks: -16 dB, as in a channel's mix. */
const duckedVolume = 0.16;
/** How long the floor stays lowered after the interpreter has stopped speaking. */
const duckMs = 1_500;

/** assignment returns the language to which a user is assigned as an interpreter, or "". The user may be off stage. */
export function assignment(view: View | null, user = ""): string {
  const interpreters = view?.interpretation?.interpreters ?? {};
  return Object.hasOwn(interpreters, user) ? interpreters[user]! : "";
}

/** interprets returns the language into which a user on stage speaks. It returns "" for floor speakers and listeners. */
export function interprets(view: View | null, user = ""): string {
  return view?.participants[user] ? assignment(view, user) : "";
}

/** matchLanguage returns the offered tag that equals wanted, or else its base language, or else a variant of that, or "". */
export function matchLanguage(offered: readonly string[] | undefined, wanted: string): string {
  const lower = wanted.toLowerCase().replaceAll("_", "-");
  const [base] = lower.split("-");
  return offered?.find((tag) => tag.toLowerCase() === lower) ?? offered?.find((tag) => tag === base) ?? offered?.find((tag) => tag.startsWith(`${base}-`)) ?? "";
}

/** Ducking lowers the floor for a user who receives the interpreter and the floor speakers on separate tracks. */
export class Ducking {
  #interpreters: readonly number[] = [];
  #until = 0;

  /** observe records the SSRCs of the interpreters who are speaking now. */
  observe(now: number, speaking: readonly number[]): void {
    if (speaking.length > 0) this.#until = now + duckMs;
    if (speaking.length > 0 || now > this.#until) this.#interpreters = speaking;
  }

  /**
   * volume returns the volume of a track with these recent sources. A track that carries the interpreter is never
   * lowered. That includes a channel's mix, in which the node has already lowered the floor.
   */
  volume(sources: readonly number[]): number {
    return this.#interpreters.length === 0 || sources.some((ssrc) => this.#interpreters.includes(ssrc)) ? 1 : duckedVolume;
  }
}
