// The operator API under /v1/operator. Only the console uses it. docs/reference/openapi.json describes every field.
import type { Call, OperatorRoutes, Routes } from "./calls.ts";
import { query, segment } from "./calls.ts";
import type { Clock } from "./clock.ts";
import { Problem, readProblem } from "./problem.ts";
import type { Schema } from "./schema.ts";

export interface Mesh {
  /** The node that responded. */
  node: string;
  nodes: MeshNode[];
  log: ControlLog;
  problems: MeshProblem[];
  recentProblems?: RecentProblem[];
  openReports: number;
}

/** Dependency is the status of an outside service at one node. cause, error and remedy describe the last failure. */
export interface Dependency {
  kind: string;
  name: string;
  lastSuccess?: string | undefined;
  lastFailure?: string;
  failingSince?: string;
  cause?: string;
  error?: string;
  remedy?: string;
}

export interface MeshNode {
  id: string;
  region: string;
  state: "alive" | "draining" | "suspect" | "left" | "dead";
  health: "ok" | "warning" | "critical";
  answer: "ok" | "unreachable" | "unsupported" | "not-asked";
  url: string;
  version: string;
  listeners: number;
  free?: number;
  waiting?: number;
  speakers: number;
  cpu: number;
  load: number;
  rooms: number;
  notReady?: boolean;
  dependencies?: Dependency[];
  listening?: Array<Schema<"NodeListening">>;
  joins?: Schema<"NodeJoins">;
  silent?: number;
  isolated?: boolean;
  control?: boolean;
  edge?: boolean;
  ephemeral?: boolean;
  missingSince?: string;
  stopped?: boolean;
  startedAt?: string;
  drainUntil?: string;
  links: MeshLink[];
  certificates: Array<{ kind: "node" | "web"; issued?: string; expires: string }>;
}

export type MeshLink = Schema<"MeshLink">;

export type MeshProblem = Schema<"MeshProblem">;

export type RecentProblem = Schema<"RecentProblem">;

export interface ControlLog {
  available: boolean;
  external?: boolean;
  leader?: string;
  members: Array<{ name: string; peer: string; learner: boolean; answers: boolean; leader: boolean; bytes?: number }>;
}

export interface RoomStats {
  state: string;
  inLine: number;
  hls: number;
  peak: number;
  attended: number;
  spoke: number;
  reacted: number;
  waits: { waited: number; gaveUp: number; longestSeconds: number };
}

export interface LiveRoom {
  id: string;
  title: string;
  visibility?: "public" | "unlisted" | "private";
  hostName?: string;
  startedAt?: string;
  home: string;
  speakers: number;
  listeners: number;
  locked?: boolean;
  openReports: number;
  regions?: string[];
  /** Set if the room is restricted to other regions. Its details are then unknown. */
  elsewhere?: string;
}

/** Trace describes how a room's audio reaches each node. */
export interface Trace {
  room: string;
  title: string;
  state: string;
  home: string;
  standby?: string;
  stage: Array<{ user: string; name: string; role: string; muted: boolean; live: boolean; node?: string; language?: string; bot?: boolean }> | null;
  /** The number that the room shows, if the node knows it. */
  listeners?: number;
  channels?: Array<{ language: string; interpreters: string[]; listeners: number }>;
  nodes: TraceNode[] | null;
  /** The nodes that have a problem and did not respond. */
  failed?: Array<{ node: string; region: string; problem: string }>;
  complete: boolean;
  host?: KnownUser;
  /** The owner of the room or its replay, if that is not the host. */
  owner?: KnownUser;
  description?: string;
  startsAt?: string;
  /** The schedule of the series, if another occurrence will follow. */
  repeat?: string;
  cancelled?: boolean;
  /** Whether the room has ended and still has a recording. */
  recorded?: boolean;
}

export interface TraceNode {
  node: string;
  region: string;
  listeners: number;
  listener_rtt_ms?: number;
  listener_lost: number;
  silent?: number;
  streams: TraceStream[] | null;
}

export interface TraceStream {
  track: string;
  epoch: number;
  age_ms: number;
  /** The paths on which the stream arrives, each from the previous hop to the origin. Absent at the origin. */
  ways?: Array<{ path: string[]; rtt_ms: number; heard: boolean; lost: number; frames: number; first: number }>;
}

export interface Report {
  id: string;
  at: string;
  room: string;
  title: string;
  host: string;
  hostName?: string;
  /** The owner of the reported room or replay, if that is not the host. */
  owner?: KnownUser;
  user?: string;
  name?: string;
  banned?: boolean;
  by: string;
  byName?: string;
  reason: string;
  note?: string;
  open: boolean;
  answer?: string;
  answeredBy?: string;
  answeredByName?: string;
  roomState?: "scheduled" | "live" | "ended";
  recorded?: boolean;
  /** The number of other reports about the same user or room. */
  related: number;
  closedAt?: string;
  subject?: "replay" | "host";
  danger?: boolean;
}

