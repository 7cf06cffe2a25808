// The public client for third-party pages. Every node serves it as /client/v1.js, and releases include it as an npm
// package. It shares its code with our own page, so it fails over in the same way. Its exports are a stable API: names
// may be added but never removed.
import type { Identity } from "./core/api.ts";
import { Api, claimsOf } from "./core/api.ts";
import type { Phase } from "./core/line.ts";
import type { News } from "./core/news.ts";
import { placeOf } from "./core/place.ts";
import type { Emoji } from "./core/presence.ts";
import { Problem, Said } from "./core/problem.ts";
import type { RoomApi } from "./core/room-api.ts";
import { Route } from "./core/route.ts";
import type { Change, Role, View } from "./core/view.ts";
import { OpenRoom } from "./room/open-room.ts";
import type { Gone, Auth } from "./room/session-state.ts";
import { usual } from "./room/settings.ts";

export { Problem };

/**
 * Options says how the user joins a room. Without a token or a name, the user listens anonymously if the node allows
 * it.
 */
export interface Options {
  /** token identifies the user. If it is a function, it is called again when the node rejects the token. */
  token?: string | (() => string | Promise<string>);
  /** name joins as a guest with this name, if the node accepts guests. */
  name?: string;
  /**
   * pin keeps the client on the node that the link names. The client then neither searches for a nearer node nor fails
   * over. It is meant for tests and probes.
   */
  pin?: boolean;
  /** saveData receives the room at about a third of the usual bitrate, in lower quality. See also Room.setSaveData. */
  saveData?: boolean;
}

/** Person is a participant on stage. */
export interface Person {
  user: string;
  name: string;
  role: Role;
  muted: boolean;
  /** Whether the person is audible now, synchronized with playback. */
  speaking: boolean;
  /** Whether the connection that carries the person's microphone is poor. */
  poorConnection: boolean;
}

/** RoomState holds what a page needs to show a room. Every change creates a new object. */
export interface RoomState {
  /** The connection phase. It is "preview" until listen() is called. */
  phase: Phase;
  /** Why the room is unavailable to this user, or null if it is available. */
  gone: Gone | null;
  title: string;
  /** The participants on stage, host first. */
  people: readonly Person[];
  listeners: number;
  /** Reaction counts for the last two seconds. */
  reactions: Partial<Record<Emoji, number>>;
  /** Pending requests to speak, in queue order. */
  asking: readonly { user: string; name: string; note: string }[];
  /** The user's own role. */
  role: Role;
  /** Whether the user's microphone is muted or absent. */
  muted: boolean;
  /**
   * Whether playback is waiting for a tap, because the browser blocks autoplay or the user paused playback, for example
   * by unplugging headphones. To resume, call listen() from a tap or click handler.
   */
  needsTap: boolean;
  /** WebRTC is not available, so the room plays as an HTTP stream, a few seconds behind. */
  delayed: boolean;
  /** The node in use and its region; null until they are known. */
  node: string | null;
  region: string | null;
  /** The full response of GET /v1/rooms/{room}, or null until it has loaded. */
  room: View | null;
}

/** RoomEvents maps each event type of on() to its payload. */
export interface RoomEvents {
  /** The room's state has changed. */
  change: RoomState;
  /** One entry of the room's event log, as sent by GET /v1/rooms/{room}/events. */
  event: Change;
  /** A notification to show to the user. */
  news: News;
  /** A background operation has failed. */
  error: Error;
}

/** Room is one user's session in one room. */
export interface Room {
  readonly id: string;
  /** api provides the remaining room operations, such as inviting, approving, muting and ending the room. */
  readonly api: RoomApi;
  readonly state: RoomState;
  /** on adds an event listener and returns a function that removes it. */
  on<Type extends keyof RoomEvents>(type: Type, listener: (value: RoomEvents[Type]) => void): () => void;
  /**
   * listen starts playback. Call it from a tap or click handler, because browsers block autoplay. It resolves when the
   * room is connected and rejects if the node refuses.
   */
  listen(): Promise<void>;
  /** stop stops playback. State updates continue. */
  stop(): void;
  /** speak unmutes the microphone. The user must be on stage. The first call triggers the browser's permission prompt. */
  speak(): Promise<void>;
  /** mute mutes the microphone immediately. Call speak() to unmute. */
  mute(): Promise<void>;
  /** ask requests to speak. The optional note tells the host the topic. */
  ask(note?: string): Promise<void>;
  react(emoji: Emoji): Promise<void>;
  /** setVolume sets the playback volume, from 0 to 1. Phones may ignore it in favour of their volume buttons. */
  setVolume(volume: number): void;
  /** setSaveData changes the saveData option, also during playback. */
  setSaveData(saveData: boolean): void;
  /** close closes all connections. */
  close(): void;
}

/** connect subscribes to the room at a link. It needs no user gesture. No audio plays until listen() is called. */
export function connect(link: string | URL, options: Options = {}): Room {
  const { href, origin } = new URL(link, location.href);
  const { room, token, pin, invitation, key } = placeOf(href);
  if (room === null) throw new Said(`${href} is not a room's link: those have /r/ and the room's name.`);
  const route = new Route(origin, options.pin ?? pin);
  const api: Api = new Api({ base: () => route.base, own: origin, key: () => invitation || key, token: () => visitor.identity()?.token });
  const visitor = new Visitor(api, { ...(token === null ? {} : { token }), ...options });
  const opened = new OpenRoom({ room, api, route, settings: { ...usual, saveData: options.saveData === true }, auth: visitor });
  opened.open();
  return opened;
}

/** Visitor provides the user's identity from the options passed to connect. */
class Visitor implements Auth {
  readonly #api: Api;
  readonly #options: Options;
  #identity: Identity | undefined;

  constructor(api: Api, options: Options) {
    this.#api = api;
    this.#options = options;
    if (typeof options.token === "string") this.#identity = identityOf(options.token);
  }

  identity(): Identity | undefined {
    return this.#identity;
  }

  async identify(): Promise<void> {
    const { token, name } = this.#options;
    if (this.#identity) return;
    if (token !== undefined) this.#identity = identityOf(typeof token === "function" ? await token() : token);
    else if (name !== undefined) this.#identity = await this.#api.guest(name);
  }

  async renew(): Promise<boolean> {
    if (typeof this.#options.token === "string") return false;
    this.#identity = undefined;
    await this.identify();
    return this.#identity !== undefined;
  }

  renewed(token: string): void {
    this.#identity = identityOf(token);
  }
}

function identityOf(token: string): Identity {
  const { user, name } = claimsOf(token);
  if (user === "") throw new Said("The token does not say who it is for. Tokens are described in docs/reference/tokens.md.");
  return { user, name: name || user, token };
}
