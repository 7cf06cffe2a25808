import type { Backlog } from "../core/backlog.ts";
import { PacketParser } from "../core/backlog.ts";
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

/** The dependencies of a BacklogReader. */
export interface ReaderOptions {
  /** Opens the catch-up stream of the node at base. */
  open: (base: string, since: Date, signal: AbortSignal) => Promise<Response>;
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
      if (this.#options.current() !== "") {
        // This module is bundled separately, so it cannot use instanceof.
        const error = (await this.#read().catch((reason: unknown) => reason)) as Partial<Problem> | undefined;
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

  async #read(): Promise<void> {
    const request = (this.#request = new AbortController());
    const abort = () => request.abort();
    let watchdog = setTimeout(abort, stallMs);
    try {
      const since = new Date(this.#backlog.clockAt(this.#backlog.known) - overlapMs);
      const body = (await this.#options.open(this.#base, since, request.signal)).body!.getReader();
      const parser = new PacketParser();
      for (;;) {
        const { done, value } = await body.read();
        if (done || request.signal.aborted) return;
        clearTimeout(watchdog);
        watchdog = setTimeout(abort, stallMs);
        this.waitingSince = this.#receivedAt = performance.now();
        this.#backlog.add(parser.push(value));
        this.#options.received();
      }
    } finally {
      clearTimeout(watchdog);
      abort();
    }
  }
}
