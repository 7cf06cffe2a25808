// Listening through a CDN. It loads on demand, and the public client serves it as /client/v1-overflow.js.
import type { Edge } from "../core/api.ts";
import { grantOf, isGuest, roomPath, timeoutMs } from "../core/api.ts";
import type { Routes } from "../core/calls.ts";
import { query, segment } from "../core/calls.ts";
import { matchLanguage } from "../core/language.ts";
import { crowded } from "../core/line.ts";
import type { Poll, QuestionState } from "../core/questions.ts";
import type { Schema } from "../core/schema.ts";
import type { Head } from "../core/segments.ts";
import { segmentMs, viewOf } from "../core/segments.ts";
import { anySignal } from "../core/signals.ts";
import type { View } from "../core/view.ts";
import { onStage, place } from "../core/view.ts";
import { hasWebRTC } from "../media/platform.ts";
import type { Player } from "../media/player.ts";
import { segmentType } from "../media/segment-sink.ts";
import { CachedRoom, json } from "./cached-room.ts";
import type { Reconnector } from "./reconnector.ts";
import { SegmentPlayer } from "./segment-player.ts";
import type { Segment } from "./segment-reader.ts";
import { SegmentReader } from "./segment-reader.ts";
import type { SessionOptions } from "./session-state.ts";
import type { Session } from "./session.ts";
import { sleep } from "./sleep.ts";

/** How often a page that does not play fetches the room's head. */
const pollMs = 5_000;
/** A whole audience spreads a vote, or its return to the nodes, so that the mesh receives about this many requests a second. */
const crowdPerSecond = 2_000;
/** Nodes admit the first callersAhead users in the speaker queue from a reserve. */
const callersAhead = 3;
/** How long a listener waits for a first response of the CDN. */
const entryMs = 5_000;
/** After the CDN has failed, the listener waits in line for pollMs. Repeated failures double that up to avoidMaxMs, because each try costs their position. */
const avoidMaxMs = 60_000;

/** The requests after which a host can invite or approve the user. */
const invitable = ["/requests", "/questions"];

/** The parts of a session that an Overflow redirects. */
export interface OverflowOptions extends SessionOptions {
  feed: Reconnector;
  player: Player;
  /** Called when a WebRTC connection has replaced the CDN. */
  connected: () => void;
}

/** Playback is the segments' audio, and the number of the player's attempts that it stands in for. */
interface Playback {
  attempts: number;
  playing: Promise<void>;
  finishing: Promise<unknown> | undefined; // set until the playback has stopped
}

/**
 * Overflow lets a session hear a room through a CDN while the mesh is full. It takes the place of the player's connection, and answers the
 * session's requests from the segments, so that only a sample of such listeners and their own actions reach a node. A user who has asked to speak
 * or written a question also has a real event feed, because a host may invite them.
 */
export class Overflow {
  readonly #session: Session;
  readonly #options: OverflowOptions;
  readonly #room = new CachedRoom();
  readonly #supported = segmentType() !== undefined;
  #reader: SegmentReader | undefined; // set while the session uses the CDN
  #life = new AbortController(); // aborted when it stops using it
  #task = new AbortController(); // aborted when the playback or the polling is replaced
  #playback: Playback | undefined;
  #nodes: Edge[] | undefined; // set if the session has never asked a node
  #hasFeed = false;
  #triesWebRTC = false;
  #entitled = ""; // why the user may have a place from a node's reserve
  #weight = 1;
  #emoji = "";
  #avoids = false; // the CDN has failed
  #failures = 0; // since it last played for avoidMaxMs
  #ended: Promise<void> | undefined; // resolves when it is this listener's turn to return to the nodes

