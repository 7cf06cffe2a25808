// Plays earlier audio in place of the live audio. It loads on demand, and the public client serves it as /client/v1-resume.js.
import type { Api } from "../core/api.ts";
import type { Point } from "../core/backlog.ts";
import { pointAt } from "../core/backlog.ts";
import type { Excerpt } from "../core/excerpt.ts";
import { LivePosition } from "../core/live-position.ts";
import { onStage } from "../core/view.ts";
import { playsFrames, streamsFrames } from "../media/frame-sink.ts";
import type { Player } from "../media/player.ts";
import { OutageGate } from "./outage-gate.ts";
import type { Outcome } from "./playback.ts";
import { Playback } from "./playback.ts";
import type { Behind, SessionContext } from "./session-state.ts";

const tickMs = 100;
const reportMs = 1_000;
/** The shortest gap after which playback continues where it stopped. Audio that trickles in and falls this far behind also counts as a gap. */
const gapMinMs = 2_000;
/** So does delayed audio that skips ahead by this much. */
const skipMinMs = 1_000;
/** A gap that begins in a pause may have begun this much earlier than it was noticed, because nodes send little during pauses. */
const pauseMarginMs = 500;
/** A gap that does not play automatically is offered for offerMs if its length is within these bounds. Nodes keep a minute. */
const offerMinMs = 3_000;
const offerMaxMs = 60_000;
const offerMs = 20_000;
/** How far the HTTP stream is behind WebRTC. */
const httpDelayMs = 3_000;
/** A node that sends keepalives this often, but no audio, is cut off from the room. */
const keepaliveMs = 500;

/** Source selects the offered gap, or the recording from its start or from the bookmark. */
export type Source = "gap" | "recording" | "bookmark";

/** The dependencies of Resume. */
export interface ResumeOptions {
  api: Pick<Api, "gate">;
  player: Pick<Player, "aside" | "base" | "peer" | "session" | "stats">;
  /** Returns for how long no packet has arrived. */
  silentMs: () => number;
  /** Returns the other nodes that can serve the room. */
  others: () => readonly string[];
  /** Returns the approximate time on the node's clock. */
  clock: () => number;
  /** Opens the catch-up stream of the node at base. */
  open: (base: string, query: Record<string, string>, signal: AbortSignal) => Promise<Response>;
  /** Fetches the excerpt of the recording that starts at a time, or null if there is none. */
  excerpt: (base: string, since: number) => Promise<Excerpt | null>;
}

/** Gap is audio that the listener has missed in one or more outages. */
interface Gap {
  heard: Point; // the last packet before it
  base: string; // the node that sent that packet
  starved?: boolean; // that node was missing the audio too
  ms: number;
  expires: number;
}

/** Resume watches a listener's connection, and decides when earlier audio plays: after a gap, or on request. */
export class Resume {
  readonly #session: Pick<SessionContext, "shown" | "role" | "me">;
  readonly #options: ResumeOptions;
  readonly #sessions = new Map<string, string>(); // the ID of the last WHEP session at each node
  #live = new LivePosition();
  #timer: ReturnType<typeof setInterval> | undefined;
  #tickedAt = 0;
  #reportedAt = -Infinity;
  #online = true;
  #invited = false;
  #unsubscribe: (() => void) | undefined;
  #audio: { peer: object; packets: number; at: number } | undefined; // when audio last arrived
  #lostUntil = 0;
  #gate: OutageGate | undefined;
  #delayMinMs = Infinity; // the least delay of the live audio since the listener went live
  #gap: Gap | undefined;
  #playing: { playback: Playback; source: Source; requested: boolean } | undefined;
  #abandonedMs = 0;
  #deferred: (() => void) | undefined;

  constructor(session: Pick<SessionContext, "shown" | "role" | "me">, options: ResumeOptions) {
    this.#session = session;
    this.#options = options;
  }

  /** ending reports whether the room has ended, and its last words are still playing. */
  get ending(): boolean {
    return this.#deferred !== undefined;
  }

