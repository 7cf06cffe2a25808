import type { Point } from "../core/backlog.ts";
import { Backlog, mayRejoin, pointAt, rateOf, usualRate } from "../core/backlog.ts";
import type { FrameSink } from "../media/frame-sink.ts";
import { openSink, streamsFrames } from "../media/frame-sink.ts";
import type { Aside } from "../media/output.ts";
import type { ReaderOptions } from "./backlog-reader.ts";
import { BacklogReader } from "./backlog-reader.ts";
import type { Behind } from "./session-state.ts";

/** How long playback waits for more data: during an outage, and while the network works. Nodes keep a minute. */
const offlineMaxMs = 62_000;
const onlineMaxMs = 10_000;
/** Playback has run out of audio, or is about to, when less than this is left. */
const lowMs = 2_000;
/** Automatic playback ends if it falls further behind than this. */
const behindMaxMs = 90_000;
/** After pauseWaitMs within nearMs of the live audio, playback switches without waiting for silence, because music may have none. */
const nearMs = 1_200;
const pauseWaitMs = 8_000;
/** The largest error of a time that comes from a Date header. */
const clockErrorMs = 2_500;
/** The next excerpt of a recording is fetched when less than this is left to play. */
const prefetchMs = 15_000;

/** Why playback has ended. */
export type Outcome = "caught up" | "nothing there" | "stopped";

/** Live describes the live audio. */
export interface Live {
  /** The packet that is playing, if that is known exactly. */
  point: Point | undefined;
  /** The approximate time on the node's clock. */
  clock: number;
  /** How far the audible room is behind point. */
  offsetMs: number;
  /** Whether packets arrive, and whether the room has ended. */
  online: boolean;
  ended: boolean;
}

/** The dependencies of a Playback. */
export interface PlaybackOptions extends Omit<ReaderOptions, "received" | "hungry"> {
  /** The last packet that the listener has heard, and the node that sent it. */
  heard: Point;
  base: string;
  /** Whether the listener has asked for this playback. They can then pause it. */
  requested: boolean;
  aside: (signal: AbortSignal) => Aside;
  live: () => Live;
  show: (behind: Behind) => void;
}

/** Playback mutes the live audio and plays the room from an earlier point, faster, until it has caught up. */
export class Playback {
  /** done settles when the listener is live again. It rejects if no audio could be played. */
  readonly done: Promise<Outcome>;
  /** Whether playback has failed to get the rest of the audio. */
  incomplete = false;
  readonly #options: PlaybackOptions;
  readonly #backlog: Backlog;
  readonly #reader: BacklogReader;
  readonly #aside: Aside;
  readonly #sink: FrameSink;
  readonly #stopped = new AbortController();
  #outcome: Outcome | { error: unknown } = "stopped";
  #first: number | undefined; // the position of the first frame
  #played = 0;
  #nearSince = Infinity; // when playback came close to the live audio
  #finishBy: number | undefined; // set while the last frames play