export type Evidence = Schema<"Evidence">;

export type KnownUser = Schema<"KnownUser">;

export type OtherRoom = Schema<"OtherRoom">;

export type Ban = Schema<"Ban">;

export type Webhook = Schema<"Status">;

export type LogShare = Schema<"Share">;

/** LogSpace says what fills the control log. A quota of 0 is unknown. */
export type LogSpace = Schema<"Space">;

export type Recording = Schema<"StoredRecording">;

export type AuditEntry = Schema<"AuditEntry">;

export type ListedShow = Schema<"Show">;

/** Page is one page of a list. next is the cursor of the following page, or "". */
export interface Page<T> {
  items: T[];
  next: string;
}

/** A node that has not responded within this time counts as unreachable. Requests that query storage get longer. */
const timeoutMs = 10_000;
const slowTimeoutMs = 40_000;
const wholeLogTimeoutMs = 300_000;

interface Options {
  base: string;
  token: () => string;
  clock: Clock;
}

/** Operation is the arguments of a call to a route that is below /v1/operator, or starts with /v1/. */
type Operation<Rest extends unknown[]> = Call<OperatorRoutes, Rest> | Call<Routes, Rest>;

/** urlOf resolves a route, which is below /v1/operator unless it starts with /v1/. */
const urlOf = (base: string, path: string): string => base + (path.startsWith("/v1/") ? path : `/v1/operator${path}`);

/** OperatorApi calls one node. A refusal rejects with a Problem. Any other error means that the node is unreachable. */
export class OperatorApi {
  readonly #options: Options;
  /** The nodes to use for rooms that are restricted to other regions. */
  readonly #roomBases = new Map<string, string>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** check resolves if the token is an operator's. */
  check = (): Promise<void> => this.#call("GET", `/bans${query({ limit: 1 })}`);

  mesh = (): Promise<Mesh> => this.#call("GET", "/mesh");
  listenerSession = (code: string): Promise<Schema<"ListenerSession">> => this.#call("GET", `/sessions/${segment(code)}`);
  drain = (node: string, force: boolean): Promise<void> => this.#call("POST", `/nodes/${segment(node)}/drain`, { force }, slowTimeoutMs);
  cancelDrain = (node: string): Promise<void> => this.#call("DELETE", `/nodes/${segment(node)}/drain`);
  forget = (node: string): Promise<void> => this.#call("DELETE", `/nodes/${segment(node)}`);
  revokeNode = (node: string): Promise<void> => this.#call("POST", `/nodes/${segment(node)}/revoke`);

  /** rooms lists the live rooms that match q. If there are none, other is the room with that ID. */
  async rooms(q: string, cursor: string): Promise<Page<LiveRoom> & { other: OtherRoom | undefined }> {
    const body = await this.#call<{ rooms: LiveRoom[]; nextCursor?: string; other?: OtherRoom }>("GET", `/rooms${query({ q, cursor })}`);
    return { items: body.rooms, next: body.nextCursor ?? "", other: body.other };
  }

  trace = (room: string): Promise<Trace> => this.#callInRegion(room, "GET", `/rooms/${segment(room)}/trace`);
  stats = (room: string): Promise<RoomStats> => this.#callInRegion(room, "GET", `/rooms/${segment(room)}/stats`);
  endRoom = (room: string, reason: string): Promise<void> => this.#callInRegion(room, "POST", `/rooms/${segment(room)}/end`, { reason });
  stopSeries = (room: string): Promise<void> => this.#callInRegion(room, "DELETE", `/v1/rooms/${segment(room)}/repeat`);

