import type { Listing, Summary } from "../core/api.ts";
import type { Page } from "../core/listing.ts";
import { pagesWith, replaced, roomsOf } from "../core/listing.ts";
import type { PageApi } from "../core/page-api.ts";
import { Store } from "../core/store.ts";

/** The page size of a listing, and the smaller one for previews such as "Just ended". */
const pageSize = 30;
const previewSize = 6;
/** How many lists are cached for back navigation. */
const listsMax = 12;
/** The maximum number of hosts in one listing. */
const hostsMax = 100;

/** Tab is one of the lobby's views. */
export type Tab = "discover" | "following" | "replays" | "mine";

/** ListState is the displayed state of one list. */
export interface ListState {
  rooms: readonly Summary[] | null; // null until the first response
  total: number;
  more: boolean; // there are further pages
  failed: boolean; // the last request failed
}

/** RoomList is one list of rooms, loaded as far as the user has scrolled. */
export class RoomList {
  readonly state = new Store<ListState>({ rooms: null, total: 0, more: false, failed: false });
  readonly #fetchPage: (cursor: string, tag: string) => Promise<Page | null>;
  #pages: Page[] = [];
  #pending: Promise<void> | undefined; // the request in flight

  constructor(fetchPage: (cursor: string, tag: string) => Promise<Page | null>) {
    this.#fetchPage = fetchPage;
  }

  /**
   * refresh reloads the pages that contain these rooms, or the first page if none does. Requests are conditional, so
   * unchanged pages are not sent again.
   */
  async refresh(rooms: ReadonlySet<string> = new Set()): Promise<void> {
    if (this.#pending) return this.#pending;
    const [first, last] = pagesWith(this.#pages, rooms);
    await this.#load(first, last);
  }

  /** loadMore loads the next page. */
  async loadMore(): Promise<void> {
    await this.#pending;
    if (!this.#pending && this.state.value.more) await this.#load(this.#pages.length, this.#pages.length);
  }

  #load(first: number, last: number): Promise<void> {
    this.#pending = this.#fetch(first, last).finally(() => (this.#pending = undefined));
    return this.#pending;
  }

  async #fetch(first: number, last: number): Promise<void> {
    try {
      for (let i = first; i <= last && (i === 0 || this.#pages[i - 1]?.next); i++) {
        const page = await this.#fetchPage(this.#pages[i - 1]?.next ?? "", this.#pages[i]?.tag ?? "");
        if (page) this.#pages = replaced(this.#pages, i, page);
      }
      const newest = this.#pages[first] ?? this.#pages.at(-1);
      this.state.set({ rooms: roomsOf(this.#pages), total: newest?.total ?? 0, more: this.#pages.at(-1)?.next !== "", failed: false });
    } catch {
      this.state.set({ failed: true });
    }
  }
}

/** Lobby keeps the user's search, lists and scroll position, so that they are restored on return from a room. */
export class Lobby {
  readonly wanted = new Store<{ tab: Tab; tag: string; search: string }>({ tab: "discover", tag: "", search: "" });
  scrolled = 0;
  readonly #api: PageApi;
  readonly #lists = new Map<string, RoomList>();

  constructor(api: PageApi) {
    this.#api = api;
  }

  /**
   * list returns the list of rooms in a state that match the current search. languages are the user's preferred
   * languages.
   */
  list(state: "live" | "scheduled", languages: readonly string[]): RoomList {
    return this.#cached(state === "live" ? { state, languages } : { state });
  }

  /** ended returns the latest ended rooms that have a public replay, or those that have none. */
  ended(replay: boolean, limit = previewSize): RoomList {
    return this.#cached({ state: "ended", filter: { replay: String(replay) }, limit });
  }

  /** replays returns all public replays. */
  replays(): RoomList {
    return this.ended(true, pageSize);
  }

  /** following returns the rooms and replays of the last hostsMax of the users, and the live rooms where they speak. There must be at least one. */
  following(hosts: readonly string[]): RoomList {
    return this.#cached({ filter: { order: "agenda", onStage: true, host: hosts.slice(-hostsMax) } });
  }

  /** mine returns the rooms of the current user. Each user has a separate cached list. */
  mine(user: string): RoomList {
    return this.#cached({ filter: { order: "agenda", mine: true } }, user);
  }

  #cached(selection: Listing, user = ""): RoomList {
    const { tag, search } = this.wanted.value;
    const listing: Listing = { tag, search, limit: pageSize, ...selection };
    const key = JSON.stringify([listing, user]);
    const list = this.#lists.get(key) ?? new RoomList((cursor, known) => this.#api.rooms({ ...listing, cursor, known }));
    this.#lists.delete(key);
    this.#lists.set(key, list);
    for (const old of [...this.#lists.keys()].slice(0, -listsMax)) this.#lists.delete(old);
    return list;
  }
}

/** lobbyOf returns the page's lobby, and creates it on first use. */
export function lobbyOf(page: { readonly api: PageApi; lobby: Lobby | undefined }): Lobby {
  return (page.lobby ??= new Lobby(page.api));
}
