import { backoff } from "../core/backoff.ts";
import type { Line, LineEvent } from "../core/line.ts";
import { advance, attempts, off } from "../core/line.ts";
import { Problem } from "../core/problem.ts";
import type { Route } from "../core/route.ts";

/**
 * Attempt runs one connection to the node at base from its first byte to its end. It calls opened once it is of use, and returns or
 * throws when it is lost; when signal aborts it cleans up and returns soon.
 */
export type Attempt = (opened: () => void, signal: AbortSignal, base: string) => Promise<void>;

/**
 * How long a stray attempt can still end the present connection, in ms. The room's log has 3 s to take it, and the session that it
 * replaces goes on for up to 3 s.
 */
const strayMs = 10_000;

/** How long a node to which the client was redirected may take to respond. The client may be unable to reach it. */
const redirectMs = 4_000;
/** The failure of an attempt that exceeds redirectMs. */
const noResponse = new Error("the node did not respond");

/** After this many short-lived connections or redirects in a row, the client backs off. */
const churnMax = 4;
/** A pause of this length ends such a series. */
const stableMs = 5_000;

/** The first quickAttempts that get no response are at most 1.6 s apart. That covers the minute for which nodes buffer audio. */
const quickAttempts = 60;

/** What a reconnector needs. */
export interface ReconnectorOptions {
  attempt: Attempt;
  changed: (line: Line, error: unknown) => void;
  route: Route;
  /**
   * How long a connection that was replaced goes on beside its successor, in ms, unless it is lost before; should the successor be
   * lost first, it stays. 0: it ends when the successor is up.
   */
  beside?: number;
  /** Reports whether the successor carries audio. Until it does, the replaced connection stays open. */
  carries?: () => boolean;
}

/**
 * Reconnector keeps one connection alive while it is wanted: it runs attempts, waits between them as line.ts decides, and tells
 * the route which node failed. It is the one place with timers for reconnecting.
 */
export class Reconnector {
  #line: Line = off;
  #timer: ReturnType<typeof setTimeout> | undefined;
  readonly #alive = new Set<AbortController>(); // two while one connection replaces another
  readonly #trials = new Set<AbortController>(); // escapes that are not up
  readonly #timedOut = new Set<string>(); // nodes that exceeded redirectMs; it applies once, because the network may be slow
  #newest: AbortController | undefined;
  #misses = 0; // replacements in a row that failed
  #churn = 0; // short-lived connections and redirects in a row
  #churnUntil = -Infinity; // when the delay after the last one ends
  #strayed = -Infinity; // when an attempt last failed or came late that the room's log may have taken

  readonly #attempt: Attempt;
  readonly #changed: (line: Line, error: unknown) => void;
  readonly #route: Route;
  readonly #beside: number;
  readonly #carries: () => boolean;
  #parting: ReturnType<typeof setTimeout> | undefined; // while a connection goes on beside its successor

  constructor(options: ReconnectorOptions) {
    this.#attempt = options.attempt;
    this.#changed = options.changed;
    this.#route = options.route;
    this.#beside = options.beside ?? 0;
    this.#carries = options.carries ?? (() => true);
  }

  get line(): Line {
    return this.#line;
  }

