import type { CaptionOptions, CaptionState } from "../core/captions.ts";
import { interprets } from "../core/interpretation.ts";
import { matchLanguage } from "../core/language.ts";
import type { Line, Phase } from "../core/line.ts";
import { phaseOf } from "../core/line.ts";
import { newsOf } from "../core/news.ts";
import type { Participation } from "../core/participation.ts";
import { recordRequest } from "../core/participation.ts";
import type { Presence } from "../core/presence.ts";
import { nobody } from "../core/presence.ts";
import { Problem } from "../core/problem.ts";
import type { RoomApi } from "../core/room-api.ts";
import { Store } from "../core/store.ts";
import type { Change, Role, View } from "../core/view.ts";
import { onStage, roleOf } from "../core/view.ts";
import { KeepAlive } from "../media/keep-alive.ts";
import { speakerTracks } from "../media/output.ts";
import { hasWebRTC, isAndroid } from "../media/platform.ts";
import { listenerTracks, Player } from "../media/player.ts";
import { Activity } from "./activity.ts";
import { feed } from "./feed.ts";
import { keptOf } from "./kept.ts";
import { HeadStart } from "./head-start.ts";
import { MissedAudio } from "./missed-audio.ts";
import type { Overflow } from "./overflow.ts";
import { watchPage } from "./page-life.ts";
import { PlaybackReports } from "./playback-reports.ts";
import { Publisher } from "./publisher.ts";
import { Reconnector } from "./reconnector.ts";
import { Router } from "./router.ts";
import type { SessionContext, SessionOptions, SessionState } from "./session-state.ts";
import { initialState, playbackOf } from "./session-state.ts";
import type { Settings } from "./settings.ts";

/**
 * Session is one user's visit to one room. It follows the room's event feed and plays the audio once the user joins.
 * The node decides what the user may do; the session only keeps the local connections consistent with the room's state.
 *
 * Publisher controls the microphone, Router chooses the node, and Activity tracks who is speaking.
 */
export class Session implements SessionContext {
  readonly shown: Store<SessionState>;
  /** level is the microphone level, from 0 to 1. It has its own store because it changes 20 times a second. */
  readonly level: Store<{ level: number }>;
  /** loudness holds each active speaker's loudness; see Activity. */
  readonly loudness: Activity["loudness"];
  /** presence holds the listeners and their reactions. It has its own store because it changes several times a second. */
  readonly presence = new Store<Presence>(nobody);
  /** api provides the remaining room operations, such as inviting, approving, muting and ending the room. */
  readonly api: RoomApi;
  /** earlier plays audio that the user has missed. */
  readonly earlier: MissedAudio;
  /** reports measures the playback. */
  readonly reports: PlaybackReports;
  readonly participation: Participation;

  readonly #options: SessionOptions;
  readonly #feed: Reconnector;
  readonly #player: Player;
  readonly #publisher: Publisher;
  readonly #activity: Activity;
  readonly #router: Router;
  readonly #keepAlive: KeepAlive;
  readonly #headStart = new HeadStart(() => this.#player.play(listenerTracks));
  #prepared: { joining: Promise<void>; join: () => void } | undefined; // set between prepare and join
  #overflow: Overflow | undefined; // loaded on demand
  #lastChange: Change | null = null;
  #reader: string | undefined; // the user that the feed was opened for
  #joinedRemoval: string | undefined; // the time of a removal from before this join, which the session ignores
  #renewed = false; // the identity was renewed since the player last connected
  #closed = false;
  #unwatch: (() => void) | undefined;
  #followsEnded = false;
  #pass = ""; // readmits the user to a locked room at another node

