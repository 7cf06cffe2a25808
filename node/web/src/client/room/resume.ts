// Continues a listener's audio after a gap. It loads on demand, and the public client serves it as /client/v1-resume.js.
import type { Point } from "../core/backlog.ts";
import { Backlog, mayRejoin, rateOf } from "../core/backlog.ts";
import { LivePosition } from "../core/live-position.ts";
import { onStage } from "../core/view.ts";
import { FrameSink, playsFrames } from "../media/frame-sink.ts";
import type { Player } from "../media/player.ts";
import { BacklogReader } from "./backlog-reader.ts";
import type { SessionContext } from "./session-state.ts";

const tickMs = 100;
const reportMs = 1_000;
/** The shortest gap after which playback continues where it stopped. */
const gapMinMs = 2_000;
/** A gap that begins in a pause may have begun this much earlier than it was noticed, because nodes send little during pauses. */
const pauseMarginMs = 500;
/** How long playback waits for more data: during an outage, and while the network works. Nodes keep a minute. */
const offlineMaxMs = 62_000;
const onlineMaxMs = 10_000;
/** A listener who falls further behind than this goes live. */
const behindMaxMs = 90_000;
/** How much audio the element holds. It cannot be taken back if its speaker is removed. */
const bufferMs = 2_000;
/** A listener who has been less than nearMs behind for pauseWaitMs goes live without a pause, because music has none. */
const nearMs = 1_200;
const pauseWaitMs = 8_000;
/** How far the HTTP stream is behind WebRTC. */
const httpDelayMs = 3_000;

/** The dependencies of Resume. */
export interface ResumeOptions {
  player: Pick<Player, "aside" | "base" | "peer" | "session">;
  /** Returns for how long no packet has arrived. */
  silentMs: () => number;
  /** Returns whether other audio plays in place of the room. */
  busy: () => boolean;
  /** Opens the catch-up stream of the node at base. */
  open: (base: string, query: Record<string, string>, signal: AbortSignal) => Promise<Response>;
  /** Called if a gap cannot be played automatically, with the time since it began. */
  failed: (ms: number, base: string) => void;
}

/** Playback is the state of catching up with one gap, and with those that follow before the listener is live again. */
interface Playback {
  backlog: Backlog;
  reader: BacklogReader;
  element: HTMLAudioElement;
  sink: FrameSink;
  stopped: AbortController;
  unmuteRoom: () => void;
  nearSince: number; // when playback came close to the live audio
  finishBy: number | undefined; // set while the last frames play
}

/** Resume watches a listener's connection. After a gap, it mutes the live audio and plays from where that stopped, faster, until it has caught up. */
export class Resume {
  readonly #session: Pick<SessionContext, "shown" | "role" | "me">;
  readonly #options: ResumeOptions;
  readonly #sessions = new Map<string, string>(); // the ID of the last WHEP session at each node
  #live = new LivePosition();
  #timer: ReturnType<typeof setInterval> | undefined;
  #reportedAt = -Infinity;
  #online = true;
  #playback: Playback | undefined;
  #deferred: (() => void) | undefined;

  constructor(session: Pick<SessionContext, "shown" | "role" | "me">, options: ResumeOptions) {
    this.#session = session;
    this.#options = options;
  }

  /** active reports whether the listener is in a gap or behind the live audio. */
  get active(): boolean {
    return this.#playback !== undefined;
  }

  /** ending reports whether the room has ended, and its last words are still playing. */
  get ending(): boolean {
    return this.#deferred !== undefined;
  }

  start(): void {
    if (playsFrames()) this.#timer ??= setInterval(() => this.#tick(), tickMs);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#live = new LivePosition();
    this.goLive();
  }

