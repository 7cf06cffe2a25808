import { pathOf } from "./path.ts";

/** A sample is bad above this share of lost packets or this round-trip time. */
const lossMax = 0.05;
const rttMaxMs = 500;
/** Fewer lost packets are ignored, because a silent room sends so few that one loss would exceed lossMax. */
const lostMin = 3;
/** The number of consecutive good samples after which a poor connection counts as good again. */
const recoverySamples = 3;

/** Downlink rates one WebRTC connection from periodic samples of its statistics. */
export class Downlink {
  #lost = 0;
  #received = 0;
  #goodSamples = recoverySamples;

  /** observe takes the next sample and reports whether the connection is poor. */
  observe(report: ReadonlyMap<string, Record<string, unknown>>): boolean {
    const inbound = [...report.values()].filter((stats) => stats["type"] === "inbound-rtp");
    const total = (field: string) => inbound.reduce((sum, stats) => sum + Number(stats[field] ?? 0), 0);
    const lost = total("packetsLost") - this.#lost;
    const received = total("packetsReceived") - this.#received;
    this.#lost += lost;
    this.#received += received;
    const bad = (lost >= lostMin && lost > lossMax * (lost + received)) || (pathOf(report).rtt ?? 0) > rttMaxMs;
    this.#goodSamples = bad ? 0 : this.#goodSamples + 1;
    return this.#goodSamples < recoverySamples;
  }
}
