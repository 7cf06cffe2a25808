/** An audio clock that is this far behind, in ms, causes audible gaps. */
const lagMax = 250;
/** The lag shrinks by this share of the elapsed time, which covers clock drift and rare dropouts. */
const forgiven = 0.05;
/** A clock that has not started yet may take this much longer. */
const startMs = 400;

/** Pace compares the clock of an audio thread with real time. Times are in milliseconds. */
export class Pace {
  /** keepsUp is false while the thread is stalled or too slow. That takes two readings, because the first after a long task may be stale. */
  keepsUp = true;

  #last: { now: number; audio: number } | undefined;
  #started = false;
  #lag = 0;

  observe(now: number, audio: number): void {
    const last = this.#last ?? { now, audio };
    const advanced = audio > last.audio;
    const limit = this.#started ? lagMax : lagMax + startMs;
    const late = this.#lag >= limit;
    const starts = advanced && (!this.#started || !this.keepsUp);
    this.#lag = starts ? 0 : Math.max(0, this.#lag + (now - last.now) * (1 - forgiven) - (audio - last.audio));
    this.keepsUp = !late || this.#lag < limit;
    this.#started ||= advanced;
    this.#last = { now, audio };
  }
}
