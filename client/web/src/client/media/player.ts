import type { Api, OfferFlag } from "../core/api.ts";
import type { Line } from "../core/line.ts";
import { Problem } from "../core/problem.ts";
import type { MoveReason, Route } from "../core/route.ts";
import { anySignal } from "../core/signals.ts";
import type { Source } from "../core/speaking.ts";
import { receivedOf } from "../core/liveness.ts";
import type { Received } from "../room/guard.ts";
import { Reconnector } from "../room/reconnector.ts";
import { sleep } from "../room/sleep.ts";
import type { Aside } from "./output.ts";
import { Output } from "./output.ts";
import { ended, negotiate, openPeer } from "./peer.ts";
import { hasWebRTC, playsFiles, playsLive } from "./platform.ts";

/** A listener receives the room's mix on one track. */
export const listenerTracks = 1;

/** How long WebRTC connections to reachable nodes may keep failing before the player falls back to the HTTP stream. */
const fallbackMs = 8_000;
/** How long the player waits before it tries WebRTC again. The wait doubles up to retryMaxMs. */
const retryMinMs = 15_000;
const retryMaxMs = 240_000;
/** An HTTP stream can stop without an event. It is replaced if it has not advanced for this long. */
const streamStallMs = 10_000;
/** After this many nodes in a row have referred the listener to another, the listener waits in line at the next one. */
const referralsMax = 3;

/** A planned switchover waits up to pauseWaitMs for a pause in speech that lasts pauseMs. It checks every pollMs. */
const pauseMs = 120;
const pauseWaitMs = 1_000;
const pollMs = 20;
/** How long a change of language waits for the new channel's audio. The node may have to subscribe to it first. */
const channelWaitMs = 3_000;

/** How long the player waits for the event feed to report a room's end before it reconnects. */
const feedWaitMs = 5_000;

/** The dependencies and callbacks of a Player. */
export interface PlayerOptions {
  api: Api;
  room: string;
  route: Route;
  /** Returns the pass that readmits the listener to a locked room, or "" if there is none. */
  pass: () => string;
  /** Returns whether new connections ask for the low-bitrate rendition. */
  saveData?: () => boolean;
  /** Returns whether new connections must wait for the room to start. */
  wait?: () => boolean;
  /** If the user has not joined yet, returns a promise that resolves when they do. New connections are held until then. */
  joining?: () => Promise<void> | undefined;
  /** Returns whether the room keeps attendance. The HTTP stream must then identify the listener. */
  attendance?: () => boolean;
  /** Called if the mesh is full and has a CDN. The connection fails when the result resolves. */
  overflow?: (cdn: string) => Promise<void>;
  changed: (line: Line, error: unknown) => void;
  /** Called when playback starts or stops waiting for a tap. */
  blocked: (blocked: boolean) => void;
  /** Called with whether the room plays as an HTTP stream. */
  delayed?: (delayed: boolean) => void;
  /** Called when a WebRTC connection to this node has replaced the HTTP stream. */
  recovered?: (base: string) => void;
}

/** Player receives a room's audio: by WebRTC, or as an HTTP stream where that is not possible. */
export class Player {
  /** The origin of the node that supplies the audio, or that supplied it last. */
  base = "";
  /** The URL of the last WHEP session that played, or "". */
  session = "";
  /** The statistics that the last call to received has fetched. */
  stats: { peer: RTCPeerConnection; report: RTCStatsReport } | undefined;
  /** Whether the listener accepts a CDN instead of waiting, and whether they did at the last offer. */
  overflows = true;
  offeredOverflow = true;
  /** detour may play the room in place of a connection, and segments is then its source. See Overflow. */
  detour: ((opened: () => void, signal: AbortSignal) => Promise<void> | undefined) | undefined;
  segments: { sources(): Source[] } | undefined;
  readonly output: Output;
  readonly #reconnector: Reconnector;
  readonly #options: PlayerOptions;
  #over = false; // the room has ended
  #closedByNode: { session: string; reason?: Promise<string> } | undefined;
  #lost = ""; // the URL of a session that has lost its connection; it stays open so that its replacement gets its place
  readonly #place = crypto.getRandomValues(new Uint32Array(4)).join("-"); // lets an HTTP stream keep the place of the previous one
  #tracks = listenerTracks;
  #receivers: RTCRtpReceiver[] = [];
  #current: { peer: RTCPeerConnection; over: Promise<void>; language: string } | undefined;
  #language = "";
  #choice = new AbortController(); // aborted when the language changes, which cancels the connections that do not play yet
  #starting: MoveReason | undefined; // the reason for the move, set only while escape starts an attempt
  // Cancels the connection attempt that approach started. That attempt is optional, because the current connection
  // still plays.
  #optional: AbortController | undefined;
  #failing: number | undefined; // when WebRTC connections to reachable nodes began to fail
  #referrals = 0; // refusals by nodes that named another, since a node last accepted a session
  #streams = false; // use the HTTP stream, because WebRTC has failed

