import { assignment } from "../core/interpretation.ts";
import type { Line } from "../core/line.ts";
import { off } from "../core/line.ts";
import { Problem } from "../core/problem.ts";
import { Store } from "../core/store.ts";
import type { View } from "../core/view.ts";
import { beginsTurn, isNext, onStage, place } from "../core/view.ts";
import { Absence, isOpen, sleepMs } from "../core/voice.ts";
import { Microphone } from "../media/microphone.ts";
import { hasWebRTC } from "../media/platform.ts";
import type { Player } from "../media/player.ts";
import type { SessionContext, SessionOptions } from "./session-state.ts";
import { isMuted, voiceOf } from "./session-state.ts";
import type { Settings } from "./settings.ts";

/** How long the feed may take to show the result of the user's action. */
const feedLagMs = 5_000;
/** The wait before a failed mute request is repeated. */
const muteRetryMs = 1_000;
/** Nodes hold a connection for this many users at the front of the queue. */
const callersAhead = 3;

/**
 * Publisher controls the user's microphone. It captures and unmutes only as the result of a call on this device. The room's state
 * can mute or release the microphone but never open it, because that state may come from an edge.
 */
export class Publisher {
  /** level is the microphone level, from 0 to 1. */
  readonly level = new Store({ level: 0 });

  readonly #session: SessionContext;
  readonly #options: SessionOptions;
  readonly #player: Player;
  readonly #absence = new Absence();
  #microphone: Microphone | undefined;
  #spare: Microphone | undefined; // connected in advance, without a device
  #acquiring: Promise<void> | undefined; // the attempt that acquired the microphone or is acquiring it
  #closes = 0; // the number of calls to close, by which a pending call detects that it was cancelled
  #requesting = false; // a request for a turn is in flight, so the microphone must stay acquired
  #mutes = 0; // the number of times that the user has muted
  #turn: { queued: boolean; expires: number } | undefined; // set while a request to speak from this device may unmute at its turn
  #unmuting: ReturnType<typeof setTimeout> | undefined; // runs while the feed may not show the user's unmute yet
  #mutedInRoom = true; // at the last call of syncMute
  #prepared = false; // the client has already tried to acquire the microphone for the next turn
  #suspended = false; // see suspended
  #unmuteAfterInterruption = false;
  #interruptedAt = 0; // when the system took the open microphone
  #unmuteWhenConnected = false;
  #muteDue = Infinity; // when to send a mute that the room has not received
  #backfills = false; // backfill is loading or running

  constructor(session: SessionContext, options: SessionOptions, player: Player) {
    this.#session = session;
    this.#options = options;
    this.#player = player;
    session.shown.subscribe(() => this.enforce());
  }

  get microphone(): Microphone | undefined {
    return this.#microphone ?? this.#spare;
  }

