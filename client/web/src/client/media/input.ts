import type { Graph } from "../graph/graph.ts";
import { holdCallMode } from "./call-mode.ts";
import type { Sound } from "./capture.ts";
import { capture, usesModel } from "./capture.ts";
import { isApple } from "./platform.ts";

/** How long an open microphone may be unfiltered while the model loads. */
const graceMs = 600;

export interface InputEvents {
  /** Called with each newly captured track. */
  captured: (track: MediaStreamTrack) => void;
  /** Called when the device is gone. */
  unplugged: () => void;
  /** Called when the system takes the microphone, for example for a call, and when it returns it. */
  interrupted: (is: boolean) => void;
}

/** Input is a captured microphone with its audio graph. It works without the graph, and uses the browser's noise filter whenever the model is unavailable. */
export class Input {
  /** track is disabled while the user is muted. Everything that is sent of the microphone derives from it. */
  track: MediaStreamTrack | undefined;
  graph: Graph | undefined;
  /** loaded resolves when the graph has loaded or failed to. */
  loaded: Promise<unknown> | undefined;

  readonly #events: InputEvents;
  readonly #changed: () => void;
  readonly #capture: typeof capture;
  #sound: Sound;
  #browserFilter = false; // as last requested
  #patient = true; // the model may still be loading
  #grace: ReturnType<typeof setTimeout> | undefined;
  #muted = true;
  #closed = false;
  #capturing = false; // a request for a device is pending
  #releaseCallMode: (() => void) | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  /** changed is called when sent or stereo may have changed. */
  constructor(sound: Sound, events: InputEvents, changed: () => void, source = capture) {
    this.#sound = sound;
    this.#events = events;
    this.#changed = changed;
    this.#capture = source;
  }

  get sent(): MediaStreamTrack | undefined {
    return this.graph?.output ?? this.track;
  }

  get stereo(): boolean {
    return this.#sound.music || !!this.graph?.mixing;
  }

  /** open captures a device in place of the current one. Calls run in order. It rejects with a DOMException if the device is missing or refused. */
  open(sound = this.#sound): Promise<void> {
    return this.#enqueue(() => this.#replace(sound));
  }

  /**
   * reclaim undoes a mute by Safari, AirPods or another tab's capture. It cannot end a phone call. Safari accepts the request only during a tap,
   * and otherwise needs a new capture, which it does not grant to a hidden page.
   */
  async reclaim(): Promise<void> {
    if (!isApple() || !this.track?.muted) return;
    try {
      await (navigator.mediaSession as MediaSession & { setMicrophoneActive(active: boolean): Promise<void> }).setMicrophoneActive(true);
    } catch (error) {
      if ((error as Error).name === "NotAllowedError") throw error;
      if (!document.hidden) await this.open();
    }
  }

  setMuted(muted: boolean): void {
    this.#muted = muted;
    if (this.track) this.track.enabled = !muted;
    if (!muted) this.#grace ??= setTimeout(this.#stopWaiting, graceMs);
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#grace);
    this.#release();
    this.graph?.close();
    void this.#queue.then(this.#releaseCallMode); // a pending capture stops first
    this.#releaseCallMode = undefined;
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#queue.then(() => (this.#closed ? undefined : work()));
    this.#queue = done.catch(() => undefined);
    return done;
  }

  #processing(sound: Sound): { echoCancellation: boolean; autoGainControl: boolean; noiseSuppression: boolean } {
    const { filters, music } = sound;
    const model = usesModel(sound) && (this.graph?.hasModel ?? this.#patient);
    return { echoCancellation: filters.echo && !music, autoGainControl: filters.gain && !music, noiseSuppression: filters.noise && !music && !model };
  }

  readonly #stopWaiting = (): void => {
    this.#patient = false;
    this.#sync();
  };

  /** sync switches the browser's noise filter after a change in the graph. */
  readonly #sync = (): void => {
    this.#changed();
    this.#enqueue(async () => {
      const { track } = this;
      const wanted = this.#processing(this.#sound);
      if (!track || track.muted || wanted.noiseSuppression === this.#browserFilter) return;
      this.#browserFilter = wanted.noiseSuppression;
      await track.applyConstraints({ ...track.getConstraints(), ...wanted }).catch(() => undefined);
      if (contradicts(track, { noiseSuppression: wanted.noiseSuppression })) await this.#replace(this.#sound);
    }).catch(() => undefined); // the track stays, or replace has reported its loss
  };

  async #replace(sound: Sound): Promise<void> {
    const wanted = this.#processing(sound);
    const constraints = { ...wanted, channelCount: sound.music ? 2 : 1, ...(sound.device && { deviceId: { exact: sound.device } }) };
    this.#releaseCallMode ??= holdCallMode();
    let track = await this.#request(constraints);
    // Chromium keeps a device's filters for as long as any of its tracks is live.
    const again = this.track && contradicts(track, wanted);
    this.#release();
    if (again) {
      track.stop();
      track = await this.#request(constraints, true);
    }
    if (this.#closed) return track.stop();
    track.enabled = !this.#muted;
    track.contentHint = sound.filters.noise && !sound.music ? "speech" : "music";
    track.addEventListener("ended", () => track === this.track && !this.#capturing && this.#events.unplugged());
    for (const type of ["mute", "unmute"])
      track.addEventListener(type, () => track === this.track && (this.#events.interrupted(type === "mute"), this.#sync()));
    this.track = track;
    this.#sound = sound;
    this.#browserFilter = wanted.noiseSuppression;
    this.#changed();
    this.#events.captured(track);
    this.loaded = import("../graph/graph.ts")
      .then(({ Graph }) => {
        if (track !== this.track) return;
        this.graph ??= new Graph(this.#sync);
        this.graph.attach(track, { model: usesModel(sound), level: wanted.autoGainControl });
      })
      .catch(this.#stopWaiting);
  }

  /** request captures a device. Safari ends the current track when another device opens, which is a loss only if the request fails. */
  async #request(constraints: MediaTrackConstraints, released = false): Promise<MediaStreamTrack> {
    this.#capturing = true;
    try {
      return await this.#capture(constraints);
    } catch (error) {
      if (!this.#closed && (released || this.track?.readyState === "ended")) this.#events.unplugged();
      throw error;
    } finally {
      this.#capturing = false;
    }
  }

  #release(): void {
    this.graph?.detach();
    this.track?.stop();
    this.track = undefined;
  }
}

/** contradicts reports whether a track has the opposite of a wanted setting. */
function contradicts(track: MediaStreamTrack, wanted: Record<string, boolean>): boolean {
  return Object.entries(track.getSettings()).some(([name, value]) => wanted[name] === !value);
}
