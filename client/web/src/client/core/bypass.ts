/** The leveller is needed below the first gain, and no longer above the second, in dB. */
const [loudBelow, fineAbove] = [-2, -0.5];

/** Needs describes a microphone at one moment. */
export interface Needs {
  /** pause reports whether the user is between words. */
  pause: boolean;
  /** gain is the leveller's gain in dB. */
  gain: number;
  noisy: boolean;
  /** delayed reports whether the processed track still has the model's delay. Leaving it then would skip audio. */
  delayed: boolean;
}

/**
 * Bypass chooses between the microphone's own track and the processed one, for both the leveller and the noise filter. It switches in a
 * pause, or at once if there is noise. The model fades in after the switch and out before it, so both tracks carry the same audio then.
 */
export class Bypass {
  /** processed reports whether to send the processed track. */
  processed = false;
  /** settled reports whether the processed track was already chosen at the previous update. Only then may it differ from the microphone. */
  settled = false;

  #loud = false;
  #filter = false;

  /** filter reports whether the processed track should carry the model's output. */
  get filter(): boolean {
    return this.#filter && this.settled;
  }

  /** dropFilter ends the use of the model at once. A loud speaker stays levelled. */
  dropFilter(): void {
    this.#filter = false;
    this.processed = this.#loud;
  }

  update({ pause, gain, noisy, delayed }: Needs): void {
    const before = this.processed;
    if (pause) {
      this.#loud = gain < (this.#loud ? fineAbove : loudBelow);
      this.processed = this.#loud || noisy || delayed || this.#filter;
      this.#filter = noisy;
    } else if (noisy) this.processed = this.#filter = true;
    this.settled = before && this.processed;
  }
}
