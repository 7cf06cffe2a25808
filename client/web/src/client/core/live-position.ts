import type { Point } from "./backlog.ts";

/** The share by which estimates relax over time, so that they follow clocks that drift apart. */
const drift = 0.0003;
/** A packet that seems to be delayed by more than this starts a new series of timestamps. */
const delayMaxMs = 15_000;
/** Estimates are moved back by this much. Repeating a syllable is better than losing one. */
const marginMs = 150;

/**
 * LivePosition tracks which packet of the room's program a WebRTC connection plays. It uses the least delay that it has seen, so
 * queues in the network do not mislead it. now is a local monotonic clock in milliseconds.
 */
export class LivePosition {
  #clock: { connection: object; offset: number; now: number } | undefined; // the node's clock minus the local one
  #packet: { connection: object; timestamp: number; due: number; now: number } | undefined; // due is when it would have played without a queue

  /** report reads the time of the last RTCP sender report from a connection's statistics. */
  report(now: number, connection: object, stats: Iterable<[string, { type: string; timestamp: number; remoteTimestamp?: number }]>): void {
    const all = [...stats].map(([, entry]) => entry);
    const local = all.find(({ type }) => type === "inbound-rtp");
    const remote = all.find(({ type }) => type === "remote-outbound-rtp");
    if (!local || !remote?.remoteTimestamp) return;
    const offset = remote.remoteTimestamp + (local.timestamp - remote.timestamp) - now;
    const before = this.#clock?.connection === connection ? this.#clock.offset - (now - this.#clock.now) * drift : -Infinity;
    this.#clock = { connection, offset: Math.max(offset, before), now };
  }

  /** played records the RTP timestamp of the last packet that a connection has played. */
  played(now: number, connection: object, timestamp: number): void {
    const last = this.#packet?.connection === connection ? this.#packet : undefined;
    if (timestamp === last?.timestamp) return;
    const due = last ? last.due + (((timestamp - last.timestamp) | 0) / 48) * (1 + drift) : now;
    this.#packet = { connection, timestamp, due: now - due > delayMaxMs ? now : Math.min(due, now), now };
  }

  /** delayMs is how much later the last packet has played than it would have without a queue. */
  get delayMs(): number {
    return this.#packet ? this.#packet.now - this.#packet.due : 0;
  }

  /**
   * at returns the point that was live at a time: the last packet that has played, plus any time since. It is undefined until a packet and a
   * sender report have arrived.
   */
  at(now: number): Point | undefined {
    if (!this.#packet || !this.#clock) return undefined;
    const passed = Math.max(0, now - this.#packet.now);
    return { at: this.#packet.due + this.#clock.offset - marginMs + passed, timestamp: (this.#packet.timestamp + Math.round(passed * 48)) >>> 0 };
  }
}
