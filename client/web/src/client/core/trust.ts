import type { Routes } from "./calls.ts";
import type { Fetch } from "./api.ts";
import type { Schema } from "./schema.ts";

/** How long one core node may take to issue a room token. */
const exchangeMs = 3_000;
/** The shortest interval between two attempts to replace a room token. */
const pauseMs = 5_000;
/** How many core nodes the client remembers, besides its own. */
const coresMax = 32;

interface RoomToken {
  /** The user's tokens for which it stands: the one that was exchanged, and its renewal. */
  of: Array<string | undefined>;
  /** Empty if the mesh has no signing key. The user then cannot use edges. */
  token: string;
  /** When to replace it. */
  due: number;
  expires: number;
}

const originOf = (url: string): string => new URL(url).origin;

/** The requests below a room that a room token with the scope "media" allows: audio, feeds and urgent moderation. */
const mediaRoutes = [
  /^\w+ \/wh[ie]p(\/|$)/,
  /^(GET|HEAD) (\/(events|participants|captions|catch-up|playback|listen\.opus|rewind\.opus))?$/,
  /^(POST \/(reactions|playback|mute-all|requests\/[^/]+\/deny|participants\/[^/]+\/mute)|DELETE \/participants\/[^/]+(\/mute)?)$/,
  /^PUT \/(lock|raid|participants\/[^/]+\/silence)$/,
];

/** roomOf returns the room of a request that an edge may serve, or "" for any other request. */
function roomOf({ pathname, searchParams }: URL, method = "GET"): string {
  if (pathname.startsWith("/v1/edges")) return searchParams.get("room") ?? "";
  const [, room = "", route] = /^\/v1\/rooms\/([\w-]+)(.*)/.exec(pathname) ?? [];
  return !searchParams.has("recorded") && mediaRoutes.some((allowed) => allowed.test(`${method} ${route}`)) ? room : "";
}

/**
 * Trust keeps the user's token from edges. The token goes only to the node that the link names, and to the core nodes that
 * such a node lists. Any other node gets a room token for media, and the requests that this token does not allow go to a core node instead.
 */
export class Trust {
  readonly #own: string;
  readonly #renewed: (token: string, room: string) => void;
  readonly #fetch: Fetch;
  #cores: string[]; // origins, the most promising first
  readonly #asked = new Set<string>();
  readonly #tokens = new Map<string, RoomToken>(); // by room
  readonly #exchanges = new Map<string, Promise<Response | undefined>>();

  /** renewed receives a replacement for the user's token. */
  constructor(own: string, renewed: (token: string, room: string) => void, send: Fetch = (url, init) => fetch(url, init)) {
    this.#own = own;
    this.#renewed = renewed;
    this.#fetch = send;
    this.#cores = [own];
  }

  /**
   * learn remembers the core nodes in a list from the node at base, if that is trusted. If the list has an edge, it gets a
   * room token now, because no core node may be reachable later.
   */
  learn(base: string, nodes: ReadonlyArray<{ url: string; edge?: boolean }>, room: string, token: string | undefined): void {
    if (!this.#cores.includes(base)) return;
    this.#add([base, ...nodes.filter(({ edge }) => !edge).map(({ url }) => url)]);
    if (token && nodes.some(({ edge }) => edge)) void this.#refresh(room, token);
  }

  /** isCore reports whether a URL belongs to a known core node. */
  isCore(url: string): boolean {
    return this.#cores.some((core) => url.startsWith(`${core}/`));
  }

  /** forPlayer returns a URL that a player can open without showing its token to an edge, even after a redirect. */
  forPlayer(address: string): string {
    const url = new URL(address);
    const token = url.searchParams.get("token");
    const held = token && this.#held(roomOf(url), token)?.token;
    if (held) url.searchParams.set("token", held);
    return token && !held && !this.#cores.includes(url.origin) ? this.#cores[0] + url.pathname + url.search : url.href;
  }

  /** fetch is like the global function. While a room's event feed is open at an edge, it keeps the room token fresh. */
  readonly fetch: Fetch = async (address, init) => {
    const url = new URL(address);
    const trusted = () => this.#cores.includes(url.origin);
    const headers = new Headers(init?.headers);
    const token = headers.get("Authorization")?.slice("Bearer ".length) ?? url.searchParams.get("token");
    const room = roomOf(url, init?.method);
    if (trusted() || (!token && (room || url.pathname === "/v1/ping"))) return this.#fetch(address, init);
    if (token && !(room ? this.#held(room, token) : this.#asked.has(url.origin))) {
      const refusal = await this.#exchange(room, token, url.origin);
      if (refusal) return refusal.clone();
      if (trusted()) return this.#fetch(address, init);
    }
    const held = room && token && this.#held(room, token)?.token;
    if (!held) return this.#atCore(url.pathname + url.search, init);
    if (headers.has("Authorization")) headers.set("Authorization", `Bearer ${held}`);
    if (url.pathname.endsWith("/events") && init?.signal) this.#keepFresh(room, address, init.signal);
    const response = await this.#fetch(this.forPlayer(address), { ...init, headers });
    // A room token cannot ban a user from other rooms.
    return response.status === 403 && init?.method === "DELETE" && init.body ? this.#atCore(url.pathname, init) : response;
  };

  #held(room: string, token: string): RoomToken | undefined {
    const held = this.#tokens.get(room);
    return held?.of.includes(token) && Date.now() < held.expires ? held : undefined;
  }

  /** add moves core nodes to the front of the list. */
  #add(urls: string[]): void {
    this.#cores = [...new Set([...[...new Set([...urls.map(originOf), ...this.#cores])].slice(0, coresMax), this.#own])];
  }

