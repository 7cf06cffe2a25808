import type { MoveReason } from "../core/route.ts";
import { onStage } from "../core/view.ts";
import type { Player } from "../media/player.ts";
import type { Finder } from "./finder.ts";
import { Guard } from "./guard.ts";
import { Nodes } from "./nodes.ts";
import type { Publisher } from "./publisher.ts";
import type { Reconnector } from "./reconnector.ts";
import type { SessionContext, SessionOptions } from "./session-state.ts";

/** How long the client waits for a nearer node to confirm that it can serve the room. */
const servesMs = 3_000;
/** How long a speaker waits for one of the suggested nodes to respond. */
const suggestedMs = 10_000;

/** The connections that a Router moves between nodes. */
interface Connections {
  feed: Reconnector;
  player: Player;
  publisher: Publisher;
}

/**
 * Router keeps a session's feed, player and microphone on the same node. It moves them when that node fails, when it
 * redirects the client, or when a nearer node is found.
 */
export class Router {
  readonly #session: SessionContext;
  readonly #options: SessionOptions;
  readonly #feed: Reconnector;
  readonly #player: Player;
  readonly #publisher: Publisher;
  readonly #nodes: Nodes;
  readonly #guard: Guard;
  #finder: Finder | undefined; // loaded on demand
  #finding = false;
  #base = ""; // the node that the player and the microphone were last sent to

  constructor(session: SessionContext, options: SessionOptions, connections: Connections) {
    const { api, room, route } = options;
    this.#session = session;
    this.#options = options;
    this.#feed = connections.feed;
    this.#player = connections.player;
    this.#publisher = connections.publisher;
    this.#nodes = new Nodes(api, room, route);
    this.#guard = new Guard({
      received: () => this.#player.received(),
      base: () => this.#player.base,
      candidates: () => this.#nodes.candidates(),
      ask: (base, signal) => api.serves(base, room, signal),
      go: (base, signal) => {
        if (base === this.#player.base) this.#publisher.microphone?.move(); // the same node is back, so reconnect the microphone now
        return this.#player.escape(base, signal);
      },
      gone: (base) => {
        if (base !== this.#base) this.#finder?.avoid(this.#base);
        this.arrived(base, "failed");
      },
      alone: (silent) => this.#session.shown.set({ silent }),
      now: () => performance.now(),
    });
  }

  /** silentMs is for how long no packet has arrived. */
  get silentMs(): number {
    return this.#guard.silentMs;
  }

