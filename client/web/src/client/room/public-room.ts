import { segment } from "../core/calls.ts";
import type { Device, Options, Room, RoomState } from "../client.ts";
import { claimsOf, grantOf } from "../core/api.ts";
import { Downlink } from "../core/downlink.ts";
import type { Diagnosis } from "../core/hearing.ts";
import { linkOf } from "../core/place.ts";
import type { Emoji } from "../core/presence.ts";
import { isPrivate } from "../core/place.ts";
import { Problem, Said, unavailable } from "../core/problem.ts";
import type { Questions } from "../core/questions.ts";
import { reuse } from "../core/reuse.ts";
import { Store } from "../core/store.ts";
import type { Role, View } from "../core/view.ts";
import { onStage, outranks } from "../core/view.ts";
import { choosesOutput } from "../media/platform.ts";
import type { OpenRoomOptions } from "./open-room.ts";
import { OpenRoom } from "./open-room.ts";
import { QuestionClient } from "./questions.ts";
import type { Auth, Gone } from "./session-state.ts";
import type { Settings } from "./settings.ts";
import { snapshotOf } from "./snapshot.ts";
import { attachMediaSession, attachWakeLock } from "./system-controls.ts";

/** How often the connection's quality is sampled during playback. */
const qualityMs = 2_000;

const goneMessages: Record<Gone, string> = {
  unknown: "The room does not exist, or it is private.",
  erased: "The room was deleted.",
  removed: "You were removed from the room.",
  banned: "You are banned from the room.",
};

