import type { Call, Routes, Segment } from "./calls.ts";
import { query, segment } from "./calls.ts";
import { Clock } from "./clock.ts";
import { isPrivate } from "./place.ts";
import { RoomApi } from "./room-api.ts";
import { Problem, readProblem } from "./problem.ts";
import type { AudiencePolicy } from "./questions.ts";
import type { Relay } from "./relays.ts";
import { relaysOf } from "./relays.ts";
import type { Schema } from "./schema.ts";
import type { Trust } from "./trust.ts";
import type { Asking, AudioQuality, Repeat, View, Visibility } from "./view.ts";
import { asView } from "./view.ts";
import { Writes } from "./writes.ts";
import { anySignal } from "./signals.ts";

/** A room as the lobby lists it. */
export type Summary = Pick<Schema<"RoomSummary">, "id" | "state" | "title" | "host"> & Partial<Schema<"RoomSummary">>;

/** What a list of rooms is to have. Languages put live rooms into the order that suits somebody who speaks these. */
export interface Listing {
  state?: "live" | "scheduled" | "ended";
  filter?: { order?: "agenda"; host?: readonly string[]; onStage?: boolean; mine?: boolean; replay?: string };
  tag?: string;
  search?: string;
  languages?: readonly string[];
  limit?: number;
  cursor?: string; // "": the first page
  known?: string; // the tag of the page as it is known; "": it is not
}

/**
 * OfferFlag is an option of a listener's session. "wait" connects before the room starts, and "hold" before the user joins or speaks.
 * "sent-on" asks a full node for a position in its line instead of a referral to another node. "overflow" accepts a CDN instead of the line.
 */
export type OfferFlag = "wait" | "hold" | "sent-on" | "overflow";

/** A media session as the node has answered for it. */
export interface Offered {
  answer: string; // SDP
  session: string | null; // its URL
  name: string | null; // what a microphone sends as replaces when it reconnects
  relays: Relay[];
}

/** A person and the token that proves it. */
export interface Identity {
  user: string;
  name: string;
  token: string;
}

/** How people come in: by giving a name, by signing in, or either. */
export type Door = Schema<"DoorBody">;

/** A person as everybody may know them. */
export type Profile = Schema<"Person">;

/** A report as its sender sees it. */
export interface OwnReport {
  id: string;
  open: boolean;
  answer?: string;
}

/** What somebody may change of their own profile; "hidden" leaves them off the list of listeners. */
export type OwnProfile = Schema<"MeBody">;

/** What a room is made of, or changed to. */
export interface RoomDetails {
  titleScope?: "room" | "chapter"; // only for a change
  title?: string;
  description?: string;
  rules?: string;
  mode?: string;
  tags?: string[];
  language?: string;
  startsAt?: string;
  repeat?: Pick<Repeat, "rule" | "timeZone">; // only for a new room
  show?: string; // only for a new room
  askers?: string[];
  policy?: { requests?: Asking; turnSeconds?: number; quality?: AudioQuality; loudnessCeiling?: "on" | "off" } & AudiencePolicy;
  regions?: string[];
  visibility?: Visibility; // only for a new room
  admission?: Omit<AdmissionEdit, "visibility">; // only for a new private room
}

/** A change of who can find and enter a room. An empty key revokes the invitation link. */
export interface AdmissionEdit {
  visibility?: Visibility;
  signedIn?: boolean;
  members?: string[];
  key?: string;
}

/** A node that can be tried for a room. */
export type Edge = Omit<Schema<"EdgeEntry">, "listeners">;

/** A node that stands for its region in the search for the nearest one. */
export type RegionEdge = Schema<"RegionEdge">;

/** A region that a room may be kept in. */
export type Region = Schema<"RegionEntry">;

export type Fetch = (input: string, init?: RequestInit) => Promise<Response>;

/** Longest wait for an answer. Nothing behind these calls takes that long unless something is broken. */
export const timeoutMs = 10_000;
/** The same for why a session has ended: whoever speaks waits for it before connecting again. */
const endedMs = 1_000;

/**
 * Api speaks to the nodes' /v1. The base is asked for before every call, because it changes when a node dies; the token may
 * be absent, which is enough to look. A refusal rejects with Problem, a dead node with whatever fetch says.
 */
export class Api {
  readonly #base: () => string;
  readonly #key: ((room: string) => string) | undefined;
  readonly #own: string | undefined;
  readonly #token: () => string | undefined;
  readonly #fetch: Fetch;
  /** clock estimates the time on the node. */
  readonly clock: Clock;
  /** gate holds requests during an outage. */
  gate: { wait(url: string, signal?: AbortSignal | null): Promise<void> } | undefined;
  /** detour may answer a request in place of a node, or change it. See Overflow. */
  detour: ((url: string, init: RequestInit) => Promise<Response | undefined>) | undefined;
  readonly #writes: Writes;
  readonly #trust: Trust | undefined;