  /** listen returns the URL of a room's audio at the node with the given base URL. The node records the request in the audit log. */
  async listen(room: string, base = this.#options.base): Promise<string> {
    const { url } = await this.#callInRegion<{ url: string }>(room, "POST", `/rooms/${segment(room)}/listen`, undefined, base);
    return new URL(url, this.#roomBases.get(room) ?? base).href;
  }

  /** replay returns a URL of a room's recording that is valid for an hour. The node audits the request if the recording is private. */
  async replay(room: string, format: string): Promise<string> {
    const path = `/v1/rooms/${segment(room)}/recording` as const;
    const { token } = await this.#callInRegion<Schema<"DownloadToken">>(room, "POST", `${path}/download-token`);
    const file: Routes["GET"] = `${path}/files/${segment(`${room}.${format}`)}${query({ token })}`;
    return urlOf(this.#roomBases.get(room) ?? this.#options.base, file);
  }

  reports = (state: "open" | "answered", cursor: string): Promise<Page<Report>> =>
    this.#page(`/reports${query({ state, order: state === "open" ? "oldest" : "newest", cursor })}`, "reports");
  /** answer fails with 409 if the report has been answered since it was read, unless replace is set. */
  answer = ({ id, closedAt = "open" }: Report, answer: string, replace = false): Promise<void> =>
    this.#call("POST", `/reports/${segment(id)}/ack`, replace ? { answer } : { answer, expect: closedAt });
  evidence = (report: Report): Promise<Evidence> => this.#callInRegion(report.room, "GET", `/reports/${segment(report.id)}/evidence`);
  evidenceAudio = (report: Report, clip: string): Promise<Blob> =>
    this.#callInRegion(report.room, "GET", `/reports/${segment(report.id)}/evidence/${segment(clip)}`);
  takeDown = (room: string, reason: string): Promise<void> => this.#callInRegion(room, "POST", `/rooms/${segment(room)}/takedown`, { reason });
  findUsers = (q: string): Promise<Schema<"UsersBody">> => this.#call("GET", `/users${query({ q })}`);
  shows = (cursor: string): Promise<Page<ListedShow>> => this.#page(`/shows${query({ cursor })}`, "shows");
  appoint = (show: string, user: string): Promise<void> => this.#call("PUT", `/shows/${segment(show)}/owners/${segment(user)}`);
  bans = (cursor: string): Promise<Page<Ban>> => this.#page(`/bans${query({ cursor })}`, "bans");
  ban = (user: string, reason: string, name = ""): Promise<void> => this.#call("PUT", `/bans/${segment(user)}`, { reason, ...(name && { name }) });
  unban = (user: string): Promise<void> => this.#call("DELETE", `/bans/${segment(user)}`);

  webhooks = async (): Promise<Webhook[]> => (await this.#call<{ webhooks: Webhook[] }>("GET", "/webhooks")).webhooks;
  testWebhook = (id: string): Promise<{ accepted: boolean; seconds: number; reason?: string }> =>
    this.#call("POST", `/webhooks/${segment(id)}/test`, undefined, slowTimeoutMs);
  retryWebhook = (id: string): Promise<void> => this.#call("POST", `/webhooks/${segment(id)}/replay`, {});
  recordings = (cursor: string): Promise<Page<Recording>> => this.#page(`/recordings${query({ cursor })}`, "recordings", slowTimeoutMs);
  logSpace = (): Promise<LogSpace> => this.#call("GET", "/log/space", undefined, wholeLogTimeoutMs);
  audit = (cursor: string): Promise<Page<AuditEntry>> => this.#page(`/audit${query({ cursor })}`, "entries");

  async #page<T>(path: OperatorRoutes["GET"], field: string, timeout = timeoutMs): Promise<Page<T>> {
    const body = await this.#call<Record<string, unknown>>("GET", path, undefined, timeout);
    return { items: body[field] as T[], next: (body["nextCursor"] as string | undefined) ?? "" };
  }

  /** callInRegion makes a request about a room. If the room is restricted to other regions, it repeats the request at a core node there. */
  async #callInRegion<T>(room: string, ...[method, path, body, first = this.#options.base]: Operation<[body?: unknown, first?: string]>): Promise<T> {
    const call = () => this.#send<T>(method, path, body, timeoutMs, this.#roomBases.get(room) ?? first);
    try {
      return await call();
    } catch (error) {
      this.#roomBases.delete(room);
      const base = error instanceof Problem && error.regions.length > 0 ? error.cores[0] : undefined;
      if (base === undefined) throw error;
      this.#roomBases.set(room, base);
      return call();
    }
  }

  #call<T>(...[method, path, body, timeout]: Operation<[body?: unknown, timeout?: number]>): Promise<T> {
    return this.#send(method, path, body, timeout);
  }

  async #send<T>(method: string, path: string, body?: unknown, timeout = timeoutMs, base = this.#options.base): Promise<T> {
    const response = await fetch(urlOf(base, path), {
      method,
      headers: { Authorization: `Bearer ${this.#options.token()}`, ...(body === undefined ? {} : { "Content-Type": "application/json" }) },
      body: body === undefined ? null : JSON.stringify(body),
      cache: "no-store",
      signal: AbortSignal.timeout(timeout),
    });
    if (response.ok) {
      this.#options.clock.observe(response.headers.get("Date"));
      if (response.headers.get("Content-Type") === "audio/ogg") return (await response.blob()) as T;
      return (response.status === 204 ? undefined : await response.json()) as T;
    }
    const problem = await readProblem(response);
    if (problem.slug === "" && response.status >= 502) throw new Error(problem.message); // a proxy responded in place of the node
    throw problem;
  }
}
