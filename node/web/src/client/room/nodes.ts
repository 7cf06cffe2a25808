import type { Api, Edge } from "../core/api.ts";
import type { Route } from "../core/route.ts";
import type { Candidate } from "../core/vigil.ts";

/**
 * How often the nodes are listed anew, and the likeliest asked for a sign of life, while the room is heard: a node keeps a connection
 * open for a minute, so the next one that is needed has one. Each page adds up to a third of its own.
 */
const readyMs = 36_000;
/** How many of them are kept within reach. */
const readyMax = 2;
const pingMs = 3_000;

/** Nodes is what a page knows of the nodes that serve its room. */
export class Nodes {
  readonly #api: Api;
  readonly #room: string;
  readonly #route: Route;
  readonly #known = new Map<string, Edge>(); // by origin
  #ready: ReturnType<typeof setInterval> | undefined;

  constructor(api: Api, room: string, route: Route) {
    this.#api = api;
    this.#room = room;
    this.#route = route;
  }

  /** list fetches the nodes to fail over to. If that fails, the known ones stay. */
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

  /** candidates are all that could serve, the present one among them. */
  candidates(): Candidate[] {
    return [this.#route.base, ...this.#route.others].map((base) => ({ base, region: this.#known.get(base)?.region ?? "" }));
  }

  /** at returns the node at an origin, if it is known. */
  at(base: string): Edge | undefined {
    return this.#known.get(base);
  }

  /** stayReady keeps what is known new, and the likeliest within reach, until stop. */
  stayReady(): void {
    this.#ready ??= setInterval(() => void this.#refresh(), readyMs * (1 + Math.random() / 3));
  }

  stop(): void {
    clearInterval(this.#ready);
    this.#ready = undefined;
  }

  async #refresh(): Promise<void> {
    await this.list();
    await Promise.allSettled(this.#route.others.slice(0, readyMax).map((base) => this.#api.ping(base, AbortSignal.timeout(pingMs))));
  }
}