  /**
   * own is the node that served the page. Only it gets the page's cookies. key returns the invitation key for a private
   * room, or "". Instances that share writes read each other's writes. trust is needed if base can be an edge, and
   * fetch must then send its requests with trust.fetch.
   */
  constructor(options: { base: () => string; own?: string; key?: (room: string) => string; token: () => string | undefined; fetch?: Fetch; clock?: Clock; writes?: Writes; trust?: Trust }) {
    this.#base = options.base;
    this.#own = options.own;
    this.#key = options.key;
    this.#token = options.token;
    this.clock = options.clock ?? new Clock();
    this.#writes = options.writes ?? new Writes();
    this.#trust = options.trust;
    const send = options.fetch ?? options.trust?.fetch;
    this.#fetch = async (input, init = {}) => {
      if (this.gate) await this.gate.wait(input, init.signal);
      return (this.detour && (await this.detour(input, init))) ?? (send ?? fetch)(input, init);
    };
  }

  async guest(name: string): Promise<Identity> {
    const body = await this.#withCookies<Partial<Identity> & { token: string }>("/v1/guests", { name });
    const claims = claimsOf(body.token);
    return { user: body.user ?? claims.user, name: body.name ?? (claims.name || name), token: body.token };
  }

  /** door answers how people come in. */
  door(): Promise<Door> {
    return this.request("GET", "/v1/door");
  }

  /** signedIn answers who has just come back from signing in, once. */
  async signedIn(): Promise<Identity> {
    const { user, name, token } = await this.#withCookies<Identity>("/v1/sign-in/token");
    return { user, name, token };
  }

  /** of is everything that can be done in one room. observe is called as each request starts. */
  of(room: string, observe?: (method: string, path: string, done: Promise<unknown>) => void): RoomApi {
    return new RoomApi((method, path, ...rest) => {
      const done = this.#call(method, roomPath(room) + path, ...rest);
      observe?.(method, path, done);
      return done;
    });
  }

  /** trusts reports whether a response comes from a core node. */
  trusts(response: Response): boolean {
    return this.#trust?.isCore(response.url) ?? true;
  }

  async room(room: string): Promise<View> {
    return asView(await this.request("GET", roomPath(room)));
  }

  async edges(room: string): Promise<Edge[]> {
    return (await this.#nodes<{ edges?: Edge[] | null }>("", room)).edges ?? [];
  }

  /** regionEdges lists one node for each region that may serve the room, and the node that answers. */
  regionEdges(room: string): Promise<{ self: RegionEdge; edges: RegionEdge[] }> {
    return this.#nodes("/regions", room);
  }

  async #nodes<T extends { edges?: Edge[] | null }>(list: "" | "/regions", room: string): Promise<T> {
    const base = this.#base();
    const body = await this.request<T>("GET", `/v1/edges${list}${query({ room })}`);
    this.#trust?.learn(base, body.edges ?? [], room, this.#token());
    return body;
  }

  /** ping asks one node, of any address, for an answer at once. */
  async ping(base: string, signal: AbortSignal): Promise<void> {
    const response = await this.#fetch(base + ("/v1/ping" satisfies Routes["GET"]), { signal, cache: "no-store" });
    if (!response.ok) throw await readProblem(response); // a proxy in front of a dead node answers fast
  }

  /**
   * serves asks one node, of any address, whether it can serve a room now: one that has it answers at once, and another one fetches it
   * for who comes next. For a public room, the request has no headers, and so needs no CORS preflight.
   */
  async serves(base: string, room: string, signal: AbortSignal): Promise<void> {
    const response = await this.#fetch(this.withKey(base + roomPath(room)), { signal, cache: "no-store", headers: isPrivate(room) ? this.#authorization() : {} });
    if (!response.ok) throw await readProblem(response);
    await response.body?.cancel();
  }

  /** delivers rejects if a node cannot get a live room's audio. An isolated node refuses listeners but still admits speakers, so these ask first. */
  async delivers(base: string, room: string, signal: AbortSignal): Promise<void> {
    const response = await this.#fetch(this.#listenUrl(base, room), { method: "HEAD", signal, cache: "no-store" });
    if (!response.ok) throw await readProblem(response);
  }

  /** stream returns the URL of a live room's HTTP stream. If identified is set, the URL has the user's token in any room. */
  stream(base: string, room: string, identified?: boolean, language = "", place = ""): string {
    return this.guarded(this.#listenUrl(base, room, identified, language, place));
  }

  /** events opens the room's feed after `lastId` ("" for a snapshot). It stays open until signal aborts it. */
  async events(room: string, lastId: string, signal: AbortSignal): Promise<Response> {
    const headers: Record<string, string> = { Accept: "text/event-stream" };
    if (lastId !== "") headers["Last-Event-ID"] = lastId;
    return this.ask("GET", `${roomPath(room)}/events${query({ brief: true })}`, { headers, signal, cache: "no-store" });
  }

  /** captions opens the room's caption stream. It stays open until signal aborts. */
  captions(room: string, parameters: { lang: string; after: string; pass: string }, signal: AbortSignal): Promise<Response> {
    return this.ask("GET", `${roomPath(room)}/captions${query(parameters)}`, { headers: { Accept: "text/event-stream" }, signal, cache: "no-store" });
  }

  /**
   * playback sends a playback report to the node at base. Without a report, it fetches how well the room is heard.
   * An anonymous listener passes the ID of their session.
   */
  async playback<T>(base: string, room: string, report?: object, session?: string): Promise<T> {
    const signal = AbortSignal.timeout(4_000);
    const path = `${roomPath(room)}/playback` as const;
    const post = { body: JSON.stringify(report), headers: { "Content-Type": "application/json" }, keepalive: true, signal };
    const response = report
      ? this.ask("POST", session === undefined ? path : `${roomPath(room)}/whep/${segment(session)}/playback`, post, base)
      : this.ask("GET", path, { signal }, base);
    return (await response).json() as Promise<T>;
  }

  /** catchUp opens a node's stream of missed audio. Empty parameters are omitted. */
  catchUp(base: string, room: string, parameters: { since?: string; session?: string; lang: string; pass: string }, signal: AbortSignal): Promise<Response> {
    return this.ask("GET", `${roomPath(room)}/catch-up${query(parameters)}`, { signal, cache: "no-store" }, base);
  }

  /**
   * offer posts an SDP offer to a node's WHIP or WHEP endpoint for the room (RFC 9725 §4.2) and answers the node's SDP and where the
   * session lives, to be deleted at the end, and what relays there are for networks that do not let media out to the node. The caller bounds the wait with signal.
   * pass lets one into a locked room again; "" for everybody else. A microphone begins muted: here is a button that opens it.
   * moved says why a listener comes from another node. language selects an interpretation channel. replaces names the
   * session from which a microphone reconnects, or whose place a listener keeps.
   */
  async offer(base: string, room: string, kind: "whip" | "whep", sdp: string, signal: AbortSignal, pass = "", moved = "", saveData = false, language = "", replaces = "", flags: readonly OfferFlag[] = []): Promise<Offered> {
    const options: Partial<Record<OfferFlag, boolean>> = Object.fromEntries(flags.map((flag) => [flag, true]));
    const path: Routes["POST"] =
      kind === "whip"
        ? `${roomPath(room)}/whip${query({ muted: true, gated: true, hold: options.hold, replaces })}`
        : `${roomPath(room)}/whep${query({ pass, moved, "save-data": saveData, ...options, lang: language, replaces })}`;
    const response = await this.ask("POST", path, { headers: { "Content-Type": "application/sdp" }, body: sdp, signal }, base);
    const location = new URL(response.headers.get("Location") ?? "", response.url || base + path);
    // Later requests go there with a token, so an edge must not be able to name another resource.
    const valid = /^(.*)\/[\w-]+$/.exec(location.pathname)?.[1] === `${roomPath(room)}/${kind}`;
    return {
      answer: await response.text(),
      session: valid ? location.href : null,
      name: response.headers.get("Rotunda-Session"),
      relays: relaysOf(response.headers.get("Link") ?? ""),
    };
  }

  /** start makes a session that was opened with "hold" join its room. */
  async start(session: string, signal: AbortSignal): Promise<void> {
    await this.#send("POST", "/start", { signal }, session);
  }

  /** hangUp ends a session. It is the last thing said on a page that may be closing, so nobody waits for it. */
  hangUp(session: string): void {
    void this.#fetch(session, { method: "DELETE", headers: this.#authorization(), keepalive: true }).catch(() => {
      // the node finds out by itself that nobody is there
    });
  }

  /** endedBecause asks why the node has ended a session; "" where it does not say. */
  async endedBecause(session: string, signal: AbortSignal): Promise<string> {
    try {
      const until = anySignal(signal, AbortSignal.timeout(endedMs));
      const response = await this.#fetch(session, { method: "DELETE", headers: this.#authorization(), signal: until });
      return response.headers.get("Rotunda-Ended") ?? "";
    } catch {
      return ""; // the node is gone: that is why
    }
  }

  /** request calls a JSON route that has no method here. On-demand parts of the page use it. */
  async request<T>(...[method, path, body]: Call<Routes>): Promise<T> {
    const response = await this.#call(method, path, body);
    return (response.status === 204 ? undefined : await response.json()) as T;
  }

  /** withCookies posts to the page's own node, and to the current one only if that is unavailable. */
  async #withCookies<T>(path: Routes["POST"], body?: unknown): Promise<T> {
    if (this.#own !== undefined && this.#own !== this.#base()) {
      try {
        return (await (await this.#call("POST", path, body, this.#own)).json()) as T;
      } catch (error) {
        if (error instanceof Problem && error.status < 500) throw error;
      }
    }
    return this.request("POST", path, body);
  }

  async #call(method: string, path: string, body?: unknown, base?: string, etag?: string): Promise<Response> {
    const init: RequestInit = { signal: AbortSignal.timeout(timeoutMs), headers: { Accept: "application/json", ...(etag && { "If-None-Match": etag }) } };
    if (body !== undefined) {
      init.headers = { Accept: "application/json", "Content-Type": "application/json" };
      init.body = JSON.stringify(body);
    }
    const response = await this.#send(method, path, init, base);
    if (method !== "GET") this.#writes.record(roomOf(response.headers.get("Location") ?? path), response.headers.get("ETag"));
    return response;
  }

  protected ask(...[method, path, init, base]: Call<Routes, [init: RequestInit, base?: string]>): Promise<Response> {
    return this.#send(method, path, init, base);
  }

  async #send(method: string, path: string, init: RequestInit, base = this.#base()): Promise<Response> {
    const after = method === "GET" ? this.#writes.after(roomOf(path)) : undefined;
    const response = await this.#fetch(this.withKey(base + path), {
      credentials: "same-origin", // the cookie by which a guest stays the same guest
      ...init,
      method,
      headers: { ...(init.headers as Record<string, string> | undefined), ...this.#authorization(), ...(after && { "Rotunda-After": after }) },
    });
    this.clock.observe(response.headers.get("Date"));
    if (!response.ok && response.status !== 304) throw await readProblem(response);
    return response;
  }

  /** guarded keeps the user's token in a player's URL from edges. */
  protected guarded(url: string): string {
    return this.#trust?.forPlayer(url) ?? url;
  }

  /** withKey adds the invitation key to a URL that is about a private room. */
  protected withKey(url: string): string {
    const room = /\/v1\/(?:rooms\/|edges.*room=)([\w-]+)/.exec(url)?.[1] ?? "";
    return withParameter(url, "key", isPrivate(room) ? this.#key?.(room) : "");
  }

  /** listenUrl returns the URL of a room's HTTP stream. Players send no headers, so it contains what admits the user to a private room. */
  #listenUrl(base: string, room: string, identified?: boolean, lang = "", place = ""): string {
    const token = identified || isPrivate(room) ? this.#token() : "";
    return this.withKey(base + (`${roomPath(room)}/listen.opus${query({ lang, token, place })}` satisfies Routes["GET"]));
  }

  #authorization(): Record<string, string> {
    const token = this.#token();
    return token === undefined ? {} : { Authorization: `Bearer ${token}` };
  }
}