  constructor(options: PlaybackOptions) {
    const { signal } = this.#stopped;
    this.#options = options;
    this.#backlog = new Backlog(options.heard);
    this.#aside = options.aside(signal);
    this.done = new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => (typeof this.#outcome === "string" ? resolve(this.#outcome) : reject(this.#outcome.error)));
    });
    this.#sink = openSink(this.#aside.element, signal, (error) => this.#end(error === undefined ? "caught up" : { error }));
    const hungry = () => this.#first === undefined || this.#backlog.known - this.#played < prefetchMs;
    this.#reader = new BacklogReader(this.#backlog, options.base, { ...options, hungry, received: () => this.advance() });
    this.#reader.run(signal).catch((error: unknown) => {
      this.incomplete = true;
      if (this.#backlog.speechEnd > 0)
        this.#backlog.ended = true; // play what has arrived
      else this.#end((error as { slug?: string }).slug === "nothing-kept" ? "nothing there" : { error });
    });
  }

  /** started reports whether any audio has played. */
  get started(): boolean {
    return this.#first !== undefined;
  }

  /** playedAt is when the audio that is playing was live, by the node's clock. */
  get playedAt(): number {
    return this.#backlog.clockAt(this.#played);
  }

  stop(): void {
    this.#end("stopped");
  }

  /** setPaused pauses or resumes playback. Audio that is still loading cannot be paused. */
  setPaused(paused: boolean): void {
    const { element } = this.#aside;
    if (element.ended || (paused && !this.started)) return;
    if (paused) element.pause();
    else element.play().catch(() => undefined); // playback was stopped meanwhile
    this.advance();
  }

  /** reconnected reports that the network works again. */
  reconnected(): void {
    this.#reader.reconnected();
  }

  /** starved reports that the node has had no audio for ms. */
  starved(ms: number): void {
    this.#reader.starved(ms);
  }

  /** reload fetches the rest of the audio again. Call it when a user was removed or the language has changed. */
  reload(): void {
    if (this.#backlog.ended) return this.stop();
    this.#backlog.discard();
    this.#reader.restart();
  }

  /** advance feeds the sink, sets its speed, and returns to the live audio once it has caught up. Call it ten times a second. */
  advance(): void {
    const now = performance.now();
    if (this.#stopped.signal.aborted) return;
    if (this.#finishBy !== undefined) return now > this.#finishBy ? this.#end("caught up") : undefined;
    const backlog = this.#backlog;
    if (backlog.ended && backlog.speechEnd === 0) return this.#end("nothing there");
    const { element } = this.#aside;
    const { point, clock, offsetMs, online, ended } = this.#options.live();
    const { time, aheadMs, stalled } = this.#sink;
    this.#sink.write(backlog.take(time + aheadMs, stalled));
    if (backlog.ended && backlog.drained) this.#sink.end();
    const played = (this.#played = backlog.playedAt(time));
    if (time > 0) this.#first ??= played;
    const live = (point ? backlog.positionOf(point) : Math.max(backlog.known, backlog.positionOf(pointAt(clock - clockErrorMs)))) - offsetMs;
    const rate = rateOf(backlog, played, this.#options.recorded ? played : live, element.playbackRate); // a recording is too long for the maximum rate
    if (rate !== element.playbackRate) element.playbackRate = element.defaultPlaybackRate = rate;
    const paused = this.started && element.paused && !element.ended;
    const joinable = online && !ended && !paused;
    this.#nearSince = joinable && Math.abs(live - played) < nearMs ? Math.min(this.#nearSince, now) : Infinity;
    const patience = (online || ended ? onlineMaxMs : offlineMaxMs) + this.#reader.slackMs;
    const starved = !paused && !backlog.ended && backlog.drained && (stalled || backlog.known - played < lowMs) && now - this.#reader.waitingSince > patience;
    if (!backlog.ended && joinable && mayRejoin(backlog, played, live)) this.#finish(now);
    else if (now - this.#nearSince > (streamsFrames() ? pauseWaitMs : 0)) this.#end("caught up");
    else if (starved || (!this.#options.requested && live - played > behindMaxMs)) {
      this.incomplete = true;
      this.#end(this.started ? "stopped" : "nothing there");
    } else this.#show(played, live, paused);
  }

  /** finish makes the live audio audible, and lets the sink play the frames that it still has. */
  #finish(now: number): void {
    if (this.#backlog.speechEnd === 0) return this.#end("nothing there");
    this.#finishBy = now + lowMs;
    this.#aside.element.playbackRate = usualRate;
    this.#aside.unmuteRoom();
    this.#sink.end();
  }

  #show(played: number, live: number, paused: boolean): void {
    const { requested, show } = this.#options;
    if (!requested && !this.started) return;
    const progress = this.#first === undefined ? 0 : (played - this.#first) / Math.max(1, live - this.#first);
    const seconds = this.started ? Math.max(1, Math.round((live + this.#options.delayMs() - played) / 1000)) : 0;
    show({ seconds, at: this.#backlog.clockAt(played), controls: requested ? { paused, progress } : null });
  }

  #end(outcome: Outcome | { error: unknown }): void {
    if (this.#stopped.signal.aborted) return;
    this.#outcome = outcome;
    this.#stopped.abort();
  }
}