  constructor(options: PlayerOptions) {
    this.#options = options;
    this.output = new Output(options.blocked);
    this.#reconnector = new Reconnector({ attempt: (opened, signal, base) => this.#attempt(opened, signal, base), changed: options.changed, route: options.route });
  }

  get line(): Line {
    return this.#reconnector.line;
  }

  /** peer is the connection that is playing, if there is one. */
  get peer(): RTCPeerConnection | undefined {
    return this.#current?.peer;
  }

  /** streamSeconds is how much of the HTTP stream has played. */
  get streamSeconds(): number {
    return this.output.seconds;
  }

  /** unlock starts or resumes playback. It must be called during a user gesture. */
  unlock(): void {
    this.output.unlock();
  }

  /** aside provides an element that plays in place of the room; see Output. */
  aside(signal: AbortSignal): Aside {
    return this.output.aside(signal);
  }

  /**
   * play starts receiving the room on the given number of tracks. If the current connection has fewer tracks, it is
   * replaced without a gap. If it has more, it is kept, because the node sends the mix on the first track to a speaker
   * who has left the stage.
   */
  play(tracks: number): void {
    const idle = this.#reconnector.line.at === "off" || this.#reconnector.line.at === "refused";
    if (!idle && tracks <= this.#tracks) return;
    this.#tracks = tracks;
    this.#over = false;
    if (idle) this.#reconnector.start();
    else this.move();
  }

  /** language is the interpretation channel that the player requests, or "" for the original. */
  get language(): string {
    return this.#language;
  }

  /** setLanguage switches to another channel without an audible gap. */
  setLanguage(language: string): void {
    this.#language = language;
    this.#choice.abort();
    this.#choice = new AbortController();
    this.move();
  }

  /** move switches to the route's node without an audible gap. */
  move(): void {
    this.#optional?.abort();
    if (this.#reconnector.line.at !== "off") this.#reconnector.replace();
  }

  /**
   * escape tries to fail over to the node at base, and reports whether a session there connected before signal aborted.
   * See Reconnector.
   */
  escape(base: string, signal: AbortSignal, reason: MoveReason = "failed"): Promise<boolean> {
    this.#optional?.abort();
    this.#starting = reason;
    const outcome = this.#reconnector.escape(base, signal); // starts the attempt before it returns
    this.#starting = undefined;
    return outcome;
  }

  /**
   * approach tries to open a WebRTC session at the node at base while the current connection keeps playing. It reports
   * whether the player switched to the new session.
   */
  approach(base: string, reason: MoveReason = "nearer"): Promise<boolean> {
    const optional = new AbortController();
    const outcome = this.escape(base, optional.signal, reason).catch(() => false);
    this.#optional = optional;
    return outcome;
  }

  /** received returns the byte count of the connection that is playing, or undefined if there is none. */
  async received(): Promise<Received | undefined> {
    if (!this.#current) return undefined;
    const { peer, over } = this.#current;
    const report = await Promise.race([peer.getStats(), over]); // Firefox never settles getStats if the connection closes meanwhile
    if (report) this.stats = { peer, report };
    return report ? { session: peer, bytes: receivedOf(report) } : undefined;
  }

  /** kick retries the connection immediately. */
  kick(): void {
    this.#reconnector.kick();
  }

  /** pause pauses playback until the next unlock. The connection stays open. See Output. */
  pause(awake = false): void {
    this.output.pause(awake);
  }

  /** interrupted handles the start or end of a phone call. */
  interrupted(is: boolean): void {
    this.output.interrupted(is);
  }

  /** forgetCall keeps the end of the current interruption from resuming playback. */
  forgetCall(): void {
    this.output.forgetCall();
  }

  /**
   * close stops the audio until the next unlock and play. If the room is over, no DELETE request is sent, because the
   * node ends all sessions itself.
   */
  close(over = false): void {
    this.#over = over;
    this.disconnect();
    this.output.close();
  }

  /** disconnect is like close, but play works again without an unlock. */
  disconnect(): void {
    this.#reconnector.stop();
    this.#hangUpLost();
    this.#receivers = [];
    this.#failing = this.#closedByNode = undefined;
  }

  /** sources returns the recent contributing sources of all tracks. */
  sources(): Source[] {
    return this.segments?.sources() ?? this.#receivers.flatMap((receiver) => receiver.getContributingSources());
  }

  /**
   * mix sets each track's volume to what volumeOf returns for it and its recent sources, or keeps it if that is undefined.
   * Phones that only allow hardware volume control ignore it.
   */
  mix(volumeOf: (sources: number[], track: MediaStreamTrack) => number | undefined): void {
    this.#receivers.forEach((receiver, i) => {
      const volume = volumeOf(receiver.getContributingSources().map(({ source }) => source), receiver.track);
      if (volume !== undefined) this.output.setTrackVolume(i, volume);
    });
  }

  /** setVolume sets the volume of the whole room, from 0 to 1. */
  setVolume(volume: number): void {
    this.output.setVolume(volume);
  }

  /** playOn selects the output device; "" is the browser's default. */
  playOn(device: string): Promise<void> {
    return this.output.playOn(device);
  }

  #attempt(opened: () => void, signal: AbortSignal, base: string): Promise<void> {
    if (!playsLive()) return Promise.reject(new Problem(415, "This browser supports neither WebRTC nor Ogg Opus.", "unplayable"));
    const streams = !hasWebRTC() || (this.#streams && this.#starting === undefined);
    const reason = this.#starting ?? this.#options.route.reason;
    return this.detour?.(opened, signal) ?? (streams ? this.#stream(opened, signal, base) : this.#connect(opened, signal, base, reason));
  }

  async #connect(opened: () => void, signal: AbortSignal, base: string, reason: MoveReason): Promise<void> {
    const { api, room, route, pass, saveData } = this.#options;
    const closed = this.#closedByNode;
    if (closed) {
      // A room's end can close the audio before the feed reports it. The whole audience would then fail over in vain.
      if ((await (closed.reason ??= api.endedBecause(closed.session, signal))) === "over") await sleep(feedWaitMs, signal);
      signal.throwIfAborted();
    }
    const began = performance.now();
    const language = this.#language;
    const choice = this.#choice.signal;
    const peer = openPeer();
    let session: string | null = null;
    let joining: Promise<void> | undefined; // set if the session is held
    let started: Promise<boolean> | undefined;
    const refusal = new AbortController(); // aborted if the held session does not start
    const start = async (url: string) => {
      if (peer.signalingState === "closed") return false;
      await api.start(url, signal).catch((error: unknown) => refusal.abort(error));
      return true;
    };
    const accepted = (url: string | null) => {
      session = url;
      started = joining?.then(() => start(url ?? "")); // in parallel with the handshake
      this.#referrals = 0;
      this.#hangUpLost();
      route.answered(base);
    };
    const replaces = () => {
      const kept = base === this.base && (this.#current ? this.session : this.#lost);
      return (kept || (session ?? "")).split("/").pop()!;
    };
    try {
      const receivers = Array.from({ length: this.#tracks }, () => peer.addTransceiver("audio", { direction: "recvonly" }).receiver);
      const moved = base === (this.base || route.own) ? "" : reason;
      const flags = () => this.#flags(!!(joining = this.#options.joining?.()), moved);
      const options = { pass: pass(), moved, saveData: saveData?.() ?? false, flags, language, replaces, accepted };
      await negotiate({ peer, api, base, room, kind: "whep", signal: anySignal(signal, refusal.signal), ...options }).catch(async (error: unknown) => {
        if (joining && error instanceof Problem) throw error;
        if (error instanceof Problem && error.cdn) await this.#options.overflow?.(error.cdn);
        if (error instanceof Problem && error.slug === "elsewhere") this.#referrals++;
        if (session !== null && !signal.aborted && !this.#current) this.#failed(began);
        throw error;
      });
      this.#failing = undefined;
      if (started && !(await Promise.race([started, ended(peer, signal)]))) return;
      refusal.signal.throwIfAborted();
      const tracks = receivers.map(({ track }) => track);
      choice.throwIfAborted();
      const switching = language !== this.#current?.language;
      if (this.#current && moved !== "failed" && (moved !== "" || switching)) await this.#handOver(receivers, signal, switching);
      else this.output.play(tracks);
      this.#receivers = receivers;
      const over = ended(peer, signal);
      this.#current = { peer, over, language };
      this.session = session ?? "";
      this.#watchClose(peer, receivers[0]?.transport);
      this.#opened(base, false);
      opened();
      return await over;
    } catch (error) {
      if (!joining || !(error instanceof Problem) || this.#options.joining?.()) throw error;
    } finally {
      const lost = this.peer === peer && !signal.aborted;
      if (this.peer === peer) this.#current = undefined;
      peer.close();
      if (lost) this.#lost = this.session;
      else if (session !== null && !this.#over) api.hangUp(session);
    }
    // The user has joined, but the node has refused the held session. An ordinary one may be admitted, or gets a position in line.
    return this.#connect(opened, signal, base, reason);
  }

  #hangUpLost(): void {
    if (this.#lost && !this.#over) this.#options.api.hangUp(this.#lost);
    this.#lost = "";
  }

  /** watchClose notes when the node closes the current connection. A node that fails cannot do that. */
  #watchClose(peer: RTCPeerConnection, transport: RTCDtlsTransport | null | undefined): void {
    this.#closedByNode = undefined;
    transport?.addEventListener("statechange", () => {
      if (transport.state === "closed" && this.peer === peer) this.#closedByNode = { session: this.session };
    });
  }

  #flags(hold: boolean, moved: string): OfferFlag[] {
    this.offeredOverflow = this.overflows;
    const overflow = this.overflows && (!this.#current || moved !== ""); // a listener whose connection works keeps it
    const flags = { wait: this.#options.wait?.(), hold, overflow, "sent-on": this.#referrals >= referralsMax && !this.#current };
    return (Object.keys(flags) as OfferFlag[]).filter((flag) => flags[flag]);
  }

  /**
   * handOver plays a new connection muted alongside the old one until its jitter buffer is filled, and then swaps them.
   * The two nodes have different delays, so the swap skips or repeats a little audio. It therefore waits briefly for a
   * pause in speech. When switching languages, it also swaps as soon as the new channel is audible.
   */
  async #handOver(receivers: readonly RTCRtpReceiver[], signal: AbortSignal, switching: boolean): Promise<void> {
    const choice = this.#choice.signal;
    const { swap } = this.output.prepare(receivers.map(({ track }) => track));
    const began = performance.now();
    let spoken = { at: began, last: 0 };
    for (let now = began; this.#current && now - spoken.at < pauseMs && now - began < (switching ? channelWaitMs : pauseWaitMs); now = performance.now()) {
      await sleep(pollMs, signal);
      signal.throwIfAborted();
      choice.throwIfAborted();
      if (switching && receivers.some((receiver) => receiver.getContributingSources().length > 0)) break;
      const last = Math.max(0, ...[...this.#receivers, ...receivers].flatMap((receiver) => receiver.getContributingSources()).map(({ timestamp }) => timestamp));
      if (last !== spoken.last) spoken = { at: performance.now(), last };
    }
    swap();
  }

  /** failed records that a node accepted a session whose media never connected. */
  #failed(began: number): void {
    this.#failing ??= began;
    this.#streams = performance.now() - this.#failing >= fallbackMs && playsFiles();
  }

  #opened(base: string, delayed: boolean): void {
    this.base = base;
    this.#streams = delayed;
    this.#options.delayed?.(delayed);
  }

  /** stream plays the room over HTTP, a few seconds behind. */
  async #stream(opened: () => void, signal: AbortSignal, base: string): Promise<void> {
    const url = this.#options.api.stream(base, this.#options.room, this.#options.attendance?.(), this.#language, this.#place);
    const { element, swap } = this.output.prepare([url]);
    if (!element) return;
    const listening = new AbortController();
    const once = { once: true, signal: listening.signal };
    let started = false;
    const start = () => {
      started = true;
      swap();
      this.#receivers = [];
      this.#opened(base, true);
      opened();
      if (hasWebRTC()) void this.#recover(listening.signal);
    };
    try {
      await new Promise<void>((resolve, reject) => {
        signal.addEventListener("abort", () => resolve(), once);
        this.#choice.signal.addEventListener("abort", () => started || resolve(), once);
        element.addEventListener("loadedmetadata", () => this.#options.route.answered(base), once);
        element.addEventListener("canplay", start, once);
        element.addEventListener("ended", () => resolve(), once);
        element.addEventListener("error", () => reject(element.error), once);
        element.addEventListener("canplay", () => this.#watchStream(element, listening.signal).catch(reject), once);
      });
    } catch (error) {
      this.#streams = false; // try WebRTC next: unlike an audio element, it reveals why a node refuses
      throw error;
    } finally {
      listening.abort();
      this.output.stop(element, url);
    }
  }

  /** watchStream rejects if the stream stops while it should play. */
  async #watchStream(element: HTMLAudioElement, signal: AbortSignal): Promise<void> {
    let last = { position: NaN, idleMs: 0 };
    for (const stepMs = 1_000; !signal.aborted; await sleep(stepMs, signal)) {
      const position = element.currentTime;
      last = { position, idleMs: position === last.position && !this.output.waits ? last.idleMs + stepMs : 0 };
      if (last.idleMs >= streamStallMs) throw new Error("the HTTP stream has stopped");
    }
  }

  /**
   * recover runs while the HTTP stream plays. It tries WebRTC at one node after another, so that the player can switch
   * back.
   */
  async #recover(signal: AbortSignal): Promise<void> {
    const { route, recovered } = this.#options;
    for (let n = 0; ; n++) {
      await sleep(Math.min(retryMinMs * 2 ** n, retryMaxMs), signal);
      if (signal.aborted) return;
      const bases = [route.base, ...route.others];
      const base = bases[n % bases.length]!;
      if (await this.approach(base, "failed")) return recovered?.(base);
    }
  }
}