  /** atCore sends a request to the first core node. If that is unreachable, the next request goes to another. */
  async #atCore(path: string, init?: RequestInit): Promise<Response> {
    const core = this.#cores[0];
    try {
      return await this.#fetch(core + path, init);
    } catch (error) {
      this.#add(this.#cores.filter((other) => other !== core));
      throw error;
    }
  }

  /** keepFresh replaces the room token in time, and presents each new one to the edge, which needs it to keep serving the user. */
  #keepFresh(room: string, feed: string, signal: AbortSignal): void {
    const held = this.#tokens.get(room);
    if (!held || signal.aborted) return;
    const stop = () => clearTimeout(timer);
    const refresh = async () => {
      signal.removeEventListener("abort", stop);
      await this.#refresh(room, this.#tokens.get(room)?.of.findLast(Boolean) ?? "");
      const fresh = this.#tokens.get(room)?.token;
      if (fresh !== held.token) this.#fetch(feed, { method: "HEAD", headers: { Authorization: `Bearer ${fresh}` }, signal }).catch(() => undefined);
      this.#keepFresh(room, feed, signal);
    };
    const timer = setTimeout(() => void refresh(), Math.max(pauseMs, held.due - Date.now()));
    signal.addEventListener("abort", stop);
  }

  /** refresh gets a room token unless the client has a fresh one. A failure has no effect, because the next request tries again. */
  async #refresh(room: string, token: string): Promise<void> {
    if (Date.now() >= (this.#held(room, token)?.due ?? 0)) await this.#exchange(room, token, "").catch(() => undefined);
  }

  /**
   * exchange asks for a room token, and whether node is a core node. Either may be "". It resolves to the response if the
   * user's token is refused. Concurrent calls share one request.
   */
  #exchange(room: string, token: string, node: string): Promise<Response | undefined> {
    const key = [room, token, node].join();
    const pending = this.#exchanges.get(key) ?? this.#askCores(room, token, node).finally(() => this.#exchanges.delete(key));
    this.#exchanges.set(key, pending);
    return pending;
  }

  async #askCores(room: string, token: string, node: string): Promise<Response | undefined> {
    const init = { method: "POST", headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" } };
    const body = JSON.stringify({ room, node, scope: "media" });
    for (const core of this.#cores) {
      const response = await this.#fetch(core + ("/v1/room-tokens" satisfies Routes["POST"]), { ...init, body, signal: AbortSignal.timeout(exchangeMs) }).catch(
        () => undefined,
      );
      if (response?.status === 401 || response?.status === 403) return response;
      if (!response?.ok) continue;
      const { cores, token: issued = "", expiresIn = 60, renewed } = (await response.json()) as Schema<"RoomTokenBody">;
      this.#add([...cores, core]);
      this.#asked.add(node);
      this.#tokens.set(room, { of: [token, renewed], token: issued, due: Date.now() + (expiresIn * 2_000) / 3, expires: Date.now() + expiresIn * 1_000 });
      if (renewed) this.#renewed(renewed, room);
      return undefined;
    }
    throw new TypeError("No core node has issued a room token."); // like a network error of fetch
  }
}