  /** requested records a request of the user or their app. It is called as each request about the room starts. */
  requested(method: string, path: string, done: Promise<unknown>): void {
    if (method === "GET") return;
    if (/\/requests(\?|$)/.test(path)) this.cancelTurn();
    else if (path.endsWith(`/participants/${encodeURIComponent(this.#session.me ?? "")}/mute`)) {
      this.#setSelfMuted(method === "POST", method !== "POST");
      if (method === "POST") return void done.catch((error: unknown) => refused(error) || (this.#muteDue = Date.now() + muteRetryMs));
      const confirmed = () => {
        const { selfMuted, unconfirmed, playing } = this.#session.shown.value;
        if (!selfMuted) this.#setSelfMuted(false, unconfirmed);
        else if (!playing) this.#muteDue = 0; // a later mute may have reached the room first
      };
      done.then(confirmed, () => this.#setSelfMuted(true));
    }
  }

  /**
   * enforce makes the track follow the Voice, and is the only code that enables it. It runs before any other observer sees a change
   * of the state, and periodically while the room plays or the microphone is on.
   */
  enforce(): void {
    const { shown, me = "", api, waits } = this.#session;
    const { joined, microphone, voice, stalled, selfMuted, view } = shown.value;
    const now = Date.now();
    const on = microphone === "on";
    if (this.#absence.observe(now, on || (joined && !waits), on && (stalled || voice.at !== "up")) && !view?.participants[me]?.bot) this.#absent();
    else if (now >= this.#muteDue && selfMuted && voice.at === "up") api.mute(me).catch(() => undefined); // requested schedules the next attempt
    this.#microphone?.setMuted(!isOpen(voiceOf(this.#session)), shown.value.playing);
    this.#holdConnection();
  }

  /** holdConnection keeps a connection ready for a user who may speak soon. It needs no device and no permission. */
  #holdConnection(): void {
    const { shown, me = "", role, waits } = this.#session;
    const { joined, delayed, view } = shown.value;
    const soon =
      joined && view && !waits && !delayed && hasWebRTC() && (onStage(role) || view.invitations[me] || (place(view, me) || Infinity) <= callersAhead);
    if (!soon) this.#spare = void this.#spare?.close();
    else if (!view.participants[me]?.live) (this.#microphone ?? (this.#spare ??= this.#create())).hold();
  }

  /** absent mutes the user after a sleep or a long outage, and cancels everything that would unmute them. */
  #absent(): void {
    const { selfMuted, playing } = this.#session.shown.value;
    const open = !selfMuted || playing || this.#unmuteAfterInterruption || this.#unmuteWhenConnected;
    this.#mutes++;
    this.cancelTurn();
    this.#unmuteAfterInterruption = this.#unmuteWhenConnected = false;
    if (!open) return;
    this.#muteDue = Date.now() + sleepMs; // the connection may only appear to be up, while the user speaks from another device
    this.#session.shown.set({ selfMuted: true, unconfirmed: false, held: false, playing: false, wasAway: true });
    this.#options.news({ is: "mic-away" });
  }

  /** cancelTurn keeps the microphone closed even if the user's turn comes. */
  cancelTurn(): void {
    if (!this.#turn) return;
    this.#turn = undefined;
    this.#session.shown.set({ unmutesAtTurn: false });
  }

  #setSelfMuted(selfMuted: boolean, unconfirmed = false): void {
    clearTimeout(this.#unmuting);
    const expire = () => {
      this.#unmuting = undefined;
      this.syncMute();
    };
    this.#unmuting = selfMuted ? undefined : setTimeout(expire, feedLagMs);
    this.#muteDue = Infinity;
    this.#session.shown.set({ selfMuted, unconfirmed, ...(!selfMuted && { wasAway: false }) });
    this.syncMute();
  }

  /**
   * ask requests to speak. unmuteAtTurn says that the user has accepted that their turn opens the microphone, and applies only while the room
   * has turns. It then acquires the microphone first, because the turn may start immediately and the permission prompt must not use up the user's time.
   */
  async ask(note: string, unmuteAtTurn: boolean): Promise<void> {
    if (!unmuteAtTurn || !this.#session.shown.value.view?.rotation) return this.#session.api.request(note);
    this.#requesting = true;
    try {
      await this.#acquire();
      if (!this.#microphone) return; // the user left during the permission prompt
      const sent = this.#session.api.request(note); // cancels an earlier turn
      this.#turn = { queued: false, expires: Infinity };
      this.#session.shown.set({ unmutesAtTurn: true });
      await sent;
    } catch (error) {
      this.cancelTurn();
      if (!onStage(this.#session.role)) this.close();
      throw error;
    } finally {
      this.#requesting = false;
      const { view } = this.#session.shown.value;
      // If the user has to wait in the queue, let syncTurn release the microphone unless the user is next.
      if (view && place(view, this.#session.me) > 0) this.syncTurn(view, view);
    }
  }

  /**
   * open acquires the microphone and connects it muted. If the room still lists the user as unmuted and push-to-talk is
   * off, it first mutes them there. It rejects with a DOMException if there is no microphone or permission is denied.
   */
  async open(): Promise<void> {
    const me = this.#session.me;
    const { microphone, view } = this.#session.shown.value;
    if (microphone === "on") return;
    const closes = this.#closes;
    if (me !== undefined && !this.#session.pushToTalk && view?.participants[me]?.muted === false) await this.#session.api.mute(me);
    if (closes !== this.#closes) return;
    await this.#acquire();
    if (this.#session.shown.value.microphone !== "ready") return; // it was closed meanwhile, or another call connected it
    this.#microphone?.connect();
    this.#session.shown.set({ microphone: "on" });
  }

  /** close releases the microphone. */
  close(): void {
    this.#closes++;
    this.#suspended = false;
    if (!this.#microphone) return;
    this.#microphone.close();
    this.#microphone = this.#acquiring = undefined;
    this.#setSelfMuted(true);
    this.level.set({ level: 0 });
    this.#session.shown.set({ microphone: "off", track: null, voice: off, stalled: false, held: false, playing: false, mutedHint: false, interrupted: false });
    this.#unmuteAfterInterruption = this.#unmuteWhenConnected = false;
  }

  /**
   * setMuted updates the user's mute state in the room. Muting applies locally at once, and is retried in the background.
   * Unmuting sends at once, and the node forwards that speech when the room has confirmed it.
   * While the microphone is connecting, unmuting is deferred, because a room may mute each new connection.
   */
  async setMuted(muted: boolean): Promise<void> {
    const me = this.#session.me;
    if (me === undefined) return;
    if (muted) this.#mutes++;
    this.#unmuteAfterInterruption = false;
    if (!muted && this.#session.shown.value.interrupted && !(await this.#reclaim())) return;
    const { microphone, voice, playing } = this.#session.shown.value;
    this.#unmuteWhenConnected = !muted && microphone === "on" && voice.at !== "up";
    if (this.#unmuteWhenConnected) return;
    if (playing) return this.#setSelfMuted(muted); // the room must keep forwarding the played audio
    const wasOnStage = onStage(this.#session.role);
    this.#session.shown.set({ muting: true });
    try {
      await (muted ? this.#session.api.mute(me) : this.#session.api.unmute(me));
    } catch (error) {
      if (muted && !refused(error)) return;
      if (!wasOnStage || !(await this.#leftStage(error))) throw error;
    } finally {
      this.#session.shown.set({ muting: false });
      this.syncMute();
    }
  }

  /** reclaim asks the system for the microphone, and reports whether the user still wants to unmute. */
  async #reclaim(): Promise<boolean> {
    const [mutes, closes] = [this.#mutes, this.#closes];
    await this.#microphone?.input.reclaim();
    return mutes === this.#mutes && closes === this.#closes;
  }

  /** suspended handles a pause of playback by the system, which is Android's only sign of a call. Only the system's own resumption unmutes the user. */
  suspended(is: boolean, bySystem: boolean): void {
    this.#suspended = is;
    if (!bySystem) this.#unmuteAfterInterruption = false;
    if (this.#microphone) void this.#interrupted(is);
  }

  /** beginPlaying unmutes the user in the room without opening the microphone. PlayedAudio ends that state. */
  async beginPlaying(): Promise<void> {
    const { api, room } = this.#options;
    this.#session.shown.set({ playing: true });
    if (!isMuted(this.#session)) return;
    this.#setSelfMuted(true);
    await api.of(room).unmute(this.#session.me ?? ""); // the session's API would report it to requested
  }

  /**
   * hold implements push-to-talk. Only the first press unmutes the user in the room. After that, audio is gated
   * locally, which avoids a round trip to the log for each press.
   */
  async hold(held: boolean): Promise<void> {
    this.#session.shown.set({ held });
    if (held && isMuted(this.#session)) await this.setMuted(false);
    this.syncMute();
  }

  /** configure applies new settings, even while the microphone is on. */
  async configure(settings: Settings): Promise<void> {
    const before = this.#session.shown.value.settings;
    const push = settings.push !== before.push;
    this.#session.shown.set(push ? { settings, held: false, selfMuted: !settings.push || this.#session.shown.value.selfMuted } : { settings });
    // When push-to-talk is enabled, mute only the local track and send no mute request to the node. The node could
    // apply that request after the user's first press, and would then drop their audio while they hold the button.
    if (push && settings.push) this.syncMute();
    else if (push) await this.setMuted(true); // when push-to-talk is disabled, the microphone must not stay open
    if (settings.speaker !== before.speaker) await this.#player.playOn(settings.speaker);
    if (settings.device !== before.device || settings.filters !== before.filters || settings.music !== before.music)
      await this.#microphone?.input.open(settings);
  }

  /**
   * syncTurn acquires the microphone when the user is next in the queue, unmutes it when their speaking turn starts,
   * and releases it when it is not needed. One call of ask is good for one turn, unless the host stops the turns.
   */
  syncTurn(before: View | null, view: View): void {
    if (!view.rotation) this.cancelTurn();
    const turn = this.#turn;
    if (turn && place(view, this.#session.me) > 0) turn.queued = true;
    else if (turn && (turn.queued || onStage(this.#session.role))) turn.expires = Math.min(turn.expires, Date.now() + feedLagMs); // the turn is a later event
    const asked = this.#session.shown.value.joined && !!turn && Date.now() < turn.expires;
    const next = asked && isNext(view, this.#session.me);
    if (!next) this.#prepared = false;
    else if (!this.#prepared) {
      this.#prepared = true;
      void this.#acquire().then(
        () => this.#connectIfReady(),
        () => undefined, // the error is reported when the turn starts
      );
    }
    if (asked && before && beginsTurn(before, view, this.#session.me)) void this.#startTurn();
    else if (onStage(this.#session.role)) this.#connectIfReady();
    else if (!next && !this.#requesting) this.close();
  }

  /** syncAudience cancels a pending unmute if other listeners would hear it than when the user unmuted. */
  syncAudience(before: View, view: View): void {
    const { me } = this.#session;
    if (before.state === view.state && assignment(before, me) === assignment(view, me)) return;
    this.#unmuteAfterInterruption = this.#unmuteWhenConnected = false;
  }

  /**
   * syncMute adopts a mute by the room. If the room lists the user as
   * unmuted while the system has taken the microphone, for example for a phone call, it asks the node to mute them.
   */
  syncMute(): void {
    const { view, muting, interrupted } = this.#session.shown.value;
    if (view?.recording?.on) this.#startBackfill();
    const mutedInRoom = view?.participants[this.#session.me ?? ""]?.muted !== false;
    // Until the request is answered, a view that has not changed may predate an earlier mute.
    if (!this.#unmuting || (!mutedInRoom && (this.#mutedInRoom || !muting))) this.#session.shown.set({ unconfirmed: false });
    this.#mutedInRoom = mutedInRoom;
    if (mutedInRoom && !muting && !this.#unmuting) this.#session.shown.set({ selfMuted: true }); // only the user can undo a host's mute
    if (interrupted && !muting && !isMuted(this.#session) && !this.#unmuteAfterInterruption) void this.#interrupted(true);
  }

  /** startBackfill loads the code that uploads speech from an outage. If that fails, the next change of the room tries again. */
  #startBackfill(): void {
    if (this.#backfills || !this.#microphone?.input.sent) return;
    this.#backfills = true;
    const stopped = () => (this.#backfills = false);
    import("./backfill.ts")
      .then(({ backfill }) => backfill(this.#session, () => this.#microphone?.input.sent, this.#options.askBeforeUpload))
      .then(stopped, stopped);
  }

  /**
   * acquire opens the selected microphone muted, or the default one if that is missing. Concurrent calls share one
   * attempt.
   */
  #acquire(): Promise<void> {
    return (this.#acquiring ??= this.#acquireOnce());
  }

  async #acquireOnce(): Promise<void> {
    if (!hasWebRTC()) throw new DOMException("no WebRTC", "NotSupportedError");
    const { settings } = this.#session.shown.value;
    const microphone = (this.#microphone = this.#spare ?? this.#create());
    this.#spare = undefined;
    this.#session.shown.set({ microphone: "asking", elsewhere: false });
    try {
      try {
        await microphone.input.open(settings);
      } catch (error) {
        if (settings.device === "" || !missing(error) || this.#microphone !== microphone) throw error;
        await microphone.input.open({ ...settings, device: "" });
        if (this.#microphone === microphone) this.#options.news({ is: "mic-usual" });
      }
      if (this.#microphone === microphone) this.#session.shown.set({ microphone: "ready" });
    } catch (error) {
      if (this.#microphone === microphone) this.close(); // a later attempt may hold another microphone
      throw error;
    }
  }

  #create(): Microphone {
    const { api, room, route } = this.#options;
    return new Microphone({
      api,
      room,
      route,
      sound: this.#session.shown.value.settings,
      changed: (line, error) => this.#connectionChanged(line, error),
      stalled: (stalled) => {
        this.#session.shown.set({ stalled });
        this.enforce();
      },
      captured: (track) => {
        this.#session.shown.set({ track });
        this.#unmuteAfterInterruption = false;
        // The previous track reports no more. Playback stays paused, because the new device may replace removed headphones.
        if (!track.muted) this.#player.forgetCall();
        if (this.#session.shown.value.interrupted || track.muted) void this.#interrupted(track.muted || this.#suspended);
      },
      unplugged: () => void this.#unplugged(),
      interrupted: (is) => {
        void this.#interrupted(is);
        this.#player.interrupted(is);
      },
    });
  }

  /**
   * connectIfReady connects the microphone, muted, if the user is on stage and the microphone is acquired but not yet
   * connected. That happens when a host puts the user on stage while they are waiting for their turn.
   */
  #connectIfReady(): void {
    if (!onStage(this.#session.role) || this.#session.shown.value.microphone !== "ready") return;
    this.open().catch((error: unknown) => this.#report(error));
  }

  /** startTurn connects and unmutes the microphone without a user gesture, because the user accepted that when they asked. */
  async #startTurn(): Promise<void> {
    const mutes = this.#mutes;
    this.cancelTurn();
    try {
      await this.open();
      if (this.#microphone && !this.#session.pushToTalk && mutes === this.#mutes) await this.setMuted(false);
    } catch (error) {
      await this.#report(error);
    }
  }

  /** report reports the error of a background operation, unless the operation failed because the user left the stage. */
  async #report(error: unknown): Promise<void> {
    if (!(await this.#leftStage(error))) this.#options.failed(error);
  }

  /**
   * leftStage reports whether a request was refused because the user left the stage while it was in flight. It asks the
   * node, because the refusal can arrive before the event.
   */
  async #leftStage(error: unknown): Promise<boolean> {
    if (!(error instanceof Problem && (error.status === 403 || error.status === 409))) return false;
    const view = await this.#session.api.send<View>("GET", "").catch(() => this.#session.shown.value.view);
    return !view?.participants?.[this.#session.me ?? ""];
  }

  #connectionChanged(line: Line, error: unknown): void {
    if (this.#muteDue < Infinity) this.#muteDue = this.#unmuteWhenConnected ? Infinity : 0;
    this.#session.shown.set({ voice: line, ...(line.at === "waiting" && { voiceRefused: error instanceof Problem }) });
    if (line.at === "up" && this.#unmuteWhenConnected) this.setMuted(false).catch((failure: unknown) => this.#options.failed(failure));
    if (line.at !== "refused") return;
    this.close();
    if (error instanceof Problem && error.slug === "replaced") this.#session.shown.set({ elsewhere: true });
    else void this.#report(error);
  }

  /**
   * unplugged switches to the default microphone and mutes it, so that the user is not picked up by an unexpected
   * device.
   */
  async #unplugged(): Promise<void> {
    const microphone = this.#microphone;
    if (!microphone) return;
    this.#options.news({ is: "mic-gone" });
    try {
      await Promise.all([this.setMuted(true), microphone.input.open({ ...this.#session.shown.value.settings, device: "" })]);
    } catch {
      if (this.#microphone === microphone) this.close(); // there is no other microphone
    }
  }

  /**
   * interrupted mutes the user in the room while the system has taken the microphone, for example for a phone call, and
   * unmutes them afterwards if that was brief. After a longer interruption, the user may not expect to be heard.
   */
  async #interrupted(is: boolean): Promise<void> {
    const open = !isMuted(this.#session);
    this.#session.shown.set({ interrupted: is });
    try {
      if (is && open) {
        const muting = this.setMuted(true);
        this.#unmuteAfterInterruption = true;
        this.#interruptedAt = Date.now();
        this.#options.news({ is: "mic-taken" });
        await muting;
      } else if (!is && this.#unmuteAfterInterruption) {
        this.#unmuteAfterInterruption = false;
        if (Date.now() - this.#interruptedAt < sleepMs) await this.setMuted(false);
      }
    } catch (error) {
      this.#options.failed(error);
    }
  }
}

/** refused reports whether repeating a failed request cannot help. */
function refused(error: unknown): boolean {
  return error instanceof Problem && error.final;
}

/** missing reports whether an error means that the device does not exist. */
function missing(error: unknown): boolean {
  return error instanceof DOMException && (error.name === "NotFoundError" || error.name === "OverconstrainedError");
}