  /** replay says whether earlier audio is playing or about to, and how much of it has failed to play in total. */
  get replay(): { active: boolean; abandonedMs: number } {
    return { active: this.#playing !== undefined, abandonedMs: this.#abandonedMs };
  }

  start(): void {
    this.#timer ??= setInterval(() => this.#tick(), tickMs);
    this.#unsubscribe ??= this.#followSystem();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#unsubscribe?.();
    this.#timer = this.#unsubscribe = undefined;
    this.#live = new LivePosition();
    this.#audio = undefined;
    this.#holdRequests(false);
    this.#session.shown.set({ lost: 0 });
    this.#interrupt();
  }

  /** play plays earlier audio on request. Call it during a user gesture. */
  play(source: Source): Promise<Outcome> {
    const gap =
      source === "gap" ? this.#gap : { heard: pointAt(source === "bookmark" ? this.#session.shown.value.bookmark : 0), base: this.#options.player.base };
    this.goLive();
    return gap ? this.#begin(gap, source, true).done : Promise.resolve("nothing there");
  }

  setPaused(paused: boolean): void {
    this.#playing?.playback.setPaused(paused);
  }

  /** goLive skips the rest of the earlier audio, and withdraws all offers. */
  goLive(): void {
    this.#gap = undefined;
    this.#release();
    this.#session.shown.set({ bookmark: 0 });
  }

  /** interrupt is like goLive, but keeps the position in the recording. */
  #interrupt(): void {
    if (this.#playing && this.#playing.source !== "gap") this.#session.shown.set({ bookmark: this.#playing.playback.playedAt });
    this.#gap = undefined;
    this.#release();
  }

  /** defer postpones the handling of the room's end until its last words have played, and reports whether that is necessary. */
  defer(handle: () => void): boolean {
    if (this.#playing?.source !== "gap") return false;
    if (!this.#deferred) this.#playing.playback.reconnected();
    this.#deferred = handle;
    return true;
  }

  /** reload fetches the earlier audio again. Call it when a user was removed or the language has changed. */
  reload(): void {
    this.#playing?.playback.reload();
  }

  #release(): void {
    this.#playing?.playback.stop();
    if (this.#deferred) queueMicrotask(this.#deferred);
    this.#playing = this.#deferred = undefined;
    this.#delayMinMs = Infinity;
    this.#session.shown.set({ behind: null, missed: 0 });
  }

  #tick(): void {
    const now = performance.now();
    const { view, settings, blocked, gone, restarts, delayed, sound } = this.#session.shown.value;
    const wasOnline = this.#online;
    const wasInvited = this.#invited;
    const silentMs = this.#withoutAudioMs(now);
    this.#online = delayed ? sound.at === "up" : silentMs < gapMinMs;
    this.#holdRequests(!delayed && !restarts && this.#options.silentMs() >= gapMinMs);
    const starved = wasOnline && !this.#online && !delayed && this.#options.silentMs() < keepaliveMs;
    this.#invited = view?.invitations[this.#session.me ?? ""] !== undefined;
    const interrupted = this.#online ? this.#observe(now) : undefined;
    const automatic = settings.catchUp && streamsFrames() && !this.#invited && !blocked;
    const listens = view?.state === "live" && !onStage(this.#session.role) && !gone && !restarts;
    if (!listens || (this.#invited && !wasInvited) || (this.#playing?.requested === false && !automatic)) this.#interrupt();
    else if (this.#playing) {
      if (this.#online && !wasOnline) this.#playing.playback.reconnected();
      if (starved) this.#playing.playback.starved(silentMs);
      this.#playing.playback.advance();
    } else if (wasOnline && !this.#online && !delayed) {
      const since = silentMs + pauseMarginMs;
      const heard = this.#live.at(now - since) ?? pointAt(this.#options.clock() - since);
      this.#gap ??= { heard, base: this.#options.player.base, starved, ms: 0, expires: Infinity };
      this.#gap.ms += silentMs;
      if (automatic) this.#begin({ heard, base: this.#options.player.base, starved }, "gap", false);
    } else if (interrupted && automatic) this.#begin({ heard: interrupted, base: this.#options.player.base }, "gap", false);
    this.#offer(now, wasOnline ? 0 : now - this.#tickedAt);
    this.#tickedAt = now;
  }

  #holdRequests(hold: boolean): void {
    if (hold === (this.#gate !== undefined)) return;
    this.#gate?.open();
    this.#options.api.gate = this.#gate = hold ? new OutageGate() : undefined;
  }

  /** withoutAudioMs returns for how long no audio has arrived. Keepalives do not count, and a silent room still sends a packet every 400 ms. */
  #withoutAudioMs(now: number): number {
    const { player, silentMs } = this.#options;
    const { stats } = player;
    let packets = 0;
    for (const entry of stats?.report.values() ?? []) if (entry.type === "inbound-rtp") packets += entry.packetsReceived;
    if (stats && packets > (stats.peer === this.#audio?.peer ? this.#audio.packets : 0)) this.#audio = { peer: stats.peer, packets, at: now };
    if (onStage(this.#session.role) || this.#session.shown.value.delayed) this.#audio = undefined;
    // If the page's timers have stopped, the statistics are stale until the next tick.
    if (this.#audio && this.#online) this.#audio.at = Math.min(now, this.#audio.at + Math.max(0, now - this.#tickedAt - keepaliveMs));
    return Math.max(silentMs(), now - (this.#audio?.at ?? now));
  }

  /**
   * followSystem pauses and resumes earlier audio with the room's output, for example when headphones are unplugged, until the returned function is
   * called. A pause ends automatic playback. Ticks cannot do this, because a hidden page's timers can miss a whole pause.
   */
  #followSystem(): () => void {
    const { shown } = this.#session;
    let { blocked } = shown.value;
    return shown.subscribe(() => {
      if (blocked === shown.value.blocked) return;
      ({ blocked } = shown.value);
      if (blocked && this.#playing?.requested === false) this.#interrupt();
      else this.setPaused(blocked);
    });
  }

  /** lose tells the listener of audio that cannot be played. */
  #lose(ms: number): void {
    this.#lostUntil = performance.now() + offerMs;
    this.#session.shown.set({ lost: this.#session.shown.value.lost + Math.round(ms / 1000) });
  }

  /** offer shows the length of a gap that has not played. offlineMs is for how long the network was down since the last call. */
  #offer(now: number, offlineMs: number): void {
    const gap = this.#gap;
    if (gap && offlineMs > 0) Object.assign(gap, { ms: gap.ms + offlineMs, expires: now + offerMs });
    if (gap && (now > gap.expires || this.#playing?.playback.started)) this.#gap = undefined;
    const ms = this.#gap?.ms ?? 0;
    if (now > this.#lostUntil) this.#session.shown.set({ lost: 0 });
    if (!this.#online) return;
    const pending = !this.#playing && ms >= offerMinMs;
    if (pending && (ms > offerMaxMs || !playsFrames())) {
      this.#gap = undefined;
      this.#lose(ms);
    }
    this.#session.shown.set({ missed: pending && this.#gap ? Math.round(ms / 1000) : 0 });
  }

  /** observe tracks the position of the live audio. If that has fallen behind or has skipped ahead, it returns the last packet in order. */
  #observe(now: number): Point | undefined {
    const { peer, base, session } = this.#options.player;
    if (!peer) return undefined;
    this.#sessions.set(base, session.slice(session.lastIndexOf("/") + 1));
    if (now - this.#reportedAt >= reportMs) {
      this.#reportedAt = now;
      peer.getStats().then(
        (stats) => this.#live.report(performance.now(), peer, stats),
        () => undefined, // the connection has closed
      );
    }
    const before = { point: this.#live.at(-Infinity), delayMs: this.#live.delayMs };
    const [source] = peer.getReceivers()[0]?.getSynchronizationSources() ?? [];
    if (source) this.#live.played(now, peer, source.rtpTimestamp);
    const { delayMs } = this.#live;
    this.#delayMinMs = Math.min(this.#delayMinMs, delayMs);
    if (before.delayMs - delayMs >= skipMinMs) return before.point;
    return delayMs - this.#delayMinMs >= gapMinMs ? this.#live.at(-Infinity) : undefined;
  }

  #begin({ heard, base, starved }: Pick<Gap, "heard" | "base" | "starved">, source: Source, requested: boolean): Playback {
    const { player, open, excerpt, clock, others } = this.#options;
    const playback = new Playback({
      heard,
      base,
      requested,
      aside: (signal) => player.aside(signal),
      open: (at, since, signal) => open(at, { since: since.toISOString(), session: this.#sessions.get(at) ?? "" }, signal),
      recorded: source === "gap" ? undefined : excerpt,
      others,
      lost: (ms) => {
        if (!requested) this.#abandonedMs += ms;
        this.#lose(ms);
      },
      current: () => (this.#online || this.ending ? player.base : ""),
      clock,
      delayMs: () => this.#live.delayMs,
      live: () => {
        const offsetMs = this.#session.shown.value.delayed ? httpDelayMs : 0;
        return { point: this.#live.at(performance.now()), clock: clock(), offsetMs, online: this.#online, ended: this.ending };
      },
      show: (behind) => this.#show(behind),
    });
    this.#playing = { playback, source, requested };
    const ended = (failed: boolean) => {
      if (this.#playing?.playback !== playback) return;
      if (!failed) return source === "gap" ? this.#interrupt() : this.goLive();
      if (requested) return this.#interrupt();
      const ms = Math.max(0, clock() - playback.playedAt);
      this.#abandonedMs += ms;
      // The rest is offered instead, or reported as lost.
      if (!this.#gap || ms > offerMaxMs) this.#gap = { heard: pointAt(playback.playedAt), base, ms, expires: performance.now() + offerMs };
      this.#release();
    };
    playback.done.then(
      () => ended(playback.incomplete),
      () => ended(true),
    );
    if (starved) playback.starved(0);
    playback.advance();
    return playback;
  }

  /** show updates the state if the listener would notice the change. */
  #show(next: Behind): void {
    const { behind } = this.#session.shown.value;
    const same = behind?.seconds === next.seconds && next.at - behind.at < 500 && behind.controls?.paused === next.controls?.paused;
    if (!same) this.#session.shown.set({ behind: next });
  }
}
