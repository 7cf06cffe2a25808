import type { Api, Edge } from "../core/api.ts";
import type { Route } from "../core/route.ts";
import type { Candidate } from "../core/liveness.ts";

/**
 * How often the client refreshes the node list and pings the best failover candidates during playback. Nodes close idle
 * connections after a minute, so the pings keep a connection to each candidate open for a failover. Each client
 * lengthens the interval by a random amount of up to a third.
 */
const refreshMs = 36_000;
/** While the client knows no other node, it refreshes the list after this delay, which doubles up to refreshMs. */
const discoverMs = 1_000;
/** How many failover candidates the client keeps an HTTP connection to. */
const warmMax = 2;
const pingMs = 3_000;

/** Nodes tracks the nodes that can serve a room. */
export class Nodes {
  readonly #api: Api;
  readonly #room: string;
  readonly #route: Route;
  readonly #known = new Map<string, Edge>(); // by origin
  #timer: ReturnType<typeof setInterval> | undefined;
  #discovery: ReturnType<typeof setTimeout> | undefined;

  constructor(api: Api, room: string, route: Route) {
    this.#api = api;
    this.#room = room;
    this.#route = route;
  }

  /** list fetches the nodes to fail over to. If the request fails, the known nodes are kept. */
  async list(): Promise<void> {
    const edges = await this.#api.edges(this.#room).catch(() => undefined);
    if (!edges) return;
    this.note(edges);
    this.#route.learn(edges.map((edge) => edge.url));
  }

  /** note remembers the names and regions of nodes. */
  note(edges: readonly Edge[]): void {
    for (const edge of edges) this.#known.set(new URL(edge.url).origin, edge);
  }

  /** candidates returns all nodes that could serve the room, including the current one. */
  candidates(): Candidate[] {
    return [this.#route.base, ...this.#route.others].map((base) => ({ base, region: this.#known.get(base)?.region ?? "" }));
  }

  /** at returns the node at an origin, if it is known. */
  at(base: string): Edge | undefined {
    return this.#known.get(base);
  }

  /** keepWarm periodically refreshes the list and pings the best candidates until stop is called. */
  keepWarm(): void {
    if (this.#timer !== undefined) return;
    const jitter = 1 + Math.random() / 3;
    this.#timer = setInterval(() => void this.#refresh(), refreshMs * jitter);
    if (!this.#route.pinned) this.#discover(discoverMs * jitter);
  }

  stop(): void {
    clearInterval(this.#timer);
    clearTimeout(this.#discovery);
    this.#timer = undefined;
  }

  /** discover refreshes the list with exponential backoff until it has another node. A node that has just started may list none. */
  #discover(delay: number): void {
    if (delay >= refreshMs) return;
    this.#discovery = setTimeout(() => {
      if (this.#route.others.length > 0) return;
      void this.#refresh();
      this.#discover(delay * 2);
    }, delay);
  }

  async #refresh(): Promise<void> {
    await this.list();
    await Promise.allSettled(this.#route.others.slice(0, warmMax).map((base) => this.#api.ping(base, AbortSignal.timeout(pingMs))));
  }
}