  constructor(session: Session, options: OverflowOptions) {
    this.#session = session;
    this.#options = options;
    session.shown.subscribe(() => {
      this.#syncOffer();
      if (this.#reader) queueMicrotask(() => this.#sync());
    });
  }

  /** enter starts to use a CDN if it can serve this user. refused says that a node has had no place for them. It does not reject. */
  async enter(cdn: string, refused: boolean): Promise<void> {
    const { api, room, player, feed } = this.#options;
    this.#triesWebRTC = false;
    if (this.#reader) return player.move();
    const reader = new SegmentReader(cdn, room);
    this.#life.abort();
    const { signal } = (this.#life = new AbortController());
    const [head] = await Promise.all([
      this.#supported ? reader.retry(signal, () => reader.head(signal), entryMs).catch(() => undefined) : undefined,
      refused && this.#fetchParticipation(),
    ]);
    const view = viewOf(head);
    if (signal.aborted) return;
    if (view?.state !== "live") return this.#avoid(reader);
    if (this.#needsNode(view)) {
      player.overflows = false;
      return void this.#leave();
    }
    const known = this.#session.shown.value.view;
    const me = this.#session.me ?? "";
    if (known) this.#room.showView({ ...view, seq: Math.max(view.seq, known.seq) });
    this.#reader = reader;
    this.#nodes = refused ? undefined : head?.nodes;
    this.#hasFeed ||= !!(known?.requests[me] ?? known?.invitations[me]) || invitable.some((path) => this.#session.participation.has(path));
    this.#ended = undefined;
    api.detour = (url, init) => this.#answer(url, init);
    player.detour = (opened, signal) => (this.#triesWebRTC || onStage(this.#session.role) ? undefined : this.#attempt(opened, signal));
    this.#session.shown.set({ cached: true });
    void this.#watch(head);
    if (refused && !this.#hasFeed) feed.replace();
    player.move();
  }

  /** close stops using the CDN. */
  close(): void {
    const { api, player } = this.#options;
    this.#reader = api.detour = player.detour = undefined;
    this.#life.abort();
    this.#task.abort();
    if (this.#session.shown.value.cached) this.#session.shown.set({ cached: false, delayed: false });
  }

  /** defer postpones the handling of the room's end until its last words have played, and reports whether it does. A real feed is ahead of the audio. */
  defer(handle: () => void): boolean {
    return this.#hasFeed && this.#playback?.finishing?.then(handle) !== undefined;
  }

  /** needsNode reports whether the segments lack something that this user needs. */
  #needsNode(view: View): boolean {
    const { me = "", shown } = this.#session;
    const attends = !!view.attendance && me !== "" && !isGuest(me);
    const interpreted = matchLanguage(view.interpretation?.languages, shown.value.language) !== "";
    return attends || interpreted || me in view.participants || grantOf(this.#options.auth.identity()?.token, view.id);
  }

  /** syncOffer decides whether the player's offers accept the CDN. A listener who waits in line returns to it as soon as they can. */
  #syncOffer(): void {
    const { player } = this.#options;
    const { view, sound } = this.#session.shown.value;
    player.overflows = this.#supported && !this.#avoids && !(view && this.#needsNode(view));
    if (!player.overflows || player.offeredOverflow || sound.at !== "waiting") return; // an offer that is under way may still get a place
    player.offeredOverflow = true; // also if the next attempt fails before its offer
    queueMicrotask(() => player.kick());
  }

  /** avoid returns the session to the nodes, and keeps it there until the CDN serves the room again. */
  #avoid(reader: SegmentReader): void {
    void this.#leave();
    const { signal } = (this.#life = new AbortController());
    const serves = async () => this.#supported && viewOf(await reader.head(signal).catch(() => undefined))?.state === "live";
    const wait = async () => {
      await sleep(Math.min(pollMs * 2 ** this.#failures++, avoidMaxMs), signal);
      while (!signal.aborted && !(crowded(this.#session.shown.value.sound) && (await serves()))) await sleep(pollMs, signal);
      this.#avoids = false;
      this.#syncOffer();
    };
    this.#avoids = true;
    this.#syncOffer();
    void wait();
  }

  /** fetchParticipation adds what the user has done in the room before this session, or on another device. It does not reject. */
  async #fetchParticipation(): Promise<void> {
    const { api, me, participation, shown } = this.#session;
    const { questions, poll } = shown.value.view ?? {};
    if (me === undefined) return;
    const [list, own] = await Promise.all([
      questions && api.send<Partial<QuestionState>>("GET", "/questions").catch(() => undefined),
      poll?.votes ? api.send<Poll>("GET", `/polls/${segment(poll.id)}`).catch(() => undefined) : undefined,
    ]);
    if (list?.own?.length) participation.add("/questions");
    for (const { id, voted } of list?.questions ?? []) if (voted) participation.add(`/questions/${id}/vote`);
    if (own?.choice !== undefined) participation.add(`/polls/${own.id}/vote`);
  }

  /** leave returns the session to the nodes. */
  async #leave(): Promise<void> {
    const { feed, player, auth, connected } = this.#options;
    const used = this.#session.shown.value.cached;
    this.close();
    if (!used) return;
    if (player.peer) connected(); // before the feed fails over, which would move the player again
    if (this.#session.shown.value.joined) await auth.identify().catch(() => undefined); // the room admits anonymous listeners
    feed.replace();
    if (!player.peer) player.move();
  }

  /** sync reacts to a change of the session's state. */
  #sync(): void {
    const { shown, me = "", role, channel } = this.#session;
    const { view } = shown.value;
    if (!this.#reader || !view) return;
    if (view.state === "ended") return void (this.#ended ??= this.#awaitTurn().then(() => this.close()));
    const position = place(view, me);
    const entitled = onStage(role) ? "stage" : view.invitations[me] ? "invitation" : position > 0 && position <= callersAhead ? "queue" : "";
    const playsOn = entitled === "stage" && channel === "" && this.#playback; // until WebRTC has connected
    if (this.#needsNode(view) && !playsOn) void this.#leave();
    else if (entitled !== "" && entitled !== this.#entitled) void this.#tryWebRTC();
    this.#entitled = entitled;
  }

  /** tryWebRTC asks for a place while the segments keep playing. If the mesh is still full, enter is called again. */
  async #tryWebRTC(): Promise<void> {
    if (this.#triesWebRTC || !this.#playback || !hasWebRTC()) return;
    this.#triesWebRTC = true;
    await this.#options.auth.identify().catch(() => undefined);
    this.#options.player.move();
  }

  /** awaitTurn waits for a random time that grows with the audience. */
  #awaitTurn(): Promise<void> {
    return sleep((Math.random() * this.#session.presence.value.hls * 1000) / crowdPerSecond, this.#life.signal);
  }

  /** start runs a task in place of the previous one. The session returns to the nodes if the task fails. */
  async #start(task: (reader: SegmentReader, signal: AbortSignal) => Promise<void>): Promise<void> {
    this.#task.abort();
    const { signal } = (this.#task = new AbortController());
    const reader = this.#reader;
    if (!reader) return;
    try {
      await task(reader, signal);
    } catch {
      if (!signal.aborted) await this.#awaitTurn();
      if (signal.aborted) return;
      if (navigator.onLine) this.#avoid(reader);
      else void this.#leave();
    }
  }

  /** watch keeps the room up to date while no audio plays. Only captions need every segment. */
  #watch(first?: Head): Promise<void> {
    return this.#start(async (reader, signal) => {
      for (let head = first; !signal.aborted && !this.#ended; head = undefined) {
        const show = ({ state }: Segment) => {
          if (state) this.#showHead({ state, position: 0 });
          for (const line of state?.captions ?? []) this.#room.showCaption(line);
          if (!this.#room.hasCaptionReaders) void this.#watch();
        };
        this.#showHead(head ?? (await (this.#room.hasCaptionReaders ? reader.follow(signal, show) : reader.retry(signal, () => reader.head(signal)))));
        await sleep(pollMs, signal);
      }
    });
  }

  #showHead(head: Head): void {
    const view = head.locked ? this.#room.view && { ...this.#room.view, locked: true } : viewOf(head);
    if (view?.state === "live" && head.state) this.#room.showAudience(head.state);
    const { listeners, hls, questions } = this.#session.presence.value;
    if (head.locked) this.#room.showAudience({ presence: { listeners: listeners - hls, hls: 0, questions } }); // the lock has stopped the others
    if (view) this.#room.showView(view);
  }

  /** attempt stands in for a connection of the player. Overlapping attempts share one playback. */
  async #attempt(opened: () => void, signal: AbortSignal): Promise<void> {
    if (this.#room.view?.locked && !this.#playback) return this.#leave(); // a node decides whether the user may enter
    const playback = (this.#playback ??= this.#play());
    const over = anySignal(signal, this.#task.signal);
    playback.attempts++;
    void playback.playing.then(() => over.aborted || opened());
    await new Promise((resolve) => over.addEventListener("abort", resolve));
    if (--playback.attempts > 0) return;
    this.#playback = this.#options.player.segments = undefined;
    this.#triesWebRTC = false;
    if (this.#reader) void (this.#options.player.peer ? this.#leave() : this.#watch());
  }

  /** play starts the playback and its reports. */
  #play(): Playback {
    const { shown } = this.#session;
    const { player, route } = this.#options;
    let started = (): void => undefined;
    const playing = new Promise<void>((resolve) => (started = resolve));
    const finished = this.#start(async (reader, signal) => {
      const stalled = (silent: boolean) => shown.set({ silent });
      const segments = new SegmentPlayer({ output: player.output, room: this.#room, volumeOf: (ssrc) => this.#volumeOf(ssrc), stalled }, signal);
      player.segments = segments;
      const reports = setInterval(() => void this.#report(), segmentMs);
      signal.addEventListener("abort", () => clearInterval(reports));
      const initialized = reader.retry(signal, () => reader.get("init.mp4", signal)).then((bytes) => segments.sink.initialize(bytes));
      initialized.catch(() => undefined); // the first segment reports the failure
      const head = await reader.follow(signal, async (next) => {
        await initialized;
        await segments.append(next);
        signal.throwIfAborted();
        this.#weight = next.state?.weight ?? this.#weight;
        if (segments.sink.endMs > avoidMaxMs) this.#failures = 0;
        player.base ||= route.base;
        shown.set({ delayed: true });
        started();
      });
      if (!head.locked) await sleep(segments.sink.endMs - segments.sink.timeMs, signal); // the room has ended, and its last words are buffered
      this.#showHead(head);
      if (head.locked && this.#hasFeed)
        void this.#leave(); // a node admits a user who had asked to speak
      else if (head.locked) this.#session.lockOut();
    });
    const playback: Playback = { attempts: 0, playing, finishing: finished.then(() => (playback.finishing = undefined)) };
    return playback;
  }

  #volumeOf(ssrc: number): number {
    const [user = ""] = Object.entries(this.#session.shown.value.view?.participants ?? {}).find(([, person]) => person.ssrc === ssrc) ?? [];
    return this.#session.userVolume(user);
  }

  /** report counts the listener and their reaction, if they are in this period's sample. The request needs no CORS preflight. */
  async #report(): Promise<void> {
    const { room, route } = this.#options;
    const [base, weight, emoji] = [route.base, this.#weight, this.#emoji];
    this.#emoji = "";
    if (Math.random() * weight >= 1) return;
    const path: Routes["POST"] = `${roomPath(room)}/hls-reports${query({ weight, emoji })}`;
    const response = await fetch(base + path, { method: "POST", credentials: "omit", signal: AbortSignal.timeout(timeoutMs) }).catch(() => undefined);
    if (!response || response.status >= 500) route.failed(base, true);
    else if (response.ok && ((await response.json().catch(() => ({}))) as Schema<"HlsReportBody">).enter) await this.#tryWebRTC();
  }

  /** answer returns the response to a request of the session, or undefined to send the request to a node. */
  async #answer(address: string, init: RequestInit): Promise<Response | undefined> {
    const { pathname, searchParams } = new URL(address);
    const prefix = roomPath(this.#options.room);
    const request = `${init.method ?? "GET"} ${pathname.startsWith(prefix) ? pathname.slice(prefix.length) : `other${pathname}`}`;
    const open = () => anySignal(init.signal!, this.#life.signal);
    const ended = this.#ended;
    if (ended) return request === "GET /events" ? ended.then(() => undefined) : delay(init, ended);
    init.signal?.throwIfAborted();
    if (request === "GET /captions") {
      const response = this.#room.captions(searchParams.get("lang") ?? "", open());
      if (!this.#playback) void this.#watch();
      return response;
    }
    if (request === "GET /events") return this.#hasFeed ? undefined : this.#room.feed(open());
    if (request === "GET other/v1/edges" && this.#nodes) return json({ edges: this.#nodes });
    if (/^GET other\/v1\/(edges|ping)/.test(request) && !this.#triesWebRTC) throw new TypeError("A listener at a CDN does not probe nodes.");
    const { participation } = this.#session;
    const poll = this.#room.view?.poll;
    if (request === "GET /questions" && !participation.has("/questions") && isFirstPage(searchParams)) {
      return this.#room.questions((id) => participation.has(`/questions/${id}/vote`));
    }
    if (request === `GET /polls/${poll?.id}` && !participation.has(`/polls/${poll?.id}/vote`)) return json(poll);
    if (request === "POST /reactions" && this.#playback && !this.#hasFeed) {
      this.#room.showReaction((this.#emoji = (JSON.parse(init.body as string) as { emoji: string }).emoji));
      return json({});
    }
    return request !== "GET /participants" && /^(GET|HEAD) |^\w+ other/.test(request) ? undefined : this.#prepare(request, init);
  }

  /** prepare gives the user what a request needs: an identity, which a listener at a CDN does not have at first, and possibly a real feed. */
  async #prepare(request: string, init: RequestInit): Promise<undefined> {
    const { auth, feed } = this.#options;
    if (request.endsWith("/vote")) await delay(init, this.#awaitTurn());
    await auth.identify();
    const token = auth.identity()?.token;
    if (token) init.headers = { ...(init.headers as Record<string, string>), Authorization: `Bearer ${token}` };
    if (invitable.some((path) => request === `POST ${path}`) && !this.#hasFeed) {
      this.#hasFeed = true;
      feed.replace();
    }
    return undefined;
  }
}

/** delay holds a request until wait resolves, and then restarts its timeout. */
async function delay(init: RequestInit, wait: Promise<void>): Promise<undefined> {
  await wait;
  init.signal = AbortSignal.timeout(timeoutMs);
  return undefined;
}

/** isFirstPage reports whether a query selects the questions that segments have. */
function isFirstPage(parameters: URLSearchParams): boolean {
  const usual: Record<string, string> = { status: "approved", order: "ranked", limit: "20" };
  return [...parameters].every(([name, value]) => usual[name] === value);
}
