/** How often the client reads its microphone's statistics, in ms. */
export const deliveryCheckMs = 200;
/** How long an unmuted microphone counts as live without a confirmation. Nodes send about three per second. */
export const confirmedMs = 2_000;
/** A smaller change of a report's timestamp is the browser's rounding, and not a new report. */
const reportStepMs = 100;

/**
 * Delivery tracks whether a node forwards the microphone's audio. A node sends an RTCP report block only if it has received audio
 * since the last one, and forwards it. Times are in milliseconds.
 */
export class Delivery {
  readonly #reports = new WeakMap<object, number>(); // the timestamp of each connection's last report
  #deadline = Infinity;

  /** setMuted starts or stops expecting confirmations. */
  setMuted(now: number, muted: boolean): void {
    this.#deadline = muted ? Infinity : Math.min(this.#deadline, now + confirmedMs);
  }

  /** observe reads the statistics of a connection. */
  observe(now: number, connection: object, stats: Iterable<[string, { type: string; timestamp: number }]>): void {
    for (const [, { type, timestamp }] of stats) {
      if (type !== "remote-inbound-rtp" || Math.abs(timestamp - (this.#reports.get(connection) ?? 0)) < reportStepMs) continue;
      this.#reports.set(connection, timestamp);
      if (this.#deadline < Infinity) this.#deadline = now + confirmedMs;
    }
  }

  /** confirmed reports whether a connection has ever carried audio. */
  confirmed(connection: object): boolean {
    return this.#reports.has(connection);
  }

  /** stalled reports whether the microphone is unmuted and no connection carries its audio. */
  stalled(now: number): boolean {
    return now >= this.#deadline;
  }
}