  /** playing is false before the user joins, and until a user who waits for the room to start has connected. */
  get #playing(): boolean {
    return this.#player.line.at !== "off";
  }

  /** open loads the node list and starts the search for the nearest node. */
  open(): void {
    this.#base = this.#options.route.base;
    void this.#loadNodes();
    void this.#startFinder();
  }

  /** startWatching monitors the current node during playback and keeps failover candidates ready. */
  startWatching(): void {
    if (this.#options.route.others.length === 0) void this.#loadNodes(); // the first request may have failed
    this.#guard.start();
    this.#nodes.keepWarm();
  }

  stopWatching(): void {
    this.#guard.stop();
    this.#nodes.stop();
  }

  /** connected records that the player has connected. If a full node has referred it to another, the feed follows. */
  connected(): void {
    const { base } = this.#options.route;
    if (base !== this.#base && base === this.#player.base) this.arrived(base, "sent");
    this.#clearRestart();
    this.#showNode();
    if (!this.#session.shown.value.delayed) return;
    // The HTTP stream has replaced the session that the guard was watching.
    this.#guard.stop();
    this.#guard.start();
  }

  /**
   * move switches to one of the nodes that the current node has suggested. Open connections are kept until their
   * replacements are established. A speaker moves only if one of the nodes responds, because an isolated node may suggest dead ones.
   */
  async move(bases: readonly string[]): Promise<void> {
    const { api, room, route } = this.#options;
    const from = route.base;
    if (!route.pinned && this.#session.shown.value.voice.at === "up") {
      const signal = AbortSignal.timeout(suggestedMs);
      const responds = await Promise.any(bases.map((base) => api.serves(base, room, signal).then(() => true))).catch(() => false);
      if (!responds || route.base !== from) return;
    }
    if (!route.move(bases)) return;
    this.#feed.replace();
    this.follow();
  }

  /**
   * leaving handles the message that a node sends when it shuts down. The message arrives long before the browser would
   * detect the lost connection, so the client can fail over at once. If there is no other node, the client waits for
   * this one to restart.
   */
  leaving(): void {
    if (!this.#playing || this.#session.waits) return;
    this.#session.shown.set({ restarts: this.#options.route.others.length === 0 });
    this.#guard.leaving();
  }

  /** follow moves the player and the microphone to the route's node after the feed has failed over or was redirected. */
  follow(): void {
    if (this.#base === this.#options.route.base) return;
    if (this.#guard.fleeing) return; // a failover is already in progress
    this.#finder?.avoid(this.#base);
    this.#base = this.#options.route.base;
    void this.#loadNodes();
    this.#player.move();
    this.#publisher.microphone?.move();
  }

  /** arrived moves the route, the feed and the microphone to the node that now supplies the audio. */
  arrived(base: string, reason: MoveReason): void {
    this.#clearRestart();
    // If the client is already assigned to this node, the microphone is reconnecting there and must not be moved again.
    const elsewhere = base !== this.#base;
    const { route } = this.#options;
    if (!route.move([base, ...route.others.filter((other) => other !== base && other !== this.#base)], reason)) route.succeeded(base);
    this.#base = base;
    if (elsewhere) void this.#loadNodes();
    this.#feed.replace();
    if (elsewhere) this.#publisher.microphone?.move();
  }

  stopFinder(): void {
    this.#finding = false;
    this.#finder?.stop();
  }

  /**
   * startFinder starts the search for the nearest node. It loads the finder's code on demand, because playback can
   * start without it.
   */
  async #startFinder(): Promise<void> {
    const { api, room, route } = this.#options;
    this.#finding = !route.pinned;
    const loaded = this.#finding && (await import("./finder.ts").catch(() => undefined));
    if (!loaded || !this.#finding) return;
    this.#finder ??= new loaded.Finder({
      api,
      room,
      route,
      listening: () => this.#playing,
      busy: () => this.#guard.fleeing || !["off", "up"].includes(this.#player.line.at),
      go: (base) => this.#approach(base),
      listed: (edges) => this.#nodes.note(edges),
    });
    this.#finder.start();
  }

  /** approach moves to a nearer node if it can serve the room. Otherwise nothing changes. */
  async #approach(base: string): Promise<boolean> {
    const { api, room, route } = this.#options;
    const from = route.base;
    try {
      const signal = AbortSignal.timeout(servesMs);
      if (onStage(this.#session.role) && this.#session.shown.value.view?.state === "live") await api.delivers(base, room, signal);
      else if (!this.#playing) await api.serves(base, room, signal);
      if (route.base !== from || (this.#playing && !(await this.#player.approach(base)))) return false;
    } catch {
      return false;
    }
    this.arrived(base, "nearer");
    return true;
  }

  /** clearRestart records that a node that announced its shutdown is available again. */
  #clearRestart(): void {
    this.#session.shown.set({ restarts: false });
  }

  /** loadNodes fetches the current node's neighbours, which are the failover candidates. */
  async #loadNodes(): Promise<void> {
    this.#showNode();
    await this.#nodes.list();
    this.#showNode();
  }

  /** showNode updates the name and region of the current node in the state. */
  #showNode(): void {
    const at = this.#nodes.at(this.#options.route.base);
    this.#session.shown.set({ node: at?.node ?? null, region: at?.region ?? null });
  }
}