  /** start wants the connection. Started already, it does nothing. */
  start(): void {
    if (this.#line.at !== "off" && this.#line.at !== "refused") return;
    this.#step({ is: "wanted" });
    void this.#run();
  }

  /** stop ends the connection and every attempt under way. */
  stop(): void {
    this.#end();
    this.#step({ is: "unwanted" });
  }

  /** kick cuts a wait short: the network came back, or the route moved. */
  kick(): void {
    if (this.#line.at !== "waiting") return;
    clearTimeout(this.#timer);
    this.#step({ is: "due" });
    void this.#run();
  }

  /** replace opens a second connection and drops the first when the second is up, so that nobody hears a gap. */
  replace(): void {
    if (this.#line.at === "up") void this.#run();
    else if (this.#line.at === "connecting") this.#restart();
    else this.kick();
  }

  /**
   * escape tries a second connection, at a node that need not be the route's, until signal aborts it. It takes the place of the first
   * when it is up, and is worth nothing until then: should it fail, all is as it was. It answers whether it came up, and rejects with
   * the node's refusal.
   */
  async escape(base: string, signal: AbortSignal): Promise<boolean> {
    if (this.#line.at === "off" || this.#line.at === "refused") return false;
    const controller = new AbortController();
    const abort = () => controller.abort();
    signal.addEventListener("abort", abort, { once: true });
    this.#trials.add(controller);
    const trying = new Promise<boolean>((settle, fail) => {
      const opened = () => {
        if (controller.signal.aborted) return;
        this.#trials.delete(controller);
        this.#alive.add(controller);
        this.#newest = controller;
        this.#opened(controller, base);
        settle(true);
      };
      void this.#follow(controller, base, opened).then((failure) => (failure instanceof Problem ? fail(failure) : settle(false)));
    });
    try {
      return await trying;
    } finally {
      this.#trials.delete(controller);
      signal.removeEventListener("abort", abort); // what is up belongs to the line
    }
  }

  #restart(): void {
    this.#end(true);
    void this.#run();
  }

  /** end aborts all connections. keepTrials spares the escapes, which may be about to succeed. */
  #end(keepTrials = false): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#parting);
    for (const controller of [...this.#alive, ...(keepTrials ? [] : this.#trials)]) controller.abort();
    this.#alive.clear();
  }

  async #run(): Promise<void> {
    const controller = new AbortController();
    const base = this.#route.base;
    this.#alive.add(controller);
    this.#newest = controller;
    const doubtful = () => this.#route.unanswered(base) && !this.#timedOut.has(base);
    const timeout = doubtful() ? setTimeout(() => doubtful() && controller.abort(noResponse), redirectMs) : undefined;
    await this.#follow(controller, base, () => this.#opened(controller, base));
    clearTimeout(timeout);
  }

  /** follow goes with an attempt to its end, does what that calls for, and answers why it ended. */
  async #follow(controller: AbortController, base: string, opened: () => void): Promise<unknown> {
    let failure: unknown;
    let up = false;
    const cameUp = () => {
      up = true;
      opened();
    };
    try {
      await this.#attempt(cameUp, controller.signal, base);
    } catch (error) {
      failure = error;
    }
    const timedOut = this.#alive.delete(controller) && controller.signal.reason === noResponse;
    if (timedOut) {
      this.#timedOut.add(base);
      failure = noResponse;
    }
    if (!up && !(failure instanceof Problem)) this.#strayed = performance.now();
    // An attempt that was told to end, or that has a successor under way, is nobody's loss.
    if ((controller.signal.aborted && !timedOut) || this.#newest !== controller) return failure;
    const [old] = this.#alive;
    // A stray attempt can end an established session, but it cannot make a node refuse a new one.
    if (up && replaced(failure) && performance.now() - this.#strayed <= strayMs) {
      this.#strayed = -Infinity; // one attempt explains one end, so two devices cannot fight for ever
      failure = undefined;
    } else if (old && up) this.#strayed = performance.now();
    const least = up || elsewhere(failure) ? this.#churned() : 0;
    if (old && !(failure instanceof Problem && failure.final)) {
      this.#missed(old, base, failure, least);
      return failure;
    }
    this.#end(!(failure instanceof Problem && failure.final));
    this.#lost(base, failure, least);
    return failure;
  }

  /** churned counts a lost connection or a redirect, and returns the least delay before the next attempt. */
  #churned(): number {
    const now = performance.now();
    if (now - this.#churnUntil > stableMs) this.#churn = 0;
    const delay = ++this.#churn > churnMax ? Math.min(stableMs, backoff(this.#churn - churnMax, Math.random())) : 0;
    this.#churnUntil = now + delay;
    return delay;
  }

  /** missed goes on with the connection that was to be replaced, and tries to replace it again in a while. */
  #missed(old: AbortController, base: string, failure: unknown, least: number): void {
    clearTimeout(this.#parting); // the old one stays
    this.#newest = old;
    const moved = this.#move(base, failure);
    this.#timer = setTimeout(() => this.replace(), Math.max(least, moved ? 0 : wait(++this.#misses, failure)));
  }

  #opened(controller: AbortController, base: string): void {
    if (controller.signal.aborted) return;
    clearTimeout(this.#timer); // a try that was to come, or another change of connections
    const alive = [...this.#alive]; // in the order in which they began: what began later is to take this one's place
    const before = alive.slice(0, alive.indexOf(controller));
    if (alive.at(-1) !== controller) this.#strayed = performance.now(); // the log may take the two in either order
    const part = () => {
      if (before.length > 0 && !this.#carries()) this.#parting = setTimeout(part, this.#beside);
      else for (const other of before) other.abort();
    };
    clearTimeout(this.#parting);
    if (before.length > 0 && this.#beside > 0) this.#parting = setTimeout(part, this.#beside);
    else part();
    this.#misses = 0;
    this.#route.succeeded(base);
    if (this.#line.at === "waiting") this.#step({ is: "due" }); // an escape did not wait
    this.#step({ is: "opened" });
  }

  #lost(base: string, failure: unknown, least: number): void {
    if (failure instanceof Problem && failure.final) {
      this.#step({ is: "refused", status: failure.status }, failure);
      return;
    }
    const moved = this.#move(base, failure);
    const delay = Math.max(least, moved ? 0 : wait(attempts(this.#line) + 1, failure));
    this.#step({ is: "lost", now: performance.now(), delay, full: failure instanceof Problem && failure.full, position: positionIn(failure) }, failure);
    this.#timer = setTimeout(() => this.kick(), delay);
  }

  /** move goes on to another node where that is called for: one that the node itself has named, or the next. */
  #move(base: string, failure: unknown): boolean {
    if (positionIn(failure) > 0) return false; // the position is valid only at this node
    if (base === this.#route.base && failure instanceof Problem && elsewhere(failure) && failure.bases.length > 0) {
      return this.#route.move(failure.bases);
    }
    return this.#route.failed(base, elsewhere(failure) || failure === noResponse);
  }

  #step(event: LineEvent, error?: unknown): void {
    const next = advance(this.#line, event);
    if (next === this.#line) return;
    this.#line = next;
    this.#changed(next, error);
  }
}

/** wait is how many ms to wait before attempt n: at least as long as the node asks for. */
function wait(n: number, failure: unknown): number {
  const asked = failure instanceof Problem ? failure.after : 0;
  return Math.max(positionIn(failure) > 0 ? 0 : backoff(failure instanceof Problem || n > quickAttempts ? n : Math.min(n, 3), Math.random()), Math.round(asked * (1 + Math.random() / 3)));
}

/** positionIn returns the position in a full node's line that a refusal gives, or 0. */
function positionIn(failure: unknown): number {
  return failure instanceof Problem ? failure.position : 0;
}

/** elsewhere reports whether a node says that it takes nobody and another has to be asked. */
function elsewhere(failure: unknown): boolean {
  return failure instanceof Problem && failure.slug === "elsewhere";
}

/** replaced reports whether the room's log has taken another session of the same person. */
function replaced(failure: unknown): boolean {
  return failure instanceof Problem && failure.slug === "replaced";
}