/** PublicRoom implements the public Room interface. It is separate from OpenRoom so that our own page does not load it. */
export class PublicRoom extends OpenRoom implements Room {
  readonly id: string;
  readonly questions: Questions = new QuestionClient(this, () => this.#identify(this.#lifetime.signal));
  readonly #auth: Auth;
  readonly #applyRole: boolean;
  readonly #local = new Store({ poorDownlink: false, identifying: false });
  readonly #lifetime = new AbortController(); // aborted by close
  #playback = new AbortController(); // aborted by stop and close
  #state: RoomState | undefined;
  #stale = true; // #state must be derived again
  #published: { state: RoomState; track: MediaStreamTrack | null }; // what the listeners last received
  #lastError: unknown;
  #claiming: Promise<void> | undefined;
  #mutes = 0; // the number of calls to mute
  #measured: { peer: RTCPeerConnection | undefined; timer?: ReturnType<typeof setInterval> } = { peer: undefined };

  /** The constructor opens the room. */
  constructor(session: OpenRoomOptions, { applyRole = true, mediaSession = true, wakeLock = true, language = "" }: Options) {
    super({ ...session, mediaSession });
    this.id = session.room;
    this.#auth = session.auth;
    this.#applyRole = applyRole;
    this.setLanguage(language);
    this.#published = { state: this.state, track: null };
    for (const store of [this.shown, this.presence, this.#local]) store.subscribe(() => this.#changed());
    this.level.subscribe(() => this.emit("level", this.microphoneLevel));
    this.on("error", (error) => (this.#lastError = error));
    this.on("news", ({ is }) => (is === "mic-gone" || is === "mic-usual") && this.#select({ device: "" }));
    navigator.mediaDevices?.addEventListener("devicechange", () => void this.#devicesChanged(), { signal: this.#lifetime.signal });
    if (mediaSession) attachMediaSession(this, { link: linkOf(session.route.own, session.room) }, (error) => this.fail(error)); // both release everything when the session closes
    if (wakeLock) attachWakeLock(this);
    this.open();
    void this.#start();
  }

  get state(): RoomState {
    if (this.#stale) this.#state = reuse(this.#state, snapshotOf(this, this.#local.value));
    this.#stale = false;
    return this.#state!;
  }

  get track(): MediaStreamTrack | null {
    return this.shown.value.track;
  }

  get microphoneLevel(): number {
    return this.level.value.level;
  }

  readonly subscribe = (listener: () => void): (() => void) => this.on("change", () => listener());

  listen(): Promise<void> {
    return cancellable(this.#playback.signal, (signal) => this.#listen(signal));
  }

  stop(): void {
    this.#playback.abort();
    if (!this.#lifetime.signal.aborted) this.#playback = new AbortController();
    this.leave();
  }

  diagnose(): Promise<Diagnosis> {
    return this.reports.diagnose();
  }

  override close(): void {
    this.#lifetime.abort();
    this.#playback.abort();
    super.close();
  }

  speak(): Promise<void> {
    const mutes = this.#mutes;
    return cancellable(this.#playback.signal, async (signal) => {
      await (this.shown.value.joined ? this.#identify(signal) : this.#listen(signal));
      await this.#loaded(0);
      signal.throwIfAborted();
      if (onStage(this.role) && this.shown.value.joined) await this.openMicrophone();
      signal.throwIfAborted();
      if (!onStage(this.role)) throw new Said("Only people on stage can speak. Call ask(), and wait for a host's approval.");
      if (this.shown.value.microphone !== "on") throw new Said("The microphone was closed.");
      if (mutes === this.#mutes) await this.setMuted(false); // a call to mute during the permission prompt takes precedence
    });
  }

  mute(): Promise<void> {
    this.#mutes++;
    return cancellable(this.#lifetime.signal, () => this.setMuted(true));
  }

  resolveUnsent(add: boolean): void {
    this.shown.value.resolveUnsent?.(add);
  }

  override ask(note = "", options: { unmuteAtTurn?: boolean } = {}): Promise<void> {
    // In a room with timed turns, unmuteAtTurn acquires the microphone, which stop releases.
    return cancellable((options.unmuteAtTurn && this.shown.value.view?.rotation ? this.#playback : this.#lifetime).signal, async (signal) => {
      await this.#identify(signal);
      await super.ask(note, options);
    });
  }

  react(emoji: Emoji): Promise<void> {
    return cancellable(this.#lifetime.signal, async (signal) => {
      await this.#identify(signal);
      await this.api.react(emoji);
    });
  }

  microphones(): Promise<Device[]> {
    return devices("audioinput");
  }

  async outputs(): Promise<Device[]> {
    return choosesOutput() ? devices("audiooutput") : [];
  }

  setMicrophone(id: string): Promise<void> {
    return cancellable(this.#lifetime.signal, () => this.#switch("device", ownID(id)));
  }

  setOutput(id: string): Promise<void> {
    return cancellable(this.#lifetime.signal, async () => {
      if (id !== "") {
        const probe = document.createElement("audio"); // checks the ID even if nothing plays yet
        if (!choosesOutput()) throw new DOMException("This browser cannot select an audio output.", "NotSupportedError");
        await probe.setSinkId(id);
      }
      await this.#switch("speaker", ownID(id));
    });
  }

  /** start fetches the token and applies its role. */
  async #start(): Promise<void> {
    if (this.#auth.eager) {
      this.#local.set({ identifying: true });
      // The token function runs after connect has returned. If it fails, listen calls it again and reports the error.
      await Promise.resolve()
        .then(() => this.#lifetime.signal.aborted || this.#auth.identify())
        .catch(() => undefined);
      if (this.me !== undefined) this.followAsUser();
      this.#local.set({ identifying: false });
    }
    await this.#claimRole();
  }

  async #listen(signal: AbortSignal): Promise<void> {
    const identified = this.connectWhile(this.#identify(signal));
    this.unlock(); // the browser creates the offer meanwhile
    await identified.catch((error: unknown) => {
      if (!unavailable(error) || isPrivate(this.id)) throw error; // an edge without a core node still admits anonymous listeners
      signal.throwIfAborted();
    });
    this.#lastError = undefined;
    this.join();
    await this.#until(() => !this.shown.value.joined || this.phase === "live" || this.waits || this.shown.value.lockedOut);
    const { joined, gone, lockedOut } = this.shown.value;
    if (!joined) throw this.#lastError ?? new Said(gone === null ? "Playback was stopped." : goneMessages[gone]);
    if (!this.waits && !lockedOut) return;
    this.leave();
    throw lockedOut ? new Problem(403, "The room is locked", "forbidden") : new Problem(409, "The room is not live", "not-live");
  }

  /** identify obtains the user's identity and the role that it grants. It rejects if signal has aborted meanwhile. */
  async #identify(signal: AbortSignal): Promise<void> {
    await this.#auth.identify();
    if (this.shown.value.joined) this.followAsUser(); // the user may have joined anonymously
    this.#changed();
    await this.#claimRole();
    signal.throwIfAborted();
  }

  /** claimRole applies the role that the token grants. Concurrent calls share one attempt, and it never rejects. */
  #claimRole(): Promise<void> | undefined {
    const identity = this.#auth.identity();
    if (!this.#applyRole || !identity || !grantOf(identity.token, this.id)) return undefined;
    return (this.#claiming ??= this.#claim(identity.user, claimsOf(identity.token).role as Role).finally(() => (this.#claiming = undefined)));
  }

  /**
   * claim relies on the node applying a token's role before any command. It sends a command that then has no further
   * effect, and that the node refuses if the role is not available, for example because the user was demoted.
   */
  async #claim(user: string, granted: Role): Promise<void> {
    await this.#loaded(0);
    const { view, gone } = this.shown.value;
    if (!view || gone || view.state === "ended" || !outranks(granted, this.role) || this.#lifetime.signal.aborted) return;
    try {
      const { seq } = await this.api.send<View>("POST", onStage(this.role) ? "/requests" : `/participants/${segment(user)}/mute`, {});
      await this.#loaded(seq);
    } catch (error) {
      if (!(error instanceof Problem && error.final) && !this.#lifetime.signal.aborted) this.fail(error);
    }
  }

  /** loaded resolves when the view includes the event seq, or when the feed has stopped. */
  #loaded(seq: number): Promise<void> {
    return this.#until(() => {
      const { view, feed } = this.shown.value;
      return (view !== null && view.seq >= seq) || feed.at === "off" || feed.at === "refused";
    });
  }

  #until(done: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = () => {
        if (!done()) return;
        unsubscribe();
        resolve();
      };
      const unsubscribe = this.shown.subscribe(check);
      check();
    });
  }

  /** switch selects a device, and restores the previous selection if the device cannot be used. */
  async #switch(kind: "device" | "speaker", id: string): Promise<void> {
    const { settings } = this.shown.value;
    try {
      await this.configure({ ...settings, [kind]: id });
    } catch (error) {
      if (this.shown.value.settings[kind] === id) this.#select({ [kind]: settings[kind] });
      throw error;
    }
  }

  #select(change: Partial<Settings>): void {
    this.shown.set({ settings: { ...this.shown.value.settings, ...change } });
  }

  /**
   * devicesChanged returns to the default output if the selected one was unplugged. Playback then waits for a tap, so
   * that the room does not move from headphones to the loudspeaker by itself.
   */
  async #devicesChanged(): Promise<void> {
    this.emit("devices", undefined);
    try {
      const outputs = await this.outputs();
      const { speaker } = this.shown.value.settings;
      if (speaker === "" || outputs.length === 0 || outputs.some(({ id }) => id === speaker)) return; // an empty list may only be hidden
      this.pauseOutput();
      await this.#switch("speaker", "");
    } catch (error) {
      this.fail(error);
    }
  }

  /** changed invalidates the snapshot, and emits one change event for all changes in the current task. */
  #changed(): void {
    this.#stale = true;
    queueMicrotask(() => {
      this.#measure();
      const { state, track } = this;
      const before = this.#published;
      if (state === before.state && track === before.track) return;
      this.#published = { state, track };
      this.emit("change", state);
      if (track && !before.track) this.emit("devices", undefined); // microphone permission reveals the devices
    });
  }

  /** measure samples the quality of the connection that is playing, if there is one. */
  #measure(): void {
    const peer = this.shown.value.joined ? this.peer : undefined;
    if (peer === this.#measured.peer) return;
    clearInterval(this.#measured.timer);
    this.#measured = { peer };
    this.#local.set({ poorDownlink: false });
    if (!peer) return;
    const downlink = new Downlink();
    this.#measured.timer = setInterval(async () => {
      this.#measure(); // a connection can be replaced without a change of state
      const report = await peer.getStats().catch(() => undefined);
      if (report && peer === this.#measured.peer) this.#local.set({ poorDownlink: downlink.observe(report) });
    }, qualityMs);
  }
}

/**
 * cancellable runs work and rejects as soon as signal aborts. That rejection is marked as handled, because the caller
 * asked for the cancellation. After each await, work must check the signal before it acquires anything.
 */
function cancellable(signal: AbortSignal, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const result = new Promise<void>((resolve, reject) => {
    const abort = () => {
      queueMicrotask(() => void result.catch(() => undefined));
      reject(signal.reason);
    };
    if (signal.aborted) return abort();
    signal.addEventListener("abort", abort);
    void work(signal)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", abort));
  });
  return result;
}

/** devices lists the devices of one kind. It omits the placeholders that browsers return before they have permission. */
async function devices(kind: MediaDeviceKind): Promise<Device[]> {
  const all = (await navigator.mediaDevices?.enumerateDevices()) ?? [];
  return all.filter((device) => device.kind === kind && device.deviceId !== "").map(({ deviceId, label }) => ({ id: ownID(deviceId), label }));
}

/** ownID converts a browser's device ID. Chromium calls the default device "default", whereas the state has "" for it. */
const ownID = (id: string): string => (id === "default" ? "" : id);
