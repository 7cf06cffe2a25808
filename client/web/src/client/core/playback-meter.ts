// Measures the interruptions of a listener's audio. Times are in milliseconds, by a monotonic clock.

/** Reading is the state of the connection that plays. */
export interface Reading {
  connection: object;
  /** A number that grows while audio arrives. */
  received: number;
  /** The RTP timestamp of the last packet that has played, if there is one. */
  timestamp: number | undefined;
  /** The total audio that the decoder has concealed, which includes pauses. */
  concealedMs: number;
  /** The number of times that concealment has begun. */
  concealments: number;
  /** Whether the last packet that has played contained speech. */
  speech: boolean;
}

/** Span is an interruption, as a report describes it. */
export interface Span {
  stall: boolean;
  startMs: number;
  lengthMs: number;
  impairedMs: number;
  missedMs: number;
}

interface Interruption {
  stall: boolean;
  start: number;
  end: number;
  impaired: number;
  missed: number;
  replayed: boolean; // the client plays this audio from the node's buffer
}

/** The longest period of a report, and the most spans in it. */
export const periodMaxMs = 120_000;
const spansMax = 32;
/** No audio for this long is a stall. A silent room sends a packet every 400 ms. */
const stallMinMs = 1_200;
/** Concealment within this time is reported as one span. */
const mergeMs = 5_000;
/** If the delay drops by this much at once, the decoder has discarded its buffer. */
const skipMinMs = 500;
/** The decoder bridges a gap of this length well enough that no speech is missed. */
const bridgedMs = 20;
/** Concealment counts only after this many readings with speech, because statistics lag and would include the pause before. */
const speechReadingsMin = 2;
/** A device has slept if its timers have stopped for this long. It may then need wakeMs to reconnect. */
const sleepMinMs = 3_000;
const wakeMs = 15_000;

/** PlaybackMeter turns ten readings a second into interruptions. Concealment counts only within speech, so pauses and DTX do not. */
export class PlaybackMeter {
  /** The total audio that arrived late and was then discarded. */
  skippedMs = 0;
  #all: Interruption[] = [];
  #open: (Interruption & { spared: number }) | undefined; // spared is the part that was only delayed, or bridged
  #last: Reading | undefined;
  #receivedAt: number | undefined;
  #playedAt = 0; // when the timestamp last changed
  #speechReadings = 0;
  #pending = { ms: 0, times: 0 }; // concealed since the last packet; it counts if speech follows
  #clocks: [monotonic: number, wall: number] | undefined;
  #wakingUntil = -Infinity;

  /** slept reports whether the device has slept since the last call, which is not an interruption. Some systems stop the monotonic clock meanwhile. */
  slept(now: number, wall: number): boolean {
    const [before, wallBefore] = this.#clocks ?? [now, wall];
    this.#clocks = [now, wall];
    if (Math.max(now - before, wall - wallBefore) < sleepMinMs) return false;
    this.#wakingUntil = now + wakeMs;
    return true;
  }

  /** observe takes the next reading, which is undefined while there is no connection. replays says whether missed audio is being played. */
  observe(now: number, reading: Reading | undefined, replays: boolean): void {
    if (now < this.#wakingUntil) return this.pause();
    const last = reading?.connection === this.#last?.connection ? this.#last : undefined;
    if (this.#receivedAt === undefined || (reading && reading.received > (last?.received ?? 0))) this.#receivedAt = now;
    else if (now - this.#receivedAt >= stallMinMs && !this.#open?.stall) {
      this.#close();
      this.#begin(this.#receivedAt, true);
    }
    if (this.#open) Object.assign(this.#open, { replayed: this.#open.replayed || replays, ...(this.#open.stall && { end: now }) });
    if (!reading) return;
    if (last && this.#speechReadings >= speechReadingsMin) {
      this.#pending.ms += Math.max(0, reading.concealedMs - last.concealedMs);
      this.#pending.times += reading.concealments - last.concealments;
    }
    if (reading.timestamp !== undefined && reading.timestamp !== last?.timestamp) {
      const advanced = last?.timestamp === undefined ? undefined : ((reading.timestamp - last.timestamp) | 0) / 48;
      this.#played(now, reading.speech, advanced === undefined ? 0 : now - this.#playedAt - advanced, replays);
    }
    this.#speechReadings = reading.speech && last ? this.#speechReadings + 1 : 0;
    this.#last = reading;
  }

  /** pause ends any interruption. Call it in place of observe while the user does not listen. */
  pause(): void {
    this.#close();
    this.#last = this.#receivedAt = undefined;
    this.#pending = { ms: 0, times: 0 };
    this.#speechReadings = 0;
  }

  /** spans returns the interruptions from a time until now. */
  spans(from: number, now: number): Span[] {
    const all = this.#open ? [...this.#all, settled(this.#open)] : this.#all;
    return all
      .filter(({ start, end }) => end > Math.max(start, from))
      .slice(-spansMax)
      .map(({ stall, start, end, impaired, missed }) => {
        const [first, last] = [Math.max(start, from), Math.min(end, now)];
        const part = (ms: number) => Math.round((Math.min(ms, end - start) * (last - first)) / (end - start));
        return { stall, startMs: Math.round(first - from), lengthMs: Math.round(last - first), impairedMs: part(impaired), missedMs: part(missed) };
      });
  }

  /** played handles a new packet. delayed is by how much the audio has fallen behind since the previous one. */
  #played(now: number, speech: boolean, delayed: number, replays: boolean): void {
    const concealed = speech && !this.#open?.stall ? this.#pending.ms : 0;
    const bridged = Math.min(concealed, bridgedMs * this.#pending.times);
    if (concealed > 0 && !this.#open) this.#begin(Math.min(this.#playedAt, now - concealed), false).replayed = replays;
    const open = this.#open;
    if (open && (concealed > 0 || open.stall)) Object.assign(open, { end: now, impaired: open.impaired + concealed, spared: open.spared + delayed + bridged });
    if (open && (open.stall ? now - this.#receivedAt! < stallMinMs : concealed === 0 || now - open.start > stallMinMs)) this.#close();
    if (-delayed >= skipMinMs && !replays) this.skippedMs -= delayed;
    this.#pending = { ms: 0, times: 0 };
    this.#playedAt = now;
  }

  #begin(start: number, stall: boolean): Interruption {
    this.#open = { stall, start, end: start, impaired: 0, missed: 0, replayed: false, spared: 0 };
    return this.#open;
  }

  #close(): void {
    if (!this.#open) return;
    const closed = settled(this.#open);
    const last = this.#all.at(-1);
    this.#open = undefined;
    if (last && !last.stall && !closed.stall && last.replayed === closed.replayed && closed.end - last.start < mergeMs) {
      Object.assign(last, { end: closed.end, impaired: last.impaired + closed.impaired, missed: last.missed + closed.missed });
    } else this.#all = [...this.#all.filter(({ end }) => closed.end - end < periodMaxMs), closed];
  }
}

/** settled computes what an interruption has missed. Audio that was delayed, bridged or replayed is not missed. */
function settled({ spared, ...rest }: Interruption & { spared: number }): Interruption {
  const impaired = rest.stall ? rest.end - rest.start : rest.impaired;
  return { ...rest, impaired, missed: rest.replayed ? 0 : Math.max(0, impaired - Math.max(0, spared)) };
}
