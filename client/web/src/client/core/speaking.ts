/** One entry of RTCRtpReceiver.getContributingSources(). */
export interface Source {
  source: number; // SSRC of a speaker, as the room's view names it
  timestamp: number; // when it was last heard, on whatever clock the browser uses
  audioLevel?: number | undefined; // of its last packet, from 0 to 1 (full scale); speakers in a mix share it
}

/** How long somebody stays lit after their last packet: longer than the gap between two words. */
export const holdMs = 350;

/** Browsers report a source for 10 seconds; anybody silent for longer than that is forgotten here too. */
const forgetMs = 15_000;

/** The range of loudness, in dBFS: from soft speech to the node's loudness ceiling. Normal speech is about -23. */
const softest = -40;
const loudest = -14;
/** Loudness rises at once, and falls through its whole range in this time. */
const fallMs = 600;

/** loudnessOf maps a level in dBFS to a loudness from 0 to 1. */
export function loudnessOf(decibels: number): number {
  return Math.min(1, Math.max(0, (decibels - softest) / (loudest - softest)));
}

/**
 * Speaking turns the sources that receivers report into the set of people who speak now. Browsers keep reporting a source
 * for ten seconds after its last packet (WebRTC §5.3), and do not agree which clock its timestamp is on, so what counts is
 * that the timestamp moved since the last look.
 */
export class Speaking {
  #seen = new Map<number, { timestamp: number; heard: number; loudness: number }>();

  /** observe takes one look at all receivers. `now` is the caller's clock in milliseconds. */
  observe(now: number, sources: readonly Source[]): void {
    for (const { source, timestamp, audioLevel } of sources) {
      const entry = this.#seen.get(source);
      if (entry && timestamp <= entry.timestamp) continue;
      // The level of a mix does not say who is loud, so it can keep a speaker's loudness but not raise it.
      const mixed = sources.some((other) => other.source !== source && other.timestamp === timestamp && other.audioLevel === audioLevel);
      const level = Math.min(loudnessOf(20 * Math.log10(audioLevel ?? 0)), mixed ? (entry?.loudness ?? 0) : 1);
      const loudness = Math.max(this.loudness(now, source), level);
      this.#seen.set(source, { timestamp, heard: now, loudness });
    }
    for (const [source, entry] of this.#seen) {
      if (now - entry.heard > forgetMs) this.#seen.delete(source);
    }
  }

  /** active lists who speaks, in ascending order of SSRC. */
  active(now: number): number[] {
    const active: number[] = [];
    for (const [source, entry] of this.#seen) {
      if (now - entry.heard <= holdMs) active.push(source);
    }
    return active.sort((a, b) => a - b);
  }

  /** loudness returns a source's recent peak, from 0 to 1. */
  loudness(now: number, source: number): number {
    const entry = this.#seen.get(source);
    return entry ? Math.max(0, entry.loudness - (now - entry.heard) / fallMs) : 0;
  }

  /** reset forgets everything: another connection reports other timestamps. */
  reset(): void {
    this.#seen.clear();
  }
}

/** sameSet compares two sorted lists. */
export function sameSet(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((value, i) => value === b[i]);
}
