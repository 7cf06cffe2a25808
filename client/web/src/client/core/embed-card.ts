// What the embedded player shows of its room, and the node that it uses (see src/embed.ts).
import type { Fetch } from "./api.ts";
import { Api } from "./api.ts";
import { placeOf } from "./place.ts";
import { Route } from "./route.ts";
import type { View } from "./view.ts";

/** Card is the part of the player that changes with the room (node/webserver/embedding). state is "" if the room is unavailable. */
export interface Card {
  state: "" | "scheduled" | "live" | "ended";
  title: string;
  status: string;
  link: string;
  locked: boolean;
  playable: boolean;
  room: string; // it changes in the player of a host, a show or a series
}

/** How long a node may take to send the card, and how many nodes one attempt tries. */
const timeoutMs = 4_000;
const triesMax = 4;

/** CardSource fetches a player's card. It starts at the node in the player's URL, and moves to another core node when that one fails. */
export class CardSource {
  /** api calls the current node. */
  readonly api: Api;
  readonly #route: Route;
  readonly #path: string;
  readonly #search: string;
  readonly #fetch: Fetch;
  #learnedAt = ""; // the node that last listed the others

  constructor(href: string, send: Fetch = (url, init) => fetch(url, init)) {
    const { origin, pathname, search } = new URL(href); // in a sandbox, location.origin is "null"
    const { pin, invitation, token } = placeOf(href);
    this.#route = new Route(origin, pin);
    this.#path = pathname;
    this.#search = search;
    this.#fetch = send;
    this.api = new Api({ base: () => this.base, key: () => invitation, token: () => token ?? undefined, fetch: send });
  }

  get base(): string {
    return this.#route.base;
  }

  /** learn asks the current node for the others, unless it has already answered. Edges are left out, because the URL may have a token. */
  async learn(room: string): Promise<void> {
    const { base } = this;
    if (base === this.#learnedAt) return;
    const nodes = await this.api.edges(room).catch(() => null);
    if (!nodes) return;
    this.#learnedAt = base;
    this.#route.learn([...nodes.filter(({ edge }) => !edge).map(({ url }) => url), this.#route.own]);
  }

  /** card returns the current card, or undefined if no node has sent it. pinned selects that room instead of the current one of its series. */
  async card(pinned?: string): Promise<Card | undefined> {
    const query = new URLSearchParams(this.#search);
    query.delete("live");
    query.append("t", "0");
    const target = pinned ? `/embed/${pinned}?${query}` : this.#path + this.#search;
    for (let tries = Math.min(triesMax, 1 + this.#route.others.length); tries > 0; tries--) {
      const { base } = this;
      try {
        const response = await this.#fetch(base + target, { headers: { Accept: "application/json" }, signal: AbortSignal.timeout(timeoutMs) });
        if (response.status === 429) return undefined;
        if (response.status < 500) return (await response.json()) as Card;
      } catch {
        // The node is unreachable, or a proxy has responded in its place.
      }
      this.#route.failed(base, true);
    }
    return undefined;
  }
}

/** withCachedHost updates a card from a CDN's view of the room. It drops the counts that follow the host's name, because only a node can word them. */
export function withCachedHost(card: Card, { title, host, participants }: View): Card {
  return { ...card, title, status: card.status.replace(/\u2068.*/s, () => `\u2068${participants[host]?.name ?? ""}\u2069`) };
}

export const localTime = (time: string): string => new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });

/** inLocalTime converts the time in a card's status, which the node writes in UTC. */
export const inLocalTime = (status: string): string =>
  status.replace(/(\d{4}-\d\d-\d\d) (\d\d:\d\d) UTC/, (_, day: string, time: string) => localTime(`${day}T${time}Z`));