  /** goLive skips the rest of the missed audio. */
  goLive(): void {
    if (!this.#playback) return;
    this.#playback.stopped.abort();
    if (this.#deferred) queueMicrotask(this.#deferred);
    this.#playback = this.#deferred = undefined;
    this.#session.shown.set({ behind: null });
  }

  /** defer postpones the handling of the room's end until its last words have played, and reports whether that is necessary. */
  defer(handle: () => void): boolean {
    if (this.#playback && !this.#deferred) this.#playback.reader.reconnected();
    if (this.#playback) this.#deferred = handle;
    return this.active;
  }

  /** reload fetches the missed audio again. Call it when a user was removed or the language has changed. */
  reload(): void {
    if (!this.#playback || this.#playback.backlog.ended) return;
    this.#playback.backlog.discard();
    this.#playback.reader.restart();
  }

  /** allowed reports whether the user may be behind. */
  get #allowed(): boolean {
    const { view, settings, blocked, gone, restarts } = this.#session.shown.value;
    const invited = view?.invitations[this.#session.me ?? ""] !== undefined;
    return settings.catchUp && view?.state === "live" && !onStage(this.#session.role) && !invited && !blocked && !gone && !restarts;
  }

  #tick(): void {
    const now = performance.now();
    const { delayed, sound } = this.#session.shown.value;
    const wasOnline = this.#online;
    this.#online = delayed ? sound.at === "up" : this.#options.silentMs() < gapMinMs;
    if (this.#online) this.#observe(now);
    const heard = this.#live.at(now - this.#options.silentMs() - pauseMarginMs);
    if (!this.#allowed) this.goLive();
    else if (this.#playback) {
      const { reader } = this.#playback;
      if (this.#online && !wasOnline) reader.reconnected();
      this.#advance(this.#playback);
    } else if (wasOnline && !this.#online && !delayed && heard && !this.#options.busy()) this.#begin(heard);
  }

  /** observe tracks the position of the live audio. */
  #observe(now: number): void {
    const { peer, base, session } = this.#options.player;
    if (!peer) return;
    this.#sessions.set(base, session.slice(session.lastIndexOf("/") + 1));
    const [source] = peer.getReceivers()[0]?.getSynchronizationSources() ?? [];
    if (source) this.#live.played(now, peer, source.rtpTimestamp);
    if (now - this.#reportedAt < reportMs) return;
    this.#reportedAt = now;
    peer.getStats().then(
      (stats) => this.#live.report(performance.now(), peer, stats),
      () => undefined, // the connection has closed
    );
  }

  #begin(heard: Point): void {
    const { player, open, failed } = this.#options;
    const { base } = player;
    const began = performance.now() - gapMinMs;
    const stopped = new AbortController();
    const backlog = new Backlog(heard);
    const reader = new BacklogReader(backlog, base, {
      open: (at, since, signal) => open(at, { since: since.toISOString(), session: this.#sessions.get(at) ?? "" }, signal),
      current: () => (this.#online || this.ending ? player.base : ""),
      received: () => this.#playback && this.#advance(this.#playback),
    });
    const { element, unmuteRoom } = player.aside(stopped.signal);
    const fail = (error: unknown) => {
      if (stopped.signal.aborted) return;
      const offers = element.currentTime === 0 && !this.ending && (error as { slug?: string }).slug !== "nothing-kept";
      this.goLive();
      if (offers) failed(performance.now() - began, base);
    };
    this.#playback = { backlog, reader, element, unmuteRoom, stopped, sink: new FrameSink(element), nearSince: Infinity, finishBy: undefined };
    element.addEventListener("error", fail);
    element.addEventListener("ended", () => stopped.signal.aborted || this.goLive());
    element.play().catch(fail); // Safari wants a tap
    reader.run(stopped.signal).catch(fail);
  }

  /** advance feeds the element, sets its speed, and returns to the live audio when the time has come. */
  #advance(playback: Playback): void {
    const { backlog, element, sink, reader } = playback;
    const now = performance.now();
    if (playback.finishBy !== undefined) return now > playback.finishBy ? this.goLive() : undefined;
    const time = element.currentTime * 1000;
    sink.write(backlog.take(time + bufferMs));
    const played = backlog.playedAt(time);
    const live = backlog.positionOf(this.#live.at(now)!) - (this.#session.shown.value.delayed ? httpDelayMs : 0);
    const rate = rateOf(backlog, played, live, element.playbackRate);
    if (rate !== element.playbackRate) element.playbackRate = rate;
    const online = this.#online && !this.ending;
    playback.nearSince = online && live - played < nearMs ? Math.min(playback.nearSince, now) : Infinity;
    const starved = backlog.known - played < bufferMs && now - reader.waitingSince > (this.#online || this.ending ? onlineMaxMs : offlineMaxMs);
    if (backlog.ended ? backlog.speechEnd - played < bufferMs / 2 : online && mayRejoin(backlog, played, live)) this.#finish(playback, now);
    else if (starved || live - played > behindMaxMs || now - playback.nearSince > pauseWaitMs) this.goLive();
    else if (time > 0) this.#show(Math.max(1, Math.round((live - played) / 1000)), backlog.clockAt(played));
  }

  /** finish makes the live audio audible, and lets the element play the frames that it still has. */
  #finish(playback: Playback, now: number): void {
    if (playback.backlog.speechEnd === 0) return this.goLive(); // nobody spoke
    playback.finishBy = now + bufferMs;
    playback.sink.end();
    playback.unmuteRoom();
  }

  #show(seconds: number, at: number): void {
    const { behind } = this.#session.shown.value;
    if (behind?.seconds !== seconds || at - behind.at >= 500) this.#session.shown.set({ behind: { seconds, at } });
  }
}
