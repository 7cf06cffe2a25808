// The numbers follow a node's mix of a channel. docs/internals/loudness.md explains them.

/** The volume of the floor under an interpreter is at most -16 dB, and at least -40 dB. */
const volumeMax = 0.16;
const volumeMin = 0.01;
/** The interpreter's power is to be this many times the floor's. */
const lead = 25;
/** How long the floor stays lowered after the interpreter's last word, and after a mute. */
const holdMs = 6_000;
const mutedHoldMs = 1_000;
const rampMs = 500;
/** A speaker's power is the mean of about this many samples. */
const samplesMax = 80;

/** Ducking lowers the floor for a user who receives the interpreter and the floor speakers on separate tracks. */
export class Ducking {
  readonly #powers = new Map<number, { mean: number; samples: number }>(); // by SSRC
  #interpreters: readonly number[] = [];
  #until = -Infinity;
  #volume = 1;

  /** measure records the level of a speaker's track, from 0 to 1. It ignores the pauses between words. */
  measure(ssrc: number, level: number): void {
    const power = level * level;
    const { mean, samples } = this.#powers.get(ssrc) ?? { mean: 0, samples: 0 };
    const n = Math.min(samples + 1, samplesMax);
    if (power > mean / 10) this.#powers.set(ssrc, { mean: mean + (power - mean) / n, samples: n });
  }

  /** observe records the SSRCs of the interpreters and floor speakers who are speaking now, and whether an interpreter is unmuted. */
  observe(now: number, interpreters: readonly number[], floor: readonly number[], unmuted: boolean): void {
    if (interpreters.length > 0) [this.#interpreters, this.#until] = [interpreters, now + holdMs];
    if (!unmuted) this.#until = Math.min(this.#until, now + mutedHoldMs);
    const power = (ssrcs: readonly number[]) => ssrcs.reduce((sum, ssrc) => sum + (this.#powers.get(ssrc)?.mean ?? 0), 0);
    const ratio = power(this.#interpreters) / (lead * power(floor)) || Infinity; // if a level is unknown, volumeMax applies
    const lowered = Math.min(volumeMax, Math.max(volumeMin, Math.sqrt(ratio)));
    this.#volume = Math.min(1, lowered + Math.max(0, now - this.#until) / rampMs);
  }

  /**
   * volume returns the volume of a track with these recent sources. A track that carries the interpreter is never
   * lowered. That includes a channel's mix, in which the node has already lowered the floor.
   */
  volume(sources: readonly number[]): number {
    return sources.some((ssrc) => this.#interpreters.includes(ssrc)) ? 1 : this.#volume;
  }
}
