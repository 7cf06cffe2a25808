/**
 * Clock offsets up to this many ms are ignored, because the Date header has a resolution of one second and responses
 * take time to arrive.
 */
const tolerance = 2_000;

/**
 * Clock estimates the time on the node. Speaking turns, start times and tokens use the node's time, and the device's
 * clock may be hours off. Until the first response arrives, Clock returns the device's time.
 */
export class Clock {
  readonly #device: () => number;
  #offset = 0; // offset from the device's clock, in ms

  constructor(device: () => number = () => Date.now()) {
    this.#device = device;
  }

  /** now is the time in ms since the Unix epoch. */
  get now(): number {
    return this.#device() + this.#offset;
  }

  /** observe takes the Date header of a response that just arrived (RFC 9110 §6.6.1), or null if it has none. */
  observe(date: string | null): void {
    const nodeTime = Date.parse(date ?? "");
    if (Number.isNaN(nodeTime)) return;
    const offset = nodeTime + 500 - this.#device(); // the header is truncated to seconds, so it lags by 500 ms on average
    if (Math.abs(offset - this.#offset) > tolerance) this.#offset = Math.abs(offset) > tolerance ? offset : 0;
  }
}
