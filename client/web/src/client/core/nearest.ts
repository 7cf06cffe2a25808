/**
 * The search for the nearest node, and the policy for repeating it. This module mirrors the Go package
 * client/nearest, which explains the constants. Both pass client/nearest/testdata/vectors.json. Times are in
 * milliseconds.
 */

/** The timeout of one probe request. */
export const timeoutMs = 2_500;
/** How long the result of a search may be used as a hint. */
export const hintAgeMaxMs = 24 * 3_600_000;
/** The largest difference at which two measurements of one node are considered equal. */
export const noise = 10;

const freeLoad = 50;

/** A node that a client may use. */
export interface MeshNode {
  base: string; // origin of its HTTP API
  region: string;
  load?: number; // utilization in percent
  position?: readonly number[]; // network coordinates; only a hint for which node to probe next
}

/** The result of an earlier search. */
export interface Hint {
  region: string;
  rtt: number;
}

/**
 * A Probe instructs the caller to send the given number of requests to one node, one after another. The caller stops
 * early if a request fails or times out.
 */
export interface Probe {
  base: string;
  requests: number;
}

/** The outcome of a search. */
export interface Result {
  node: MeshNode; // the node to use
  rtt: number; // round-trip time to that node; 0 if the current node did not answer
  move: boolean; // the node to use is not the current node
  unsure: boolean; // a node did not answer, or the times were noisy
}

interface Candidate {
  node: MeshNode;
  probed: boolean;
  busy: boolean; // a probe is running
  failed: boolean;
  times: number[]; // in ascending order
}

/** One round of a search: which nodes to probe, and how many. */
type Step = readonly ["hinted" | "spread" | "neighbours" | "leaders", number];

const requests = 2;
const explore: readonly Step[] = [["spread", 6], ["neighbours", 6], ["neighbours", 6]];
const confirm: readonly Step[] = [["leaders", 5], ["leaders", 3]];

const shortest = ({ times }: Candidate): number => times[0] ?? Infinity;
const usable = (c: Candidate): boolean => !c.failed && c.times.length > 0;
const cost = (c: Candidate): number => shortest(c) + Math.max(0, (c.node.load ?? 0) - freeLoad);
const noisy = (c: Candidate): boolean => (c.times[1] ?? Infinity) - shortest(c) > noise;
const squaredDistance = ({ node: a }: Candidate, { node: b }: Candidate): number => (a.position ?? []).reduce((sum, x, i) => sum + (x - (b.position?.[i] ?? x)) ** 2, 0);

/**
 * Search is one search for the nearest node. Call next() and start its probes in parallel. Whenever a probe ends,
 * report it with observe() and call next() again. When no probe is running any more, call result().
 */
export class Search {
  readonly #all: Candidate[] = [];
  readonly #current: Candidate;
  readonly #remembered: Candidate | undefined; // a node in the hint's region
  #hint: Hint | undefined; // cleared once the first round has verified or refuted it
  #steps = [...explore, ...confirm];
  #round: Candidate[] = [];

