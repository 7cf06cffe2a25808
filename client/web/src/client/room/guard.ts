import { restartDelay } from "../core/backoff.ts";
import { Problem } from "../core/problem.ts";
import type { Candidate } from "../core/liveness.ts";
import { askMax, lookEvery, order, Watch } from "../core/liveness.ts";
import { sleep } from "./sleep.ts";

/** How long a node may take to say that it has the room. */
const askMs = 500;
/** How long a session at a node that has said so may take to come up before the next node is tried. */
const goMs = 1_500;
/** The same after every node has failed once. The network or the device may be slow, so a new attempt would not be faster. */
const slowGoMs = 5_000;
/** How long the silent node itself may take to say that it has the room: it may have started again, and there is no connection to it. */
const backMs = 1_500;

/** What a session has received so far. */
export interface Received {
  session: object; // which; another one begins at nothing
  bytes: number;
}

/** What a guard needs. */
export interface GuardOptions {
  /** What the session that is heard has received; undefined: there is none. */
  received: () => Promise<Received | undefined>;
  /** The node that is heard, and all that could be. */
  base: () => string;
  candidates: () => readonly Candidate[];
  /** Asks a node whether it has the room; it rejects where it does not, or signal aborts it. */
  ask: (base: string, signal: AbortSignal) => Promise<void>;
  /** Opens a second session at a node, and answers whether it is up; until then, the first goes on. It rejects with a refusal. */
  go: (base: string, signal: AbortSignal) => Promise<boolean>;
  /** A session at that node has taken the silent one's place. */
  gone: (base: string) => void;
  /** Nothing comes, and nobody else has the room; or that is over. */
  alone: (is: boolean) => void;
  /** A clock in ms that no one sets. */
  now: () => number;
}

/**
 * Guard looks after the node that is heard, by core/liveness.ts, and finds another when it falls silent: it asks a few at once and opens a
 * second session at the first that answers. Should the silent one be heard again before that is up, it is stayed with. Where there is no other,
 * the silent one itself is asked: a node that has started again has forgotten its sessions.
 */
export class Guard {
  /** For how long no packet had arrived at the last look. */
  silentMs = 0;
  readonly #options: GuardOptions;
  #timer: ReturnType<typeof setInterval> | undefined;
  #looking = false;
  #watch = new Watch(0);
  #last: Received | undefined; // of the session that is watched
  #came: number | undefined; // the last sign of life, in whatever session
  #flight: AbortController | undefined; // while the node is doubted
  #left: object | undefined; // the session whose node has said that it stops
  #alone = false;
  readonly #busy = new Map<string, number>(); // by node: when it may be asked again, by its own word

  constructor(options: GuardOptions) {
    this.#options = options;
  }

  /** fleeing reports whether another node is being looked for. */
  get fleeing(): boolean {
    return this.#flight !== undefined;
  }

  start(): void {
    // Chromium does not throttle the timers of an audible page. WebKit runs those of a hidden page once a second.
    this.#timer ??= setInterval(() => void this.#look(), lookEvery);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#last = undefined;
    this.#came = undefined;
    this.silentMs = 0;
    this.#land();
  }

  async #look(): Promise<void> {
    if (this.#looking) return;
    this.#looking = true;
    const asked = this.#options.now(); // before the statistics, so that a pause of the page is not taken for silence
    const now = await this.#options.received().catch(() => undefined);
    this.#looking = false;
    this.silentMs = this.#came === undefined ? 0 : asked - this.#came;
    if (!now || this.#timer === undefined) return;
    if (now.session !== this.#last?.session) {
      this.#watch = new Watch(Math.random());
      this.#last = { session: now.session, bytes: -1 };
      this.#land();
    }
    const came = now.bytes > this.#last.bytes; // the count falls when the browser discards a candidate pair
    this.#last = now;
    const at = this.#options.now();
    if (came) {
      this.#came = at;
      this.silentMs = 0;
    }
    const verdict = this.#watch.look(at, came);
    if (this.#left === now.session) return; // it is looked for another one already
    if (verdict === "silent") void this.#flee();
    else if (verdict === "back") this.#land();
  }

  /** leaving has another node looked for at once: this one says that it stops, whatever still comes from it. */
  leaving(): void {
    if (!this.#last) return;
    this.#left = this.#last.session;
    if (!this.#flight) void this.#flee();
  }

  #land(): void {
    this.#flight?.abort();
    this.#flight = undefined;
    this.#tell(false);
  }

  #tell(alone: boolean): void {
    if (alone === this.#alone) return;
    this.#alone = alone;
    this.#options.alone(alone);
  }

  /** flee looks for another node until there is one, or none is wanted any more. */
  async #flee(): Promise<void> {
    const flight = new AbortController();
    this.#flight = flight;
    const { base, candidates } = this.#options;
    const began = this.#options.now();
    for (let first = true; !flight.signal.aborted; first = false) {
      const pause = sleep(restartDelay(this.#options.now() - began, Math.random()), flight.signal); // timeouts count towards it
      const free = (each: string) => (this.#busy.get(each) ?? 0) <= this.#options.now();
      const left = order(candidates(), base(), Math.random).filter(free);
      while (left.length > 0 && !flight.signal.aborted) {
        if (await this.#tryOf(left.splice(0, askMax), flight.signal, askMs)) return;
      }
      if (!first && !flight.signal.aborted) {
        this.#tell(true);
        if (free(base()) && (await this.#tryOf([base()], flight.signal, backMs))) return;
      }
      await (first ? sleep(restartDelay(0, Math.random()), flight.signal) : pause);
    }
  }

  /** tryOf tries a few nodes, in the order in which they answer, and reports whether one was gone to. */
  async #tryOf(bases: readonly string[], flight: AbortSignal, ms: number): Promise<boolean> {
    const asking = new Map(
      bases.map((base) => [base, within(ms, flight, (signal) => this.#options.ask(base, signal)).then(() => base)]), //
    );
    while (asking.size > 0) {
      const base = await Promise.any(asking.values()).catch(() => undefined);
      if (base === undefined || flight.aborted) return false;
      asking.delete(base);
      if (!(await within(this.#alone ? slowGoMs : goMs, flight, (signal) => this.#options.go(base, signal)).catch((error: unknown) => this.#refused(base, error)))) continue;
      if (this.#flight?.signal === flight) this.#flight = undefined;
      this.#tell(false);
      this.#options.gone(base);
      return true;
    }
    return false;
  }

  /** refused remembers how long a node asks not to be asked. */
  #refused(base: string, error: unknown): boolean {
    if (error instanceof Problem && error.after > 0) this.#busy.set(base, this.#options.now() + error.after);
    return false;
  }
}

/** within gives work a signal that aborts after some time, or when outer does. */
async function within<T>(ms: number, outer: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const limit = new AbortController();
  const abort = () => limit.abort();
  const timer = setTimeout(abort, ms);
  outer.addEventListener("abort", abort, { once: true });
  if (outer.aborted) abort();
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
    outer.removeEventListener("abort", abort);
  }
}
