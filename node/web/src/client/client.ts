// The client for other people's pages: every node serves it as /client/v1.js, and releases have it as an npm package. It is made of what the page itself is made of,
// so it survives a node as the page does. What it exports is a promise: names may be added, none may go.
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
import type { Gone, Who } from "./room/session.ts";
import { usual } from "./room/settings.ts";

export { Problem };

/** How somebody comes into a room. Without any of it they listen unnamed, where the node allows that. */
export interface Options {
  /** token says who they are. A function is asked again when the node no longer takes the token. */
  token?: string | (() => string | Promise<string>);
  /** name makes them a guest of that name, where the node takes guests. */
  name?: string;
  /** pin uses only the node that the link names: no search for a nearer one, and no failover. It is meant for tests and probes. */
  pin?: boolean;
}

/** Person is somebody on stage. */
export interface Person {
  user: string;
  name: string;
  role: Role;
  muted: boolean;
  /** In step with the sound. */
  speaking: boolean;
}

/** RoomState is what a page needs to show a room. Each change makes a new one. */
export interface RoomState {
  /** "preview" until somebody listens. */
  phase: Phase;
  /** Why there is no such room, or none for this person. */
  gone: Gone | null;
  title: string;
  /** On stage, the host first. */
  people: readonly Person[];
  listeners: number;
  /** Of the last two seconds. */
  reactions: Partial<Record<Emoji, number>>;
  /** To speak, the first in line first. */
  asking: readonly { user: string; name: string; note: string }[];
  /** Of this person. */
  role: Role;
  /** Their microphone is shut, or there is none. */
  muted: boolean;
  /** The browser plays only after a tap, or the user paused playback, for example by unplugging headphones. Call listen() in a tap. */
  needsTap: boolean;
  /** WebRTC is not available, so the room plays as an HTTP stream, a few seconds behind. */
  delayed: boolean;
  /** The node in use and its region; null until they are known. */
  node: string | null;
  region: string | null;
  /** All that GET /v1/rooms/{room} says; null until it is known. */
  room: View | null;
}

/** RoomEvents are what on() listens to. */
export interface RoomEvents {
  /** Anything that is shown. */
  change: RoomState;
  /** One entry of the room's record, as GET /v1/rooms/{room}/events sends it. */
  event: Change;
  /** What a person would be told. */
  news: News;
  /** What failed without having been asked for. */
  error: Error;
}

/** Room is one person's time in one room. */
export interface Room {
  readonly id: string;
  /** api has everything else that can be done in the room: inviting, approving, muting, ending it, … */
  readonly api: RoomApi;
  readonly state: RoomState;
  /** on calls a function each time something happens, until the function that it answers is called. */
  on<Type extends keyof RoomEvents>(type: Type, listener: (value: RoomEvents[Type]) => void): () => void;
  /** listen plays the room. Call it in a tap or a click: browsers play nothing before. It resolves when the room is connected and rejects where that is refused. */
  listen(): Promise<void>;
  /** stop ends the sound; the room is still followed. */
  stop(): void;
  /** speak opens the microphone of somebody on stage, who is asked for it by the browser the first time. */
  speak(): Promise<void>;
  /** mute shuts the microphone at once. speak() opens it again. */
  mute(): Promise<void>;
  /** ask asks for a place on stage; note says what about. */
  ask(note?: string): Promise<void>;
  react(emoji: Emoji): Promise<void>;
  /** setVolume says how loud the room is here, 0 to 1. Phones leave that to their buttons. */
  setVolume(volume: number): void;
  /** close ends everything. */
  close(): void;
}

/** connect follows a room from its link, which needs no tap. Nothing is heard until listen() is called. */
export function connect(link: string | URL, options: Options = {}): Room {
  const { href, origin } = new URL(link, location.href);
  const { room, token, pin, invitation, key } = placeOf(href);
  if (room === null) throw new Said(`${href} is not a room's link: those have /r/ and the room's name.`);
  const route = new Route(origin, options.pin ?? pin);
  const api: Api = new Api({ base: () => route.base, own: origin, key: () => invitation || key, token: () => visitor.identity()?.token });
  const visitor = new Visitor(api, { ...(token === null ? {} : { token }), ...options });
  const opened = new OpenRoom({ room, api, route, settings: usual, who: visitor });
  opened.open();
  return opened;
}

/** Visitor is who comes into a room by what a page says of them. */
class Visitor implements Who {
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
