import type { Backlog, Packet } from "../core/backlog.ts";
import { PacketParser } from "../core/backlog.ts";
import type { Excerpt } from "../core/excerpt.ts";
import { recordsOf } from "../core/excerpt.ts";
import type { Problem } from "../core/problem.ts";
import { sleep } from "./sleep.ts";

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

  /** run reads until the room has ended or signal aborts. It rejects if the nodes refuse. */
  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#request.abort());
    for (let failures = 0; !signal.aborted && !this.#backlog.ended;) {
      const began = performance.now();
      this.#restarted = false;
      if (this.#wantsExcerpt && !this.#options.hungry()) this.waitingSince = began;
      else if (this.#options.current() !== "") {
        // This module is bundled separately, so it cannot use instanceof.
        const error = (await this.#next().catch((reason: unknown) => reason)) as Partial<Problem> | undefined;
        const current = this.#options.current() || this.#base;
        const refused = error?.status !== undefined && error.status !== 429;
        if (refused && current === this.#base) throw error;
        failures = this.#receivedAt > began ? 0 : failures + Number(!this.#restarted);
        if (refused || failures >= failuresMax) this.#base = current;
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
  async #next(): Promise<void> {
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

  async #stream(request: AbortController): Promise<void> {
    const began = performance.now();
    const watchdog = setInterval(() => performance.now() - Math.max(began, this.#receivedAt) > stallMs + this.slackMs && request.abort(), retryMs);
    try {
      const since = new Date(this.#backlog.clockAt(this.#backlog.known) - overlapMs);
      const body = (await this.#options.open(this.#base, since, request.signal)).body!.getReader();
      const parser = new PacketParser();
      for (;;) {
        const { done, value } = await body.read();
        if (done || request.signal.aborted) return;
        this.#add(parser.push(value));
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
