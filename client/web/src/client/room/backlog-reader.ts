import type { Backlog, Packet } from "../core/backlog.ts";
import { PacketParser } from "../core/backlog.ts";
import type { Excerpt } from "../core/excerpt.ts";
import { recordsOf } from "../core/excerpt.ts";
import type { Problem } from "../core/problem.ts";
import { sleep } from "./sleep.ts";
import { budgetStream } from "./stream-budget.ts";

/** How long a request may deliver nothing. A node sends a record at least four times a second. */
const stallMs = 2_500;
/** The least time between two requests. */
const retryMs = 500;
/** How often the node that has the missed audio may fail while live audio arrives, before the current node is asked instead. */
const failuresMax = 2;
/** A request starts this much earlier than necessary, because arrival times are not exact. Backlog removes the duplicates. */
const overlapMs = 1_500;
/** Audio that is newer than this comes from the catch-up stream, because the recording may not have it yet. */
const recentMs = 15_000;
/** How much audio nodes buffer, and the shortest hole that is reported. */
const bufferMs = 60_000;
const holeMinMs = 2_000;
/** A search for missed audio asks the current node and up to searchMax others. Their arrival times differ by less than skewMs. */
const searchMax = 3;
const skewMs = 500;
/** While the browser has more streams than this at a node with HTTP/1.1, the stream is reopened to let other requests pass. */
const streamsMax = 5;

/** The dependencies of a BacklogReader. */
export interface ReaderOptions {
  /** Opens the catch-up stream of the node at base. */
  open: (base: string, since: Date, signal: AbortSignal) => Promise<Response>;
  /** Fetches an excerpt of the recording. If it is set, it supplies the audio that is too old for the stream. */
  recorded: ((base: string, since: number) => Promise<Excerpt | null>) | undefined;
  /** Returns whether playback needs the next excerpt soon. */
  hungry: () => boolean;
  /** Returns the approximate time on the node's clock. */
  clock: () => number;
  /** Returns by how much a queue in the network delays the live audio. */
  delayMs: () => number;
  /** Returns the node from which live audio arrives, or "" during an outage. */
  current: () => string;
  /** Returns the other nodes that can serve the room. */
  others: () => readonly string[];
  /** Called with the length of a period that no node may have buffered. */
  lost: (ms: number) => void;
  /** Called when records have been added. */
  received: () => void;
}

/** BacklogReader fills a Backlog, across outages and changes of node. It prefers the node that the listener heard before the gap. */
export class BacklogReader {
  /** When the last data arrived or the network returned, by performance.now. */
  waitingSince = performance.now();
  readonly #backlog: Backlog;
  readonly #options: ReaderOptions;
  #base: string;
  #request = new AbortController();
  #restarted = false;
  #searches = false; // the listener's node was missing audio
  #substitute = false; // the next stream comes from a node that may have buffered less
  #receivedAt = -Infinity;

  constructor(backlog: Backlog, base: string, options: ReaderOptions) {
    this.#backlog = backlog;
    this.#base = base;
    this.#options = options;
  }

  /** slackMs is how much longer than usual data may take. A request needs up to three round trips, and each waits in the network's queue. */
  get slackMs(): number {
    return 3 * this.#options.delayMs();
  }

  /** restart replaces the current request without waiting. */
  restart(): void {
    this.#restarted = true;
    this.#request.abort();
  }