function withParameter(url: string, name: string, value = ""): string {
  return value === "" ? url : `${url}${url.includes("?") ? "&" : "?"}${name}=${encodeURIComponent(value)}`;
}

/** roomOf returns the room that a path is about, or "". */
function roomOf(path: string): string {
  return /^\/v1\/rooms\/([\w-]+)/.exec(path)?.[1] ?? "";
}

export function roomPath(room: string): `/v1/rooms/${Segment}` {
  return `/v1/rooms/${segment(room)}`;
}

/** isGuest reports whether somebody came with no more than a name. */
export function isGuest(user: string): boolean {
  return user.startsWith("g_");
}

/**
 * claimsOf reads who a token says it is for. Nothing is checked: the node does that, and only the name on the screen hangs on
 * this. A malformed token gives empty strings.
 */
export function claimsOf(token: string): { user: string; name: string; expires: number; room: string; role: string } {
  try {
    const part = (token.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/");
    const bytes = Uint8Array.from(atob(part), (character) => character.charCodeAt(0));
    const claims = JSON.parse(new TextDecoder().decode(bytes)) as Record<string, unknown>;
    return {
      user: typeof claims["sub"] === "string" ? claims["sub"] : "",
      name: typeof claims["name"] === "string" ? claims["name"] : "",
      expires: typeof claims["exp"] === "number" ? claims["exp"] : 0,
      room: typeof claims["room"] === "string" ? claims["room"] : "",
      role: typeof claims["role"] === "string" ? claims["role"] : "",
    };
  } catch {
    return { user: "", name: "", expires: 0, room: "", role: "" };
  }
}

/** grantOf reports whether a token gives its holder a place on a room's stage. */
export function grantOf(token: string | undefined, room: string): boolean {
  const claims = claimsOf(token ?? "");
  return claims.room === room && ["speaker", "cohost", "host"].includes(claims.role);
}
