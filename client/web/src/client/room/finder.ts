// The search for the nearest node. It loads on demand, and the public client serves it as /client/v1-finder.js.
import type { Api, RegionEdge } from "../core/api.ts";
import type { Hint, MeshNode, Probe } from "../core/nearest.ts";
import { hintAgeMaxMs, noise, Policy, Search, timeoutMs } from "../core/nearest.ts";
import type { Route } from "../core/route.ts";
import { sleep } from "./sleep.ts";

/** How often the finder checks whether a search is due, and whether the client is idle again. */
const tickMs = 100;
/**
 * The longest time that probes are postponed while a media connection is being set up. The limit is needed because the
 * connection may never succeed at the current node, and the search could find a better one.
 */
const busyMaxMs = 2_000;
/** How often the round trip to the current node is measured between searches. */
const measureMs = 45_000;

/** The dependencies and callbacks of a Finder. */
export interface FinderOptions {
  api: Api;
  room: string;
  route: Route;
  /** Reports whether the user is listening. The first search always runs; later ones run only while this is true. */
  listening: () => boolean;
  /** Reports whether a connection is being set up. Probes wait for it, so that they do not delay audio. */
  busy: () => boolean;
  /**
   * Moves the client to a nearer node, and reports whether that succeeded. On failure, the client stays at its node.
   */
  go: (base: string) => Promise<boolean>;
  /** Receives the nodes that the mesh has listed. */
  listed: (edges: readonly RegionEdge[]) => void;
}

/** Finder keeps a client at its nearest node. It sends the probes that core/nearest.ts asks for, in the background. */
export class Finder {
  readonly #options: FinderOptions;
  readonly #policy = new Policy();
  #running: AbortController | undefined;
  #busySince: number | undefined;
  #networkType = connection()?.type;

  constructor(options: FinderOptions) {
    this.#options = options;
  }

  start(): void {
    if (this.#running) return;
    const { signal } = (this.#running = new AbortController());
    window.addEventListener("online", () => this.#policy.networkChanged(performance.now()), { signal });
    connection()?.addEventListener("change", () => this.#connectionChanged(), { signal });
    void this.#run(signal);
  }

  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
  }

  /** avoid keeps the client from returning for a while to a node that failed or redirected it. */
  avoid(base: string): void {
    this.#policy.avoid(performance.now(), base);
  }

  /**
   * connectionChanged ignores changes of the bandwidth estimate, which browsers also report. Only a new connection
   * type, such as Wi-Fi to cellular, counts as a network change.
   */
  #connectionChanged(): void {
    if (connection()?.type === this.#networkType) return;
    this.#networkType = connection()?.type;
    this.#policy.networkChanged(performance.now());
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { route, listening } = this.#options;
    let measured = performance.now();
    while (!signal.aborted) {
      const first = this.#policy.due === -Infinity;
      if (first || (listening() && performance.now() >= this.#policy.due)) {
        await this.#search(first, signal).catch(() => this.#policy.searched(performance.now(), { rtt: 0, move: false, unsure: true }));
        measured = performance.now();
      } else if (listening() && performance.now() - measured >= measureMs) {
        const times = await this.#time({ base: route.base, requests: 3 }, signal);
        measured = performance.now();
        if (times.length > 0) this.#policy.measured(measured, Math.min(...times));
      }
      await sleep(10 * tickMs, signal);
    }
  }

  /** search runs one search and moves the client if it finds a nearer node. It rejects if it could not finish. */
  async #search(first: boolean, signal: AbortSignal): Promise<void> {
    const { route, go } = this.#options;
    const policy = this.#policy;
    await this.#idle(signal);
    const base = route.base;
    const { self, edges } = await this.#list();
    const nodes = edges.map(nodeOf).filter((node) => policy.allows(performance.now(), node.base));
    // Under the mesh's public name, each request may reach another node, so the client moves to a node's own name even if none is nearer.
    const own = self.shared && policy.allows(performance.now(), nodeOf(self).base) ? nodeOf(self).base : base;
    const search = new Search({ ...nodeOf(self), base: own }, nodes, first ? loadHint(route.own) : undefined);
    const running = new Set<Promise<unknown>>();
    for (;;) {
      await this.#idle(signal);
      for (const probe of search.next()) {
        const done: Promise<unknown> = this.#time(probe, signal).then((times) => (search.observe(probe, times), running.delete(done)));
        running.add(done);
      }
      if (running.size === 0) break;
      await Promise.race(running);
    }
    if (route.base !== base) return; // the client changed nodes during the search, so a new search is due
    const result = search.result(policy.margin(performance.now()));
    if (result.node.base !== base && !(await go(result.node.base))) {
      policy.searched(performance.now(), { rtt: 0, move: false, unsure: false });
      this.avoid(result.node.base);
      return;
    }
    policy.searched(performance.now(), result);
    if (!result.unsure && nodes.length === edges.length) saveHint(route.own, { region: result.node.region, rtt: result.rtt });
  }

  async #list(): Promise<{ self: RegionEdge; edges: RegionEdge[] }> {
    const { api, room, listed } = this.#options;
    const list = await api.regionEdges(room);
    listed(list.edges);
    return list;
  }

  async #idle(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.#options.busy() && performance.now() - (this.#busySince ??= performance.now()) < busyMaxMs) await sleep(tickMs, signal);
    if (!this.#options.busy()) this.#busySince = undefined;
    signal.throwIfAborted();
  }

  /** time returns the times of a probe's requests, up to the first that fails. */
  async #time({ base, requests }: Probe, signal: AbortSignal): Promise<number[]> {
    const times: number[] = [];
    try {
      while (times.length < requests && !signal.aborted) {
        const start = performance.now();
        await this.#options.api.ping(base, AbortSignal.timeout(timeoutMs));
        times.push(performance.now() - start);
      }
    } catch {
      // the missing times tell the search that the node failed
    }
    return times;
  }
}

function nodeOf({ url, region, load = 0, position = [] }: RegionEdge): MeshNode {
  return { base: new URL(url).origin, region, load, position };
}

function connection(): (EventTarget & { type?: string }) | undefined {
  return (globalThis.navigator as { connection?: EventTarget } | undefined)?.connection;
}

/**
 * hintKey returns the storage key of a mesh's hint. A hint names a region and not an address, so the client contacts
 * only nodes that the mesh currently lists.
 */
const hintKey = (mesh: string): string => `rotunda.nearest ${mesh}`;

function loadHint(mesh: string): Hint | undefined {
  try {
    const { region, rtt, at } = JSON.parse(localStorage.getItem(hintKey(mesh)) ?? "{}") as Record<string, unknown>;
    return typeof region === "string" && typeof rtt === "number" && typeof at === "number" && Math.abs(Date.now() - at) < hintAgeMaxMs
      ? { region, rtt }
      : undefined;
  } catch {
    return undefined; // a sandboxed frame has no storage
  }
}

/**
 * saveHint stores a hint. If the new hint only confirms the stored one, the old timestamp is kept. The hint therefore
 * still expires after a day, and the full search that follows can find new regions.
 */
function saveHint(mesh: string, hint: Hint): void {
  try {
    const known = loadHint(mesh);
    if (known?.region !== hint.region || Math.abs(known.rtt - hint.rtt) > noise)
      localStorage.setItem(hintKey(mesh), JSON.stringify({ ...hint, at: Date.now() }));
  } catch {
    // without storage, the next visit runs a full search
  }
}