  constructor(options: SessionOptions) {
    this.#options = options;
    this.shown = new Store(initialState(options.settings));
    const { api, room, route } = options;
    this.participation = options.participation ?? new Set();
    this.api = api.of(room, (method, path, done) => {
      done.then(() => recordRequest(this.participation, method, path), () => undefined);
      this.#publisher.requested(method, path, done);
    });
    this.#feed = new Reconnector({
      attempt: feed({
        api,
        room,
        reader: () => this.me,
        show: (view, change) => this.#viewChanged(view, change),
        move: (bases) => void this.#router.move(bases),
        leaving: () => this.#router.leaving(),
        renewed: (token) => options.auth.renewed(token),
        stay: (pass) => (this.#pass = pass),
        presence: (presence) => this.presence.set(presence),
        unknown: (error) => this.#identityRejected(error),
      }),
      changed: (line, error) => this.#feedChanged(line, error),
      route,
    });
    this.#player = new Player({
      api,
      room,
      route,
      pass: () => this.#pass,
      saveData: () => this.shown.value.settings.saveData,
      wait: () => this.waits,
      joining: () => this.#prepared?.joining,
      attendance: () => !!this.shown.value.view?.attendance,
      overflow: (cdn) => this.#useCDN(cdn, true),
      changed: (line, error) => void this.#playerChanged(line, error),
      blocked: (blocked) => this.shown.set({ blocked }),
      delayed: (delayed) => this.shown.set({ delayed }),
      recovered: (base) => this.#router.arrived(base, "failed"),
    });
    this.#publisher = new Publisher(this, options, this.#player);
    this.level = this.#publisher.level;
    this.#activity = new Activity(this, this.#player, this.#publisher, () => this.channel);
    this.loudness = this.#activity.loudness;
    const connections = { feed: this.#feed, player: this.#player, publisher: this.#publisher };
    this.#router = new Router(this, options, connections);
    this.earlier = new MissedAudio(this, options, this.#player, () => this.#router.silentMs);
    this.reports = new PlaybackReports(this, options, this.#player);
    this.#keepAlive = new KeepAlive(options.mediaSession ?? true, (is, bySystem) => this.#suspended(is, bySystem));
    this.shown.subscribe(() => this.#keepAlive.set(playbackOf(this.shown.value)));
    void this.#player.playOn(options.settings.speaker);
  }

  get phase(): Phase {
    const { feed, sound, view, silent, restarts } = this.shown.value;
    return this.earlier.ending ? "live" : phaseOf({ feed, sound, ended: view?.state === "ended", silent: silent || restarts });
  }

  get me(): string | undefined {
    return this.#options.auth.identity()?.user;
  }

  get role(): Role {
    const { view } = this.shown.value;
    return view ? roleOf(view, this.me) : "listener";
  }

  /** channel is the room's interpretation language that matches the user's choice, or "" for the original. */
  get channel(): string {
    const { view, language } = this.shown.value;
    return matchLanguage(view?.interpretation?.languages, language);
  }

  /** pushToTalk reports whether push-to-talk applies. It never applies to an interpreter. */
  get pushToTalk(): boolean {
    const { view, settings } = this.shown.value;
    return settings.push && !interprets(view, this.me);
  }

  /** waits reports whether the room has not started and the user cannot hear its backstage. */
  get waits(): boolean {
    const { view } = this.shown.value;
    return view?.state === "scheduled" && !(view.backstage && onStage(this.role));
  }

  get recentSpeakers(): Activity["recent"] {
    return this.#activity.recent;
  }

  /** pass admits the user to a locked room at any node. It is "" unless the user was in the room when it was locked. */
  get pass(): string {
    return this.#pass;
  }

  /** peer is the WebRTC connection that carries the room's audio, if there is one. */
  get peer(): RTCPeerConnection | undefined {
    return this.#player.peer;
  }

  /** open subscribes to the room's event feed. It requires neither a token nor a user gesture. */
  open(): void {
    this.#closed = false;
    this.#reader = this.me;
    const { cdn, api } = this.#options;
    if (cdn) {
      this.shown.set({ cached: true });
      const ready = this.#useCDN(cdn, false);
      api.gate = { wait: () => ready };
    }
    this.#feed.start();
    this.#router.open();
    this.#unwatch ??= watchPage({
      reachable: () => [this.#feed, this.#player, this.#publisher.microphone].forEach((each) => each?.kick()),
      stale: () => this.#feed.replace(),
      // Stopping the feed frees one of the six connections that HTTP/1.1 allows to a node. Safari also caches a page with live media.
      cached: () => {
        this.#feed.stop();
        if (this.peer) this.leave();
      },
      restored: () => this.#feed.start(),
      unloaded: () => this.close(), // so that the user does not remain on stage
    });
  }

  /** close closes all connections. Calls that were waiting for something cannot reopen them. */
  close(): void {
    this.#closed = true;
    this.#unwatch = void this.#unwatch?.();
    this.#feed.stop();
    this.#router.stopFinder();
    this.#overflow?.close();
    this.leave();
  }

  /** unlock enables playback. Call it in the user gesture that leads to join, before any await. */
  unlock(): void {
    if (this.#closed) return;
    this.#player.unlock();
    this.#keepAlive.unlock();
  }

  /**
   * prepare connects after ms milliseconds, so that a later join needs no handshake. Until then, the user hears nothing, and
   * the room does not see them.
   */
  prepare(ms: number): void {
    if (this.#closed || this.shown.value.joined || !hasWebRTC()) return;
    let join = (): void => undefined;
    const joining = new Promise<void>((resolve) => (join = resolve));
    this.#prepared ??= { joining, join };
    this.#headStart.prepare(ms);
  }

  /** connectWhile prepares the connection of a user who has no identity yet, while identifying obtains one. It settles like identifying. */
  async connectWhile(identifying: Promise<unknown>): Promise<void> {
    if (this.me === undefined && !this.waits) this.prepare(0);
    await identifying.catch((error: unknown) => {
      if (!this.shown.value.joined) {
        this.#headStart.cancel();
        this.#player.disconnect();
      }
      throw error;
    });
  }

  /** join starts playback, or waits until a scheduled room starts. The caller has already obtained the identity. */
  join(): void {
    if (this.#closed) return;
    const { view } = this.shown.value;
    const me = this.me;
    this.#joinedRemoval = me === undefined ? undefined : view?.removed[me]?.at;
    this.shown.set({ joined: true, paused: false, lockedOut: false });
    this.#prepared?.join();
    this.#prepared = undefined;
    this.followAsUser();
    this.#syncPlayback();
  }

  /** followAsUser makes sure that the feed is open for the current user. */
  protected followAsUser(): void {
    if (this.#closed) return;
    this.shown.set({ gone: null, goneReason: "" });
    this.#feed.start(); // the feed is stopped after a removal
    if (this.#reader !== this.me) this.#feed.replace(); // it was opened anonymously or for another user
    this.#reader = this.me;
  }

  /**
   * followEnded keeps the view of an ended room up to date until the returned function is called. By default, the feed
   * stops when the room ends.
   */
  followEnded(): () => void {
    this.#followsEnded = true;
    if (!this.#closed) this.#feed.start();
    return () => {
      this.#followsEnded = false;
      this.#feed.stop();
    };
  }

  /** leave stops playback and the microphone but keeps following the room. A speaker stays on stage. */
  leave(over = false, paused = false): void {
    this.reports.leave();
    this.#publisher.cancelTurn();
    this.#stopMedia();
    this.#player.close(over);
    this.shown.set({ joined: false, paused, blocked: false, delayed: false, restarts: false, lockedOut: false });
  }

  /** lockOut stops playback until the room is unlocked, or the user is invited or approved. */
  lockOut(): void {
    this.reports.leave();
    this.#stopMedia();
    this.shown.set({ lockedOut: true, delayed: false });
    this.#player.disconnect();
  }

  /** pause is like leave, but the system's media controls stay visible so that the user can resume. */
  pause(): void {
    this.leave(false, true); // in one change, or the controls would be released in between
  }

  /** pauseOutput pauses the audio elements until the next unlock. The connections stay open. */
  protected pauseOutput(): void {
    this.#player.pause();
  }

  /** setVolume sets the local volume of the whole room, from 0 to 1. */
  setVolume(volume: number): void {
    this.#player.setVolume(volume);
  }

  /** setSaveData switches to or from the low-bitrate rendition. A playing connection is replaced without a gap. */
  setSaveData(saveData: boolean): void {
    const { settings, joined } = this.shown.value;
    if (saveData === settings.saveData) return;
    this.shown.set({ settings: { ...settings, saveData } });
    if (joined) this.#player.move();
  }

  /** setLanguage selects the audio language, or the original for "". A playing connection is replaced without a gap. */
  setLanguage(language: string): void {
    this.shown.set({ language });
    if (this.channel === this.#player.language) return;
    this.#player.setLanguage(this.channel);
    this.earlier.languageChanged();
  }

  /** goLive skips the audio that the user has missed. */
  goLive(): void {
    this.earlier.goLive();
  }

  /** setUserVolume sets the local volume of one user, from 0 to 1. */
  setUserVolume(user: string, volume: number): void {
    this.#activity.setUserVolume(user, volume);
  }

  userVolume(user: string): number {
    return this.#activity.userVolume(user);
  }

  /** captions calls listener whenever the captions change, and returns a function that stops. It loads the reader on demand. */
  captions(listener: (state: CaptionState) => void, options: CaptionOptions = {}): () => void {
    const reading = new AbortController();
    import("./captions.ts").then(
      ({ CaptionReader }) => new CaptionReader(this, { ...this.#options, pass: () => this.#pass }, listener, options).start(reading.signal),
      () => reading.signal.aborted || listener({ status: "failed", language: "", lines: [] }),
    );
    return () => reading.abort();
  }

  /** publisher is exposed for the parts that load on demand. */
  get publisher(): Publisher {
    return this.#publisher;
  }

  // The microphone methods are documented on Publisher.

  ask(note: string, { unmuteAtTurn = false }: { unmuteAtTurn?: boolean } = {}): Promise<void> {
    return this.#publisher.ask(note, unmuteAtTurn);
  }

  openMicrophone(): Promise<void> {
    return this.#publisher.open();
  }

  /** closeMicrophone releases the microphone, and keeps a later turn from opening it. */
  closeMicrophone(): void {
    this.#publisher.cancelTurn();
    this.#publisher.close();
  }

  setMuted(muted: boolean): Promise<void> {
    if (!muted && this.shown.value.interrupted && isAndroid()) this.unlock(); // the interruption lasts until playback resumes
    return this.#publisher.setMuted(muted);
  }

  hold(held: boolean): Promise<void> {
    return this.#publisher.hold(held);
  }

  configure(settings: Settings): Promise<void> {
    return this.#publisher.configure(settings);
  }

  /** suspended pauses and resumes the room with the system's other media, for example for a call or when headphones are removed. */
  #suspended(is: boolean, bySystem: boolean): void {
    if (is) this.#player.pause(isAndroid());
    else if (bySystem && this.shown.value.joined) this.#player.unlock();
    if (isAndroid()) this.#publisher.suspended(is, bySystem);
  }

  /** useCDN loads Overflow and calls its method enter. If it does not load, the user waits in line. */
  async #useCDN(cdn: string, refused: boolean): Promise<void> {
    const [feed, player] = [this.#feed, this.#player];
    const loaded = await import("./overflow.ts").catch(() => undefined);
    if (!loaded) this.shown.set({ cached: (player.overflows = false) });
    if (!loaded || this.#closed) return;
    this.#overflow ??= new loaded.Overflow(this, { ...this.#options, feed, player, connected: () => void this.#playerChanged(player.line, undefined) });
    await this.#overflow.enter(cdn, refused);
  }

  #tracks(): number {
    return onStage(this.role) ? speakerTracks : listenerTracks;
  }

  #viewChanged(view: View, change: Change | null): void {
    if (this.#closed) return;
    const again = () => this.#viewChanged(view, change);
    if (view.state === "ended" && (this.#overflow?.defer(again) || this.earlier.defer(again))) return this.#feed.stop();
    const before = this.shown.value.view;
    const me = this.me;
    this.shown.set({ view });
    if (change) this.#options.changed(change);
    const removal = me === undefined ? undefined : view.removed[me];
    if (removal && (removal.ban || (this.shown.value.joined && removal.at !== this.#joinedRemoval))) {
      this.leave();
      this.shown.set({ gone: removal.ban ? "banned" : "removed", goneReason: removal.reason ?? "" });
      this.#feed.stop(); // an open feed would keep the user in the list of listeners
      return;
    }
    if (before) for (const news of newsOf(before, view, change, me, this.#lastChange)) this.#options.news(news);
    this.#lastChange = change;
    if (view.state === "ended") {
      if (this.shown.value.joined || this.shown.value.paused) this.leave(true);
      if (!this.#followsEnded) this.#feed.stop();
      this.#router.stopFinder();
      return;
    }
    this.earlier.viewChanged(before, view);
    this.#syncLanguage(before, view);
    if (before) this.#publisher.syncAudience(before, view);
    this.#publisher.syncTurn(before, view);
    this.#publisher.syncMute();
    if (before && before.policy?.quality !== view.policy?.quality) this.#publisher.microphone?.move(); // the bitrate is negotiated
    if (this.shown.value.joined) this.#syncPlayback();
  }

  /** syncLanguage applies the user's choice. It returns to the original if the channel is removed or the user starts to interpret. */
  #syncLanguage(before: View | null, view: View): void {
    const { language } = this.#player;
    const removed = language && !view.interpretation?.languages.includes(language);
    const starts = before && !interprets(before, this.me) && interprets(view, this.me);
    this.setLanguage(removed || starts ? "" : this.shown.value.language);
    if (removed) this.#options.news({ is: "language-removed", language });
  }

  /** syncPlayback plays the room for a user who has joined. Until the room starts, only users who are backstage hear it. */
  #syncPlayback(): void {
    const { view, lockedOut } = this.shown.value;
    if (lockedOut && view?.locked && !onStage(this.role) && !view.invitations[this.me ?? ""]) return;
    this.shown.set({ lockedOut: false });
    this.reports.join();
    const waited = this.#headStart.active;
    const idle = this.#player.line.at === "off";
    if (view && this.waits) {
      if (!idle && !waited) {
        this.#stopMedia();
        this.#player.close();
        this.#player.unlock();
      }
      return this.#headStart.plan(view, this.presence.value.waiting);
    }
    this.#headStart.cancel();
    if (waited && !idle) void this.#playerChanged(this.#player.line, undefined);
    this.#player.play(this.#tracks());
    this.#activity.start();
    if (idle || waited) this.#router.startWatching();
  }

  /** identityRejected renews a listener's identity. If the user has not joined or renewal fails, it reports the error. */
  async #identityRejected(error: Problem): Promise<void> {
    const { joined } = this.shown.value;
    if ((joined || this.#options.auth.eager) && (await this.#renew())) return;
    if (joined) this.leave();
    this.#options.failed(error);
  }

  /** renew obtains a new identity and reports whether to retry. */
  async #renew(): Promise<boolean> {
    try {
      return await this.#options.auth.renew();
    } catch (error) {
      this.#options.failed(error);
      return false;
    }
  }

  #feedChanged(line: Line, error: unknown): void {
    this.shown.set({ feed: line, kept: keptOf(this.shown.value.kept, line, error) });
    if (line.at === "waiting") this.#router.follow();
    if (line.at !== "refused") return;
    if (error instanceof Problem && error.status === 404) this.shown.set({ gone: error.slug === "erased" ? "erased" : "unknown" });
    else if (error instanceof Problem && ["banned", "banned-everywhere"].includes(error.slug)) {
      this.leave(); // or the player would keep asking other nodes
      this.shown.set({ gone: "banned", goneReason: error.reason, meshBan: error.ban });
    } else this.#options.failed(error);
  }

  async #playerChanged(line: Line, error: unknown): Promise<void> {
    if (this.#headStart.active) {
      // A listener who waits is not told about the connection, and after a failure tries again much later.
      if (line.at !== "waiting" && line.at !== "refused") return;
      this.#headStart.retry();
      return queueMicrotask(() => this.#player.disconnect());
    }
    const ended = line.at === "refused" && line.status === 409;
    if (ended && (this.earlier.ending || this.earlier.defer(() => this.#player.line === line && this.#playerChanged(line, error)))) return;
    this.shown.set({ sound: line });
    if (line.at === "up") {
      void this.earlier.start();
      if (!this.shown.value.cached) void this.reports.connected();
      this.#router.connected();
      this.#activity.reset();
      this.#renewed = false;
      return;
    }
    if (line.at !== "refused") return;
    if (error instanceof Problem && error.slug === "forbidden" && this.shown.value.joined && this.shown.value.view?.locked) return this.lockOut();
    if (error instanceof Problem && error.status === 401 && !this.#renewed) {
      this.#renewed = true;
      if (await this.#renew()) {
        if (this.shown.value.joined) this.#player.play(this.#tracks());
        return;
      }
    }
    this.leave();
    this.#options.failed(error);
  }

  #stopMedia(): void {
    this.#headStart.cancel();
    this.#publisher.close();
    this.earlier.stop();
    this.#router.stopWatching();
    this.#activity.stop();
  }
}