  /** reconnected reports that the network works again. A stalled request is replaced, because TCP may have backed off for seconds. */
  reconnected(): void {
    this.waitingSince = performance.now();
    if (this.waitingSince - this.#receivedAt > retryMs) this.restart();
  }

  /** starved reports that the listener's node is reachable, but has had no audio for ms. Another node must supply that audio. */
  starved(ms: number): void {
    this.#searches = this.#substitute = true;
    this.#backlog.retract(ms);
    this.restart();
  }

  /** run reads until the room has ended or signal aborts. It rejects if the nodes refuse. */
  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#request.abort());
    for (let failures = 0; !signal.aborted && !this.#backlog.ended;) {
      const began = performance.now();
      this.#restarted = false;
      if (this.#wantsExcerpt && !this.#options.hungry()) this.waitingSince = began;
      else if (this.#options.current() !== "") {
        // This module is bundled separately, so it cannot use instanceof.
        const error = (await this.#next(signal).catch((reason: unknown) => reason)) as Partial<Problem> | undefined;
        const current = this.#options.current() || this.#base;
        const refused = error?.status !== undefined && error.status !== 429;
        if (refused && current === this.#base) throw error;
        failures = this.#receivedAt > began ? 0 : failures + Number(!this.#restarted);
        if ((refused || failures >= failuresMax) && current !== this.#base) [this.#base, this.#substitute] = [current, true];
        if (refused || this.#restarted) continue;
      }
      this.#request = new AbortController();
      await sleep(began + retryMs - performance.now(), signal, this.#request.signal);
    }
  }

  get #wantsExcerpt(): boolean {
    return this.#options.recorded !== undefined && this.#options.clock() - this.#backlog.clockAt(this.#backlog.known) > recentMs;
  }

  /** next adds the next excerpt of the recording, or else reads the catch-up stream. */
  async #next(stopped: AbortSignal): Promise<void> {
    if (this.#searches) await this.#search(stopped);
    if (stopped.aborted) return;
    const { signal } = (this.#request = new AbortController());
    if (!this.#wantsExcerpt) return this.#stream(this.#request);
    const { known } = this.#backlog;
    const { waitingSince } = this;
    this.waitingSince = Infinity; // a file reports no progress
    const excerpt = await this.#options.recorded!(this.#base, this.#backlog.clockAt(known)).finally(() => (this.waitingSince = waitingSince));
    if (signal.aborted) return;
    if (excerpt) this.#add(recordsOf(excerpt));
    if (this.#backlog.speechEnd === 0 && !excerpt) throw Object.assign(new Error("nothing is recorded"), { status: 404, slug: "nothing-kept" });
    if (this.#backlog.known - known < 1) return this.#stream(this.#request);
  }

  /** search selects the node whose audio continues the backlog soonest. A node buffers a room only while it receives it. */
  async #search(stopped: AbortSignal): Promise<void> {
    const { open, current, others } = this.#options;
    const bases = [...new Set([current(), ...others().slice(0, searchMax)])];
    const since = this.#backlog.clockAt(this.#backlog.known) + skewMs;
    const search = new AbortController();
    const starts = bases.map(() => Infinity);
    const probes = bases.map(async (base, i) => {
      const body = (await open(base, new Date(since), search.signal)).body!.getReader();
      const parser = new PacketParser();
      while (starts[i] === Infinity) {
        const { done, value } = await body.read();
        if (done) return;
        starts[i] = parser.push(value)[0]?.at ?? Infinity;
      }
      if (starts[i]! < since + skewMs) search.abort(); // no node can have more
    });
    this.#searches = false;
    await Promise.race([Promise.allSettled(probes), sleep(stallMs, stopped, search.signal)]);
    search.abort();
    this.#base = bases[starts.findIndex((at) => at <= Math.min(...starts) + skewMs)]!;
  }

  /** checkHole reports the time before a stream's first record as lost, unless the node is known to have buffered it. It is then a pause. */
  #checkHole({ at }: Packet): void {
    const from = this.#backlog.clockAt(this.#backlog.known);
    const doubtful = this.#substitute || this.#options.clock() - from > bufferMs;
    if (doubtful && at - from >= holeMinMs && !this.#options.recorded) this.#options.lost(at - from);
    this.#substitute = false;
  }

  async #stream(request: AbortController): Promise<void> {
    const began = performance.now();
    const watchdog = setInterval(() => performance.now() - Math.max(began, this.#receivedAt) > stallMs + this.slackMs && request.abort(), retryMs);
    try {
      const since = new Date(this.#backlog.clockAt(this.#backlog.known) - overlapMs);
      const response = await this.#options.open(this.#base, since, request.signal);
      void budgetStream(response, "", streamsMax, request.signal, () => this.restart());
      const body = response.body!.getReader();
      const parser = new PacketParser();
      for (let first = true; ;) {
        const { done, value } = await body.read();
        if (done || request.signal.aborted) return;
        const records = parser.push(value);
        if (first && records[0]) this.#checkHole(records[0]);
        first &&= records.length === 0;
        this.#add(records);
      }
    } finally {
      clearInterval(watchdog);
      request.abort();
    }
  }

  #add(records: readonly Packet[]): void {
    this.waitingSince = this.#receivedAt = performance.now();
    this.#backlog.add(records);
    this.#options.received();
  }
}