  constructor(current: MeshNode, nodes: readonly MeshNode[], hint?: Hint) {
    for (const node of [current, ...nodes]) {
      if (!this.#find(node.base)) this.#all.push({ node, probed: false, busy: false, failed: false, times: [] });
    }
    this.#current = this.#all[0]!;
    this.#remembered = this.#all.find(({ node }) => node.region !== "" && node.region === hint?.region);
    if (!this.#remembered) return;
    this.#hint = hint;
    this.#steps.unshift(["hinted", 1]);
  }

  /** next returns the probes to start now, if any. */
  next(): Probe[] {
    const current = this.#current;
    while (this.#steps.length > 0 && !current.failed && this.#ready()) {
      if (this.#hint && this.#remembered && current.probed) {
        const holds = usable(this.#remembered) && Math.abs(shortest(this.#remembered) - this.#hint.rtt) <= noise;
        this.#hint = undefined;
        if (holds) {
          this.#steps = [...confirm]; // the hint is still valid, so only the confirming rounds remain
          continue;
        }
      }
      this.#round = this.#pick(this.#steps.shift()!);
      if (!current.probed && !this.#round.includes(current)) this.#round.unshift(current);
      for (const c of this.#round) c.probed = c.busy = true;
      if (this.#round.length > 0) return this.#round.map(({ node }) => ({ base: node.base, requests }));
    }
    return [];
  }

  /** observe records the times of the requests that were answered. Fewer times than requests mean that the node failed. */
  observe(probe: Probe, times: readonly number[]): void {
    const c = this.#find(probe.base);
    if (!c) return;
    c.busy = false;
    c.failed ||= times.length < probe.requests;
    c.times = [...c.times, ...times].sort((a, b) => a - b);
  }

  /** result returns the best node. It is the current one unless another is better by at least margin. */
  result(margin: number): Result {
    const current = this.#current;
    if (!usable(current)) return { node: current.node, rtt: 0, move: false, unsure: true };
    const first = this.#ranked()[0]!;
    const best = cost(current) - cost(first) < margin ? current : first;
    return { node: best.node, rtt: shortest(best), move: best !== current, unsure: noisy(current) || noisy(first) || this.#all.some((c) => c.failed) };
  }

  /**
   * ready reports whether the next round of probes can start. It normally waits for only a third of the previous
   * round's probes, because the nearest nodes answer first.
   */
  #ready(): boolean {
    const current = this.#current;
    const [best] = this.#ranked();
    if (!current.probed) return true;
    if (!best) return false;
    if (this.#hint) return !this.#remembered?.busy;
    // Each confirming round probes the current node and the best node, so their previous probes must have ended.
    if (this.#steps.length <= confirm.length && (current.busy || best.busy)) return false;
    // If the current node leads before the last round, wait for all probes. A nearer node may still be busy with a slow
    // first request.
    if (this.#steps.length === 1 && best === current) return !this.#all.some((c) => c.busy);
    return 3 * this.#round.filter((c) => !c.busy).length >= this.#round.length;
  }

  #pick([kind, n]: Step): Candidate[] {
    const current = this.#current;
    const ranked = this.#ranked();
    const left = this.#all.filter((c) => !c.probed && c !== current);
    switch (kind) {
      case "hinted":
        return [this.#remembered!];
      case "spread": {
        const known = this.#all.filter((c) => !left.includes(c));
        const gap = (c: Candidate) => Math.min(...known.map((k) => squaredDistance(c, k)));
        const before = known.length;
        while (known.length - before < n && left.length > 0) known.push(left.sort((a, b) => gap(b) - gap(a)).shift()!);
        return known.slice(before);
      }
      case "neighbours":
        return left.sort((a, b) => squaredDistance(a, ranked[0]!) - squaredDistance(b, ranked[0]!)).slice(0, n);
      case "leaders":
        return [current, ...ranked.filter((c) => c !== current && !c.busy).slice(0, n)];
    }
  }

  #ranked(): Candidate[] {
    return this.#all.filter(usable).sort((a, b) => cost(a) - cost(b));
  }

  #find(base: string): Candidate | undefined {
    return this.#all.find(({ node }) => node.base === base);
  }
}

const marginMin = 8;
const period = 30 * 60_000;
const retryMin = 15_000;
const settle = 3_000;
const gapMin = 10_000;
const avoidMin = 60_000;
const driftMin = 30;

/** Policy decides when a client searches, and keeps it from flapping between nodes. */
export class Policy {
  /** When the next search should start. */
  due = -Infinity;
  #searched = -Infinity;
  #rtt = 0;
  #retry = 0;
  #moves: number[] = [];
  readonly #avoided = new Map<string, { until: number; span: number }>();

  /** margin returns how much nearer a node must be to move there now. It doubles with each recent move. */
  margin(now: number): number {
    this.#moves = this.#moves.filter((at) => now - at < period);
    return marginMin * 2 ** this.#moves.length;
  }

  /** searched records the result of a search. If the result is another node, call it after the client has moved. */
  searched(now: number, { rtt, move, unsure }: Omit<Result, "node">): void {
    this.#searched = now;
    this.#rtt = rtt;
    if (move) this.#moves.push(now);
    this.#retry = unsure ? Math.min(Math.max(retryMin, 3 * this.#retry), period) : 0;
    this.due = Math.min(now + (this.#retry || period), ...[...this.#avoided.values()].map(({ until }) => until).filter((until) => until > now));
  }

  /**
   * measured records a round-trip time to the current node. If it differs greatly from the last search's result, the
   * network path has probably changed, so the next search is scheduled sooner.
   */
  measured(now: number, rtt: number): void {
    if (this.#rtt > 0 && Math.abs(rtt - this.#rtt) > Math.max(driftMin, this.#rtt / 2)) this.#soon(now);
  }

  /** networkChanged records that the client is on another network, where earlier moves and failures no longer count. */
  networkChanged(now: number): void {
    this.#moves = [];
    this.#retry = 0;
    this.#avoided.clear();
    this.#soon(now);
  }

  /** avoid records that a node failed, refused the client or redirected it. Searches skip that node for a while. */
  avoid(now: number, base: string): void {
    const span = Math.min(Math.max(avoidMin, 3 * (this.#avoided.get(base)?.span ?? 0)), period);
    this.#avoided.set(base, { until: now + span, span });
    this.#soon(now);
  }

  /** allows reports whether a search may consider a node. */
  allows(now: number, base: string): boolean {
    return now >= (this.#avoided.get(base)?.until ?? now);
  }

  #soon(now: number): void {
    this.due = Math.min(this.due, Math.max(now + settle, this.#searched + gapMin));
  }
}
